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
import io.quorate.core.codec.MalformedException;
import io.quorate.core.future.FutureCombinators;
import io.quorate.models.core.ModelEntry;
import io.quorate.replication.checkpoint.CheckpointId;
import java.util.ArrayList;
import java.util.List;
import java.util.Map;
import java.util.Optional;
import java.util.TreeMap;
import java.util.concurrent.CompletableFuture;
import java.util.function.BiConsumer;
import java.util.function.Supplier;
import java.util.function.UnaryOperator;

/**
 * The agreed state of all models, in one store of the cluster. The key {@code model/NAME} has a
 * {@link ModelEntry}, and {@code model-rollout/NAME} the parts of it that {@code 0f55ed9e} cannot
 * read. The key {@code version/NAME/VERSION} has the version's {@link Content}, and outlives its
 * files. So does its {@link GateVerdict}, under {@code verdict/NAME/VERSION}. Thread-safe.
 */
final class ModelCatalog {
  private static final String MODELS = "model/";
  private static final String ROLLOUTS = "model-rollout/";

  /** Covers both keys of a model, so that one scan reads them together. */
  private static final String BOTH = "model";

  private static final int MAX_KEYS = 200_000;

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
  private final OutcomeStore outcomes;

  ModelCatalog(ConsistentStore<String, byte[]> store, OutcomeStore outcomes) {
    this.store = store;
    this.outcomes = outcomes;
  }

  CompletableFuture<Scan<String, byte[]>> scan(Read mode) {
    return store.scanPrefix(BOTH, MAX_KEYS, mode);
  }

  /** The entries of a scan, without digests. Passes each unreadable model to {@code unreadable}. */
  static List<ModelListing> listings(
      Scan<String, byte[]> scan, BiConsumer<String, String> unreadable) {
    Map<String, byte[]> values = new TreeMap<>();
    scan.items().forEach(item -> values.put(item.key(), item.value()));
    List<ModelListing> listings = new ArrayList<>();
    for (Scan.Item<String, byte[]> item : scan.items()) {
      if (item.key().startsWith(MODELS)) {
        String name = item.key().substring(MODELS.length());
        try {
          ModelEntry entry = decode(item.value(), Optional.ofNullable(values.get(ROLLOUTS + name)));
          listings.add(new ModelListing(entry, item.version(), Map.of()));
        } catch (MalformedException | IllegalArgumentException e) {
          unreadable.accept(name, "the key " + item.key() + " cannot be read: " + e.getMessage());
        }
      }
    }
    return listings;
  }

  private static ModelEntry decode(byte[] value, Optional<byte[]> rollout) {
    ModelEntry entry = ModelEntryCodec.INSTANCE.decode(value);
    return rollout.map(bytes -> RolloutCodec.read(new ByteReader(bytes), entry)).orElse(entry);
  }

  /** Calls {@code listener} after each change of an entry that follows {@code scan}. */
  StoreWatch watchAfter(Scan<String, byte[]> scan, Runnable listener) {
    return store.watch(WatchOptions.prefix(BOTH).from(scan.index() + 1), event -> listener.run());
  }

  CompletableFuture<Optional<Content>> content(String name, String version, Read mode) {
    return store
        .get(keyOf(name, version), mode)
        .thenApply(found -> found.map(item -> Content.decode(item.value())));
  }

  /** Applies {@code change} to the newest entry, and completes with the result. */
  CompletableFuture<ModelEntry> update(String name, UnaryOperator<ModelEntry> change) {
    return read(name)
        .thenCompose(now -> {
          ModelEntry next = change.apply(now.entry());
          // A rollback must succeed on full disks too.
          return next.equals(now.entry())
              ? CompletableFuture.completedFuture(next)
              : replacing(now, next)
                  .thenCompose(all -> commit(all.evenIfFull(), next, () -> update(name, change)));
        });
  }

  /** An entry, with the verdict on one of its versions. */
  record Standing(ModelEntry entry, Optional<GateVerdict> verdict) {
    Standing with(ModelEntry next) {
      return new Standing(next, verdict);
    }

    boolean is(ModelResults.Decision decision) {
      return verdict.filter(known -> known.is(decision)).isPresent();
    }
  }

  /**
   * As {@link #update(String, UnaryOperator)}, in one step with the verdict on a version. A release
   * that {@code change} begins gets an id that no stored outcomes have.
   */
  CompletableFuture<Standing> update(String name, String version, UnaryOperator<Standing> change) {
    return read(name)
        .thenCompose(now ->
            verdict(now.entry(), version, now.mode())
                .thenCompose(
                    verdict -> update(now, version, new Standing(now.entry(), verdict), change)));
  }

