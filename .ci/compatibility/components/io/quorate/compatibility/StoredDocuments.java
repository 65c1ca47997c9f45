package io.quorate.compatibility;

import io.quorate.consensus.raft.Read;
import io.quorate.consensus.store.ConsistentStore;
import io.quorate.consensus.store.Versioned;
import java.time.Duration;
import java.util.ArrayList;
import java.util.List;
import java.util.Optional;
import java.util.concurrent.CompletableFuture;

/** A store on disk, with values and deletions in several runs and in the log after them. */
final class StoredDocuments {
  private static final int KEYS = 600;
  private static final int ROUNDS = 3;
  private static final String EXPIRING = "expiring";

  private StoredDocuments() {}

  /** Each round changes fewer keys, and all rounds but the last end with a snapshot. */
  static void write(List<Components> nodes) throws InterruptedException {
    ConsistentStore<String, String> store = nodes.get(0).documents;
    Components.retry(store::ready);
    Services.await(store.put(EXPIRING, "value", Duration.ofDays(1)));
    for (int round = 1; round <= ROUNDS; round++) {
      List<CompletableFuture<?>> writes = new ArrayList<>();
      for (int key = 0; key < KEYS; key += round) {
        Optional<String> value = value(key, round);
        writes.add(value.isPresent() ? store.put("k" + key, value.get()) : store.delete("k" + key));
      }
      writes.forEach(Services::await);
      if (round < ROUNDS) {
        for (Components node : nodes) {
          Services.await(node.documents.get(EXPIRING)); // waits until the node has caught up
          Components.retry(() -> node.documents.node().snapshot());
        }
      }
    }
  }

  /** The value that a round writes; empty for a deletion. */
  private static Optional<String> value(int key, int round) {
    boolean deleted = round > 1 && key % 5 == 0;
    return deleted ? Optional.empty() : Optional.of((key + "-" + round + "-").repeat(40));
  }

  private static int lastRound(int key) {
    int round = ROUNDS;
    while (key % round != 0) {
      round--;
    }
    return round;
  }

  static void check(List<Components> nodes) throws InterruptedException {
    for (Components node : nodes) {
      ConsistentStore<String, String> store = node.documents;
      Components.retry(store::ready);
      // After this linearizable read, the node's own replica has all writes.
      Components.require(Services.await(store.get(EXPIRING)).isPresent(), "a value has expired");
      Duration left = Services.await(store.timeLeft(EXPIRING)).orElseThrow();
      Components.require(left.toDays() <= 1, "a time to live of one day has become " + left);
      for (int key = 0; key < KEYS; key++) {
        Optional<Versioned<String>> found = Services.await(store.get("k" + key, Read.LOCAL));
        boolean same = found.map(Versioned::value).equals(value(key, lastRound(key)));
        Components.require(same, "document " + key + " is " + found);
      }
      Services.await(store.put("new", "value"));
      Components.retry(() -> store.node().snapshot());
    }
  }
}
