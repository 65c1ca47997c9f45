package io.quorate.models;

import io.quorate.consensus.raft.Read;
import io.quorate.consensus.store.Scan;
import io.quorate.consensus.store.StoreWatch;
import io.quorate.core.Environment;
import io.quorate.core.callback.Failures;
import io.quorate.core.callback.Repetition;
import io.quorate.core.callback.Scope;
import io.quorate.core.checksum.ChecksummedFile;
import io.quorate.core.codec.ByteWriter;
import io.quorate.core.codec.MalformedException;
import io.quorate.core.storage.Storage;
import java.util.ArrayList;
import java.util.List;
import java.util.Optional;
import java.util.SortedMap;
import java.util.TreeMap;
import java.util.concurrent.CompletableFuture;
import java.util.concurrent.Executor;
import java.util.concurrent.Executors;
import java.util.stream.Stream;
import org.slf4j.Logger;
import org.slf4j.LoggerFactory;

/**
 * This node's copy of the catalog. It begins with the entries that the node has last seen, from its
 * own disk, so that a node without a quorum can serve after a restart. Owned by the scope.
 */
final class CatalogCopy {
  private static final Logger log = LoggerFactory.getLogger(ModelRegistry.class);

  /** {@code varint count}, then each entry as in the store, then a checksum. */
  private static final String FILE = "quorate-models-seen";

  private static final int MAX_FILE_BYTES = 1 << 28;
  private static final Repetition INSISTING =
      Repetition.pausing(100_000_000L, 2_000_000_000L).after(failure -> true);

  private final Catalog catalog;
  private final Scope scope;
  private final Storage storage;
  private final Executor disk;
  private final Runnable onChange;

  private SortedMap<String, ModelEntry> entries = new TreeMap<>();
  private boolean isKnown;
  private Optional<String> problem = Optional.empty();

  /** Null until the store has answered. */
  private StoreWatch watch;

  /** The read that has not begun yet; null if there is none. Reads follow each other. */
  private CompletableFuture<Void> waiting;

  /** False if that read follows only changes that this node has applied. */
  private boolean needsLeader;

  private CompletableFuture<Void> last;

  CatalogCopy(Environment environment, Scope scope, Catalog catalog, Runnable onChange) {
    this.catalog = catalog;
    this.scope = scope;
    this.storage = environment.storage();
    this.disk = environment.blockingExecutor(FILE);
    this.onChange = onChange;
  }

  /** Reads the file, and follows the store from then on. */
  void begin() {
    last = scope.blocking(disk, this::readFile).handleAsync(this::beginWith, scope);
    refreshSoon(true);
  }

  private Void beginWith(Optional<List<ModelEntry>> seen, Throwable failure) {
    if (failure != null) {
      log.warn("last known models not read reason={}", Failures.reason(failure));
    } else {
      seen.ifPresent(this::adopt);
    }
    return null;
  }

  SortedMap<String, ModelEntry> entries() {
    return entries;
  }

  /** Returns whether the entries come from the file or from the store. */
  boolean isKnown() {
    return isKnown;
  }

  /** The reason why the copy is out of date although the store answers. */
  Optional<String> problem() {
    return problem;
  }

  /** Any thread: completes once the copy has all earlier changes, however long that takes. */
  CompletableFuture<Void> refresh() {
    return refresh(true);
  }

  private CompletableFuture<Void> refresh(boolean asksLeader) {
    return scope.call(
        () -> {
          needsLeader |= asksLeader;
          if (waiting == null) {
            waiting = last.thenComposeAsync(before -> read(), scope);
            last = waiting;
          }
          return waiting;
        });
  }

  /** A refresh fails only if the registry has closed. */
  private void refreshSoon(boolean asksLeader) {
    scope.then(refresh(asksLeader), (done, closed) -> {});
  }

  private CompletableFuture<Void> read() {
    Read mode = needsLeader ? Read.LINEARIZABLE : Read.LOCAL;
    waiting = null;
    needsLeader = false;
    return scope.repeat(() -> catalog.scan(mode).thenAcceptAsync(this::follow, scope), INSISTING);
  }

  private void follow(Scan<String, byte[]> scan) {
    if (scope.isClosed()) {
      return;
    }
    if (watch == null) {
      watch = catalog.watchAfter(scan, () -> refreshSoon(false));
    }
    problem = Optional.empty();
    List<ModelEntry> next = new ArrayList<>();
    for (Scan.Item<String, byte[]> item : scan.items()) {
      try {
        next.add(EntryCodec.INSTANCE.decode(item.value()));
      } catch (MalformedException | IllegalArgumentException e) {
        problem = Optional.of("the key " + item.key() + " cannot be read: " + e.getMessage());
        log.warn("model keeps its last state reason={}", problem.get());
        Optional.ofNullable(entries.get(item.key().split("/", 2)[1])).ifPresent(next::add);
      }
    }
    if (!isKnown || !next.equals(List.copyOf(entries.values()))) {
      adopt(next);
      writeFile();
    }
  }

  private void adopt(List<ModelEntry> next) {
    entries = new TreeMap<>();
    next.forEach(entry -> entries.put(entry.name(), entry));
    isKnown = true;
    onChange.run();
  }

  private Optional<List<ModelEntry>> readFile() {
    return ChecksummedFile.find(storage, FILE, MAX_FILE_BYTES)
        .map(
            in ->
                Stream.generate(() -> EntryCodec.INSTANCE.read(in))
                    .limit(in.count(1, "models"))
                    .toList());
  }

  private void writeFile() {
    SortedMap<String, ModelEntry> written = entries;
    ByteWriter out = new ByteWriter().varint(written.size());
    written.values().forEach(entry -> EntryCodec.INSTANCE.write(out, entry));
    scope.then(
        scope.blocking(disk, Executors.callable(() -> ChecksummedFile.write(storage, FILE, out))),
        (done, failure) -> {
          if (failure != null && !scope.isClosed()) {
            log.warn("last known models not written reason={}", Failures.reason(failure));
            scope.later(
                30_000_000_000L,
                () -> {
                  if (entries == written) {
                    writeFile();
                  }
                });
          }
        });
  }

  void close() {
    if (watch != null) {
      watch.close();
    }
  }
}