  private CompletableFuture<Standing> update(
      Stored now, String version, Standing before, UnaryOperator<Standing> change) {
    String name = now.entry().name();
    Standing next = change.apply(before);
    if (next.equals(before)) {
      return CompletableFuture.completedFuture(next);
    }
    return numbered(now, next.entry())
        .thenCompose(entry ->
            replacing(now, entry)
                .thenApply(all -> putting(all, name, next.verdict()).evenIfFull())
                .thenCompose(
                    all -> commit(all, next.with(entry), () -> update(name, version, change))));
  }

  private CompletableFuture<ModelEntry> numbered(Stored now, ModelEntry next) {
    return next.releases() == now.entry().releases()
        ? CompletableFuture.completedFuture(next)
        : outcomes
            .unusedRelease(next.name(), next.releases(), now.mode())
            .thenApply(next::renumbered);
  }

  CompletableFuture<Optional<GateVerdict>> verdict(ModelEntry entry, String version, Read mode) {
    return store
        .get(verdictKeyOf(entry.name(), version), mode)
        .thenApply(found ->
            GateVerdict.of(entry, version, found.map(item -> GateVerdict.decode(item.value()))));
  }

  private static Transaction<String, byte[]> putting(
      Transaction<String, byte[]> change, String name, Optional<GateVerdict> verdict) {
    return verdict
        .map(known -> change.put(verdictKeyOf(name, known.gate().version()), known.encode()))
        .orElse(change);
  }

  /** Stores the verdicts whose refusals leave the history, since 0.4.0 recorded them only there. */
  private CompletableFuture<Transaction<String, byte[]>> keepingVerdicts(
      Stored now, ModelEntry next, Transaction<String, byte[]> change) {
    return FutureCombinators.values(
            now.entry().history().stream()
                .filter(event -> event.isGateRefusal() && !next.history().contains(event))
                .map(event -> verdict(now.entry(), event.version(), now.mode()))
                .toList())
        .thenApply(verdicts -> {
          verdicts.forEach(verdict -> putting(change, next.name(), verdict));
          return change;
        });
  }

  /** Adds a version, or replaces its copies, and keeps the newest {@code keep}. */
  CompletableFuture<ModelEntry> add(String name, String version, Content content, int keep) {
    return read(name).thenCompose(now -> add(now, version, content, keep));
  }

  private CompletableFuture<ModelEntry> add(Stored now, String version, Content content, int keep) {
    String name = now.entry().name();
    long wallMillis = store.environment().clock().wallMillis();
    ModelEntry next = now.entry().published(version, content.files(), keep, wallMillis);
    return content(name, version, now.mode())
        .thenAccept(known -> requireSame(name, version, known, content))
        .thenCompose(same -> replacing(now, next))
        .thenApply(change -> change.put(keyOf(name, version), content.encode()))
        .thenCompose(all -> commit(all, next, () -> add(name, version, content, keep)));
  }

  /**
   * An entry with the version of its key, or 0. Each change writes that key, so a condition on it
   * covers all reads.
   */
  private record Stored(ModelEntry entry, long revision) {
    Read mode() {
      return Read.atLeast(revision);
    }
  }

  private CompletableFuture<Stored> read(String name) {
    return store
        .get(MODELS + name)
        .thenCompose(found -> {
          if (found.isEmpty()) {
            return CompletableFuture.completedFuture(new Stored(ModelEntry.empty(name), 0));
          }
          long revision = found.get().version();
          return store
              .get(ROLLOUTS + name, Read.atLeast(revision))
              .thenApply(rollout -> decode(found.get().value(), rollout.map(Versioned::value)))
              .thenApply(entry -> new Stored(entry, revision));
        });
  }

  private static <T> CompletableFuture<T> commit(
      Transaction<String, byte[]> change, T next, Supplier<CompletableFuture<T>> again) {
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

  private CompletableFuture<Transaction<String, byte[]>> replacing(Stored now, ModelEntry next) {
    String key = MODELS + next.name();
    Transaction<String, byte[]> condition =
        now.revision() > 0
            ? store.transaction().ifVersion(key, now.revision())
            : store.transaction().ifAbsent(key);
    Transaction<String, byte[]> change =
        condition
            .put(key, ModelEntryCodec.INSTANCE.encode(next))
            .put(ROLLOUTS + next.name(), RolloutCodec.write(new ByteWriter(), next).toByteArray());
    return dropping(now.entry(), next, change, now.mode())
        .thenCompose(all -> keepingVerdicts(now, next, all));
  }

  private static String verdictKeyOf(String name, String version) {
    return "verdict/" + name + "/" + version;
  }

  private static String keyOf(String name, String version) {
    return "version/" + name + "/" + version;
  }
}
