package io.quorate.models;

import io.quorate.core.Environment;
import io.quorate.core.RefusedException;
import io.quorate.core.callback.Scope;
import io.quorate.core.storage.Storage;
import java.util.concurrent.CompletableFuture;
import java.util.concurrent.Executor;
import java.util.concurrent.Executors;
import java.util.function.Supplier;

/**
 * Detects a candidate whose load ends the process, as by a crash in native code or a lack of
 * memory. Each restart would otherwise load the candidate again, and never report a failure.
 *
 * <p>The empty file {@code NAME/RELEASE-ATTEMPT} exists during a load. It only has to outlive the
 * process, so it is not synced.
 */
final class LoadMarks {
  private static final String FOLDER = "quorate-models-loading";

  /** A single unfinished load may have met a restart. */
  private static final int ATTEMPTS = 2;

  private final Scope scope;
  private final Storage storage;
  private final Executor disk;

  LoadMarks(Environment environment, Scope scope) {
    this.scope = scope;
    this.storage = environment.storage();
    this.disk = environment.blockingExecutor(FOLDER);
  }

  /** Runs the load of a release's candidate, unless its last loads here have never finished. */
  CompletableFuture<Void> around(
      String name, long release, Supplier<CompletableFuture<Void>> load) {
    String folder = FOLDER + "/" + name;
    return onDisk(() -> mark(folder, release))
        .thenCompose(
            marked -> {
              CompletableFuture<Void> loaded = load.get();
              return loaded
                  .exceptionally(reportedBelow -> null)
                  .thenCompose(ended -> onDisk(() -> StorageStreams.deleteAll(storage, folder)))
                  .thenCompose(deleted -> loaded);
            });
  }

  private void mark(String folder, long release) {
    storage.createDirectories(folder);
    for (int attempt = 1; attempt <= ATTEMPTS; attempt++) {
      String path = folder + "/" + release + "-" + attempt;
      if (!storage.exists(path)) {
        storage.create(path).close();
        return;
      }
    }
    throw new RefusedException(
        "the process ended "
            + ATTEMPTS
            + " times while it loaded this version; a new release tries again");
  }

  private CompletableFuture<?> onDisk(Runnable work) {
    return scope.blocking(disk, Executors.callable(work));
  }
}
