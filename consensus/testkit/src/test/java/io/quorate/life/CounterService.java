package io.quorate.life;

import io.quorate.consensus.cluster.Cluster;
import io.quorate.consensus.store.ConsistentStore;
import io.quorate.consensus.store.Versioned;
import io.quorate.core.codec.Codec;
import java.util.Objects;
import java.util.Set;
import java.util.concurrent.CompletableFuture;
import java.util.random.RandomGenerator;

/** Counts events in a store that also has a marker for each event. The two must agree. */
record CounterService(ConsistentStore<String, Long> store, boolean compares) {
  private static final String TOTAL = "total";

  static CounterService open(Cluster cluster, boolean compares) {
    return new CounterService(cluster.store("counter", Codec.STRING, Codec.LONG), compares);
  }

  static ClusterLife<CounterService> lives(boolean compares) {
    return ClusterLife.of(
        cluster -> open(cluster, compares), CounterService::work, CounterService::check);
  }

  CompletableFuture<Boolean> work(RandomGenerator random) {
    return count("event " + random.nextLong(), true);
  }

  /** Completes with false if a condition has failed, and nothing was written. */
  CompletableFuture<Boolean> count(String event, boolean once) {
    return store
        .get(TOTAL)
        .thenCompose(total -> {
          var update = once ? store.transaction().ifAbsent(event) : store.transaction();
          if (compares) {
            update =
                total.isEmpty()
                    ? update.ifAbsent(TOTAL)
                    : update.ifVersion(TOTAL, total.get().version());
          }
          return update
              .put(event, 1L)
              .put(TOTAL, total.map(Versioned::value).orElse(0L) + 1)
              .commit();
        })
        .thenApply(outcome -> outcome.held());
  }

  /** Completes with the counted events. */
  CompletableFuture<Set<String>> check() {
    return StoresWorkload.contents(store)
        .thenApply(found -> {
          long total = Objects.requireNonNullElse(found.remove(TOTAL), 0L);
          if (total != found.size()) {
            throw Check.DATA.violated(
                "the total is too "
                    + (total < found.size() ? "low: " : "high: ")
                    + total
                    + " for "
                    + found.size()
                    + " events");
          }
          return found.keySet();
        });
  }
}
