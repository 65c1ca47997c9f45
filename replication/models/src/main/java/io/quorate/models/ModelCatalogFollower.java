package io.quorate.models;

import io.quorate.consensus.raft.Read;
import io.quorate.consensus.store.Scan;
import io.quorate.consensus.store.StoreWatch;
import io.quorate.core.Environment;
import io.quorate.core.checksum.ChecksummedFile;
import io.quorate.core.codec.ByteReader;
import io.quorate.core.codec.ByteWriter;
import io.quorate.core.future.FailureInspector;
import io.quorate.core.future.FutureCombinators;
import io.quorate.core.lifecycle.Scope;
import io.quorate.core.lifecycle.StepRetryRule;
import io.quorate.core.storage.Storage;
import io.quorate.models.core.ModelEntry;
import io.quorate.models.core.RegistryListCodec;
import java.util.ArrayList;
import java.util.List;
import java.util.Map;
import java.util.Optional;
import java.util.TreeMap;
import java.util.concurrent.CompletableFuture;
import java.util.concurrent.ConcurrentSkipListMap;
import java.util.concurrent.Executor;
import java.util.concurrent.Executors;
import org.slf4j.Logger;
import org.slf4j.LoggerFactory;

/**
 * Keeps a member's {@link ModelCatalogCopy} equal to the store. It begins with the entries that the
 * member has last seen, from its own disk, so that a member without a quorum can serve after a
 * restart. Owned by the scope.
 */
final class ModelCatalogFollower {
  private static final Logger log = LoggerFactory.getLogger(ModelRegistry.class);

  /**
   * A list of the entries as in the store, then the rest of each {@link ModelListing}, then a
   * checksum. {@code 0f55ed9e} writes and reads only the list.
   */
  private static final String FILE = "quorate-models-seen";

  private static final int MAX_FILE_BYTES = 1 << 28;
  private static final long RETRY_NANOS = 30_000_000_000L;
  private static final StepRetryRule INSISTING =
      StepRetryRule.pausing(100_000_000L, 2_000_000_000L).after(failure -> true);

  private final ModelCatalog catalog;
  private final ModelCatalogCopy copy;
  private final Scope scope;
  private final Storage storage;
  private final Executor disk;
  private Optional<String> problem = Optional.empty();

  /** Null until the store has answered. */
  private StoreWatch watch;

  /** The read that has not begun yet; null if there is none. Reads follow each other. */
  private CompletableFuture<Void> waiting;

  /** False if that read follows only changes that this node has applied. */
  private boolean needsLeader;

  private CompletableFuture<Void> last;

  ModelCatalogFollower(
      Environment environment, Scope scope, ModelCatalog catalog, ModelCatalogCopy copy) {
    this.catalog = catalog;
    this.copy = copy;
    this.scope = scope;
    this.storage = environment.storage();
    this.disk = environment.blockingExecutor(FILE);
  }

  /** Reads the file, and follows the store from then on. */
  void begin() {
    last = scope.blocking(disk, this::readFile).handleAsync(this::beginWith, scope);
    refreshSoon(true);
    // A restore writes the digests after the entries.
    scope.every(
        INSISTING.maxPauseNanos(),
        () -> {
          if (last.isDone()
              && copy.listings().stream()
                  .anyMatch(listing -> listing.digests().size() < listing.entry().inUse().size())) {
            refreshSoon(false);
          }
        });
  }

  private Void beginWith(Optional<List<ModelListing>> seen, Throwable failure) {
    if (failure != null) {
      log.warn("last known models not read reason={}", FailureInspector.reason(failure));
    } else {
      seen.ifPresent(listings -> copy.adopt(listings, true, false));
    }
    return null;
  }

  ModelCatalogCopy copy() {
    return copy;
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
    return scope.call(() -> {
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
    return scope.repeat(() -> catalog.scan(mode).thenComposeAsync(this::follow, scope), INSISTING);
  }

  private CompletableFuture<Void> follow(Scan<String, byte[]> scan) {
    if (scope.isClosed()) {
      return CompletableFuture.allOf();
    }
    if (watch == null) {
      watch = catalog.watchAfter(scan, () -> refreshSoon(false));
    }
    problem = Optional.empty();
    // A restore may have removed a model's key.
    Map<String, ModelListing> next = new TreeMap<>();
    copy.listings()
        .forEach(own ->
            next.put(
                own.name(), new ModelListing(own.entry().deleted(), own.revision(), Map.of())));
    ModelCatalog.listings(
            scan,
            (name, reason) -> {
              problem = Optional.of(reason);
              log.warn("model keeps its last state reason={}", reason);
              next.remove(name);
            })
        .forEach(listing -> next.put(listing.name(), listing));
    return FutureCombinators.values(next.values().stream().map(this::withDigests).toList())
        .thenAcceptAsync(
            all -> {
              if (copy.adopt(all, true, true)) {
                writeFile();
              }
            },
            scope);
  }

  private CompletableFuture<ModelListing> withDigests(ModelListing listing) {
    Map<String, String> digests = new ConcurrentSkipListMap<>();
    copy.find(listing.name())
        .filter(own -> own.revision() == listing.revision() && own.entry().equals(listing.entry()))
        .ifPresent(own -> digests.putAll(own.digests()));
    return FutureCombinators.each(
            listing.entry().inUse().stream()
                .filter(version -> !digests.containsKey(version))
                .toList(),
            version ->
                catalog
                    .content(listing.name(), version, Read.atLeast(listing.revision()))
                    .thenAccept(found ->
                        found
                            .filter(content ->
                                content.files().equals(listing.entry().versions().get(version)))
                            .ifPresent(content -> digests.put(version, content.digest()))))
        .thenApply(all -> new ModelListing(listing.entry(), listing.revision(), digests));
  }

  private Optional<List<ModelListing>> readFile() {
    return ChecksummedFile.find(storage, FILE, MAX_FILE_BYTES).map(ModelCatalogFollower::decode);
  }

  static List<ModelListing> decode(ByteReader in) {
    List<ModelListing> listings = new ArrayList<>();
    for (ModelEntry entry : RegistryListCodec.read(in, () -> ModelEntryCodec.INSTANCE.read(in))) {
      listings.add(
          in.remaining() > 0
              ? ModelListing.readAfter(entry, in)
              : new ModelListing(entry, 0, Map.of()));
    }
    return listings;
  }

  private void writeFile() {
    RegistryMessage.Cursor written = copy.cursor();
    ByteWriter out = new ByteWriter();
    RegistryListCodec.write(
        out, copy.entries(), entry -> ModelEntryCodec.INSTANCE.write(out, entry));
    copy.listings().forEach(listing -> listing.writeAfterEntry(out));
    scope.then(
        scope.blocking(disk, Executors.callable(() -> ChecksummedFile.write(storage, FILE, out))),
        (done, failure) -> {
          if (failure != null && !scope.isClosed()) {
            log.warn("last known models not written reason={}", FailureInspector.reason(failure));
            scope.later(
                RETRY_NANOS,
                () -> {
                  if (copy.cursor().equals(written)) {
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
