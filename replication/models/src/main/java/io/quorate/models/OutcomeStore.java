package io.quorate.models;

import io.quorate.consensus.raft.Read;
import io.quorate.consensus.store.ConsistentStore;
import io.quorate.consensus.store.Scan;
import io.quorate.consensus.store.Versioned;
import io.quorate.core.RefusedException;
import io.quorate.core.future.FutureCombinators;
import io.quorate.core.lifecycle.Scope;
import io.quorate.models.core.TrialId;
import java.util.ArrayList;
import java.util.HashMap;
import java.util.List;
import java.util.Locale;
import java.util.Map;
import java.util.Optional;
import java.util.concurrent.CompletableFuture;

/**
 * The sums of each model's latest trials, under the keys {@code outcomes/NAME/RELEASE/VERSION} of
 * the registry's store. Uploads that arrive together share one write. Owned by the scope, unless
 * stated otherwise.
 */
final class OutcomeStore {
  private static final int KEPT_TRIALS = 20;

  /** The pause between two writes of one key. */
  private static final long PAUSE_NANOS = 500_000_000L;

  /** The uploads that may wait for one write; their senders repeat further ones. */
  private static final int MAX_UPLOADS = 5_000;

  private record Batch(List<RegistryMessage.Outcomes> uploads, CompletableFuture<Void> stored) {
    Batch() {
      this(new ArrayList<>(), new CompletableFuture<>());
    }
  }

  private final ConsistentStore<String, byte[]> store;
  private final Scope scope;

  /** The next batch of each key that is being written, or has just been. */
  private final Map<String, Batch> waiting = new HashMap<>();

  OutcomeStore(ConsistentStore<String, byte[]> store, Scope scope) {
    this.store = store;
    this.scope = scope;
  }

  private static String prefixOf(String name) {
    return "outcomes/" + name + "/";
  }

  private static String prefixOf(String name, long release) {
    return prefixOf(name) + String.format(Locale.ROOT, "%019d/", release);
  }

  private static String keyOf(String name, TrialId trial) {
    return prefixOf(name, trial.release()) + trial.version();
  }

  /** Completes once the stored sums include the upload. May be repeated after any failure. */
  CompletableFuture<Void> add(RegistryMessage.Outcomes upload) {
    String key = keyOf(upload.name(), upload.trial());
    boolean isIdle = !waiting.containsKey(key);
    Batch batch = waiting.computeIfAbsent(key, _ -> new Batch());
    if (batch.uploads.size() == MAX_UPLOADS) {
      throw new RefusedException(MAX_UPLOADS + " uploads of outcomes are waiting");
    }
    batch.uploads.add(upload);
    if (isIdle) {
      writeNext(key);
    }
    return batch.stored.copy();
  }

  private void writeNext(String key) {
    Batch batch = waiting.remove(key);
    if (batch.uploads.isEmpty()) {
      return;
    }
    waiting.put(key, new Batch());
    scope.then(
        FutureCombinators.begun(() -> write(key, batch.uploads)),
        (done, failure) -> {
          FutureCombinators.settle(batch.stored, done, failure);
          scope.later(PAUSE_NANOS, () -> writeNext(key));
        });
  }

  private CompletableFuture<Void> write(String key, List<RegistryMessage.Outcomes> uploads) {
    RegistryMessage.Outcomes first = uploads.getFirst();
    return store
        .get(key)
        .thenCompose(found -> {
          byte[] next =
              found
                  .map(item -> StoredOutcomes.decode(item.value()))
                  .orElseGet(() -> StoredOutcomes.empty(first.trial()))
                  .plus(uploads, Math.max(0, store.environment().clock().wallMillis() / 1_000))
                  .encode();
          return found.isPresent()
              ? store.compareAndSet(key, found.get().version(), next)
              : keepNewest(first.name(), KEPT_TRIALS)
                  .thenCompose(_ -> store.putIfAbsent(key, next));
        })
        .thenCompose(
            written -> written.isPresent() ? CompletableFuture.allOf() : write(key, uploads));
  }

  /** Any thread: deletes the sums of all but the newest {@code trials}. */
  CompletableFuture<Void> keepNewest(String name, int trials) {
    return store
        .scanPrefix(prefixOf(name))
        .thenCompose(scan ->
            FutureCombinators.each(
                scan.items().reversed().stream().skip(trials).map(Scan.Item::key).toList(),
                store::delete));
  }

  /**
   * Any thread: the lowest id, from {@code release} on, that is above those of all stored sums. A
   * merging restore sets a model's count of releases back, and keeps the sums of the later ones.
   */
  CompletableFuture<Long> unusedRelease(String name, long release, Read mode) {
    return store
        .scan(prefixOf(name, release), prefixOf(name, Long.MAX_VALUE), 10 * KEPT_TRIALS, mode)
        .thenApply(scan ->
            scan.items().isEmpty() ? release : releaseOf(name, scan.items().getLast().key()) + 1);
  }

  private static long releaseOf(String name, String key) {
    int from = prefixOf(name).length();
    return Long.parseLong(key.substring(from, key.indexOf('/', from)));
  }

  /** Any thread: returns whether this member has sums of a trial. */
  CompletableFuture<Boolean> exists(String name, TrialId trial) {
    return store.get(keyOf(name, trial), Read.LOCAL).thenApply(Optional::isPresent);
  }

  /** Any thread: the sums of one trial as this member has them. */
  CompletableFuture<Optional<StoredOutcomes>> find(String name, TrialId trial) {
    return store
        .get(keyOf(name, trial), Read.LOCAL)
        .thenApply(found -> found.map(Versioned::value).map(StoredOutcomes::decode));
  }

  /** Any thread: the sums of a model's trials, the oldest first. */
  CompletableFuture<List<StoredOutcomes>> all(String name, Read mode) {
    return store
        .scanPrefix(prefixOf(name), 10 * KEPT_TRIALS, mode)
        .thenApply(scan ->
            scan.items().stream().map(item -> StoredOutcomes.decode(item.value())).toList());
  }
}
