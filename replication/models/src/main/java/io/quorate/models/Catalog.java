package io.quorate.models;

import io.quorate.consensus.raft.Read;
import io.quorate.consensus.store.ConsistentStore;
import io.quorate.consensus.store.Scan;
import io.quorate.consensus.store.StoreWatch;
import io.quorate.consensus.store.Transaction;
import io.quorate.consensus.store.Versioned;
import io.quorate.consensus.store.WatchOptions;
import io.quorate.core.RefusedException;
import io.quorate.core.codec.ByteReader;
import io.quorate.core.codec.ByteWriter;
import io.quorate.replication.checkpoint.CheckpointId;
import java.util.Map;
import java.util.Optional;
import java.util.concurrent.CompletableFuture;
import java.util.function.Supplier;
import java.util.function.UnaryOperator;

/**
 * The agreed state of all models, in one store of the cluster. The key {@code model/NAME} has a
 * {@link ModelEntry}. The key {@code version/NAME/VERSION} has the version's {@link Content}, and
 * outlives its files. Thread-safe.
 */
final class Catalog {
  private static final String MODELS = "model/";
  private static final int MAX_MODELS = 100_000;

  /** Stored as {@code int8 version, 1 | text digest | text checkpoint | bool dropped}. */
  record Content(String digest, CheckpointId files, boolean dropped) {
    byte[] encode() {
      return new ByteWriter()
          .int8(1)
          .text(digest)
          .text(files.toString())
          .bool(dropped)
          .toByteArray();
    }

    static Content decode(byte[] bytes) {
      ByteReader in = new ByteReader(bytes);
      in.expectVersion(1, "version of a model");
      return new Content(in.text(), CheckpointId.parse(in.text()), in.bool());
    }
  }

  private final ConsistentStore<String, byte[]> store;

  Catalog(ConsistentStore<String, byte[]> store) {
    this.store = store;
  }

  CompletableFuture<Scan<String, byte[]>> scan(Read mode) {
    return store.scanPrefix(MODELS, MAX_MODELS, mode);
  }

  /** Calls {@code listener} after each change of an entry that follows {@code scan}. */
  StoreWatch watchAfter(Scan<String, byte[]> scan, Runnable listener) {
    return store.watch(WatchOptions.prefix(MODELS).from(scan.index() + 1), event -> listener.run());
  }

  CompletableFuture<Optional<Content>> content(String name, String version, Read mode) {
    return store
        .get(keyOf(name, version), mode)
        .thenApply(found -> found.map(item -> Content.decode(item.value())));
  }

  /** Applies {@code change} to the newest entry, and completes with the result. */
  CompletableFuture<ModelEntry> update(String name, UnaryOperator<ModelEntry> change) {
    return store
        .get(MODELS + name)
        .thenCompose(
            found -> {
              ModelEntry now = entryOf(name, found);
              ModelEntry next = change.apply(now);
              // A rollback must succeed on full disks too.
              return next.equals(now)
                  ? CompletableFuture.completedFuture(now)
                  : commit(replacing(found, next).evenIfFull(), next, () -> update(name, change));
            });
  }

  /** Adds a version, or replaces its copies, and keeps the newest {@code keep}. */
  CompletableFuture<ModelEntry> add(String name, String version, Content content, int keep) {
    return store.get(MODELS + name).thenCompose(found -> add(name, version, content, keep, found));
  }

  /** Each write of a version also writes the entry, so the entry's condition covers all reads. */
  private CompletableFuture<ModelEntry> add(
      String name, String version, Content content, int keep, Optional<Versioned<byte[]>> found) {
    ModelEntry now = entryOf(name, found);
    Read mode = Read.atLeast(found.map(Versioned::version).orElse(0L));
    return content(name, version, mode)
        .thenCompose(
            known -> {
              requireSame(name, version, known, content);
              long wallMillis = store.environment().clock().wallMillis();
              ModelEntry next = now.published(version, content.files(), keep, wallMillis);
              Transaction<String, byte[]> change =
                  replacing(found, next).put(keyOf(name, version), content.encode());
              return dropping(now, next, change, mode)
                  .thenCompose(all -> commit(all, next, () -> add(name, version, content, keep)));
            });
  }

  private static CompletableFuture<ModelEntry> commit(
      Transaction<String, byte[]> change,
      ModelEntry next,
      Supplier<CompletableFuture<ModelEntry>> again) {
    return change
        .commit()
        .thenCompose(
            outcome -> outcome.held() ? CompletableFuture.completedFuture(next) : again.get());
  }

  private static void requireSame(
      String name, String version, Optional<Content> known, Content content) {
    if (known.isPresent() && !known.get().digest().equals(content.digest())) {
      throw new RefusedException(
          "version "
              + version
              + " of "
              + name
              + " was published with other content; choose a new version");
    }
  }

  private CompletableFuture<Transaction<String, byte[]>> dropping(
      ModelEntry now, ModelEntry next, Transaction<String, byte[]> change, Read mode) {
    CompletableFuture<Transaction<String, byte[]>> all = CompletableFuture.completedFuture(change);
    for (Map.Entry<String, CheckpointId> old : now.versions().entrySet()) {
      if (!next.versions().containsKey(old.getKey())) {
        all =
            all.thenCombine(
                content(now.name(), old.getKey(), mode),
                (earlier, known) ->
                    known
                        .map(
                            content -> new Content(content.digest(), old.getValue(), true).encode())
                        .map(value -> earlier.put(keyOf(now.name(), old.getKey()), value))
                        .orElse(earlier));
      }
    }
    return all;
  }

  private Transaction<String, byte[]> replacing(
      Optional<Versioned<byte[]>> found, ModelEntry next) {
    String key = MODELS + next.name();
    Transaction<String, byte[]> change =
        found.isPresent()
            ? store.transaction().ifVersion(key, found.get().version())
            : store.transaction().ifAbsent(key);
    return change.put(key, EntryCodec.INSTANCE.encode(next));
  }

  private static ModelEntry entryOf(String name, Optional<Versioned<byte[]>> found) {
    return found
        .map(item -> EntryCodec.INSTANCE.decode(item.value()))
        .orElse(ModelEntry.empty(name));
  }

  private static String keyOf(String name, String version) {
    return "version/" + name + "/" + version;
  }
}
