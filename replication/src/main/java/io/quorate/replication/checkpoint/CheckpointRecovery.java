package io.quorate.replication.checkpoint;

import io.quorate.core.admin.Recoverable;
import io.quorate.core.admin.Report;
import io.quorate.core.lifecycle.Scope;
import java.io.InputStream;
import java.util.List;
import java.util.Optional;
import java.util.concurrent.Callable;
import java.util.concurrent.CompletableFuture;
import java.util.concurrent.CopyOnWriteArrayList;
import java.util.function.Function;
import java.util.function.Supplier;

/** Saves and restores the checkpoints of all nodes through this one. Thread-safe. */
record CheckpointRecovery(
    Scope scope, ReplicatedCheckpointStore store, Copies copies, CheckpointFiles files)
    implements Recoverable {
  /** The metadata that names the cut of a job's tables. */
  private static final String ROWS = "rows";

  /**
   * Holds all checkpoints. The description lists them as {@code held}, and a later snapshot with
   * that argument writes only the others. It also has the {@code rows} of each job's newest one.
   */
  @Override
  public CompletableFuture<Snapshot> secure(Report arguments) {
    return withAll(() -> CheckpointBackup.hold(files))
        .thenApply(held -> snapshot(held, arguments.texts("held")));
  }

  private Snapshot snapshot(List<CheckpointBackup.Item> held, List<String> earlier) {
    Report rows = Report.EMPTY;
    for (CheckpointBackup.Item item : held) {
      rows =
          rows.with(
              Retention.jobOf(item.info()), Optional.ofNullable(item.info().metadata().get(ROWS)));
    }
    List<CheckpointBackup.Item> others =
        held.stream().filter(item -> !earlier.contains(nameOf(item))).toList();
    return Snapshot.of(
        Report.of("held", held.stream().map(CheckpointRecovery::nameOf).toList()).with(ROWS, rows),
        out -> store.evenIfClosed(() -> CheckpointBackup.write(files, others, out)),
        () -> CheckpointBackup.release(files, held));
  }

  private static String nameOf(CheckpointBackup.Item item) {
    return item.info().id() + (item.pin().isPresent() ? " pinned" : "");
  }

  private <T> CompletableFuture<T> onLane(Callable<T> work) {
    return store.whenFormed(() -> store.onLane(work));
  }

  /** Runs {@code work} once this node has the checkpoints of the others. */
  private <T> CompletableFuture<T> withAll(Callable<T> work) {
    return store
        .whenFormed(() ->
            copies
                .upkeep()
                .map(upkeep -> upkeep.fetchAll(copies::requireRecorded))
                .orElse(CompletableFuture.allOf()))
        .thenCompose(fetched -> onLane(work));
  }

  @Override
  public CompletableFuture<Long> count(Report arguments) {
    return withAll(() -> (long) files.committed().size());
  }

  @Override
  public CompletableFuture<Comparison> compare(InputStream in, Report arguments) {
    return onLane(() -> CheckpointBackup.compare(files, in));
  }

  @Override
  public CompletableFuture<?> clear(Report arguments) {
    return deleteExcept(List.of());
  }

  /** Deletes the other checkpoints last, so that no restored one is absent in between. */
  @Override
  public CompletableFuture<Long> replace(InputStream in, Report arguments) {
    return restore(in, this::deleteExcept);
  }

  private CompletableFuture<Void> deleteExcept(List<CheckpointId> kept) {
    return store.whenFormed(() ->
        copies
            .upkeep()
            .map(its -> its.deleteExcept(kept).thenCompose(done -> copies.recordOnly(kept)))
            .orElseGet(() ->
                store.onLane(() -> {
                  files.committed().stream()
                      .filter(id -> !kept.contains(id))
                      .forEach(files::delete);
                  return null;
                })));
  }

  /** Completes with the number of checkpoints in the stream, once they have their copies. */
  CompletableFuture<Long> restore(InputStream in) {
    return restore(in, ids -> CompletableFuture.allOf());
  }

  private CompletableFuture<Long> restore(
      InputStream in, Function<List<CheckpointId>, CompletableFuture<Void>> then) {
    // Retention would delete restored checkpoints that are older than the present ones.
    List<CheckpointBackup.Item> held = new CopyOnWriteArrayList<>();
    return store.whenFormed(() ->
        copies
            .roles()
            .becomeHolder(scope)
            .thenCompose(holding -> read(in, held))
            .thenCompose(this::replicate)
            .thenCompose(ids -> then.apply(ids).thenApply(done -> (long) ids.size()))
            .whenComplete((count, failure) -> CheckpointBackup.release(files, held)));
  }

  /** A restore brings deleted checkpoints back too. */
  private CompletableFuture<CheckpointBackup.Restored> read(
      InputStream in, List<CheckpointBackup.Item> held) {
    Supplier<CompletableFuture<CheckpointBackup.Restored>> reading =
        () -> store.onLane(() -> CheckpointBackup.read(files, in, held));
    return copies.deletions().map(record -> record.restore(reading)).orElseGet(reading);
  }

  private CompletableFuture<List<CheckpointId>> replicate(CheckpointBackup.Restored restored) {
    CompletableFuture<?> all = scope.call(() -> copies.makeRoomFor(restored));
    for (CheckpointInfo info : restored.checkpoints()) {
      all = all.thenComposeAsync(earlier -> copies.replicateRestored(info), scope);
    }
    return all.thenApply(done -> restored.checkpoints().stream().map(CheckpointInfo::id).toList());
  }
}
