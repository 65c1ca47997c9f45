package io.quorate.benchmarks;

import io.quorate.consensus.bench.Load;
import io.quorate.consensus.bench.Peer;
import io.quorate.consensus.bench.TopicPeer;
import io.quorate.replication.peers.Candidate;
import java.util.SplittableRandom;
import java.util.concurrent.CompletionStage;
import java.util.function.IntFunction;

/**
 * A row of {@link SpeedTable}: one kind of operation with a given number in flight.
 *
 * @param valueBytes the size of written values
 */
record SpeedRow(What what, int valueBytes, int depth) {
  /** The kind of operation. */
  enum What {
    PUT("puts"),
    READ("confirmed reads"),
    LEASE_READ("lease reads"),
    WRITE("writes"),
    MIXED("50 % reads"),
    PUBLISH("published"),
    /** Messages that a subscriber receives during {@link #PUBLISH}. */
    DELIVER("received");

    private final String words;

    What(String words) {
      this.words = words;
    }
  }

  private static final int KEYS = 20_000;
  private static final int KEY_BYTES = 16;
  private static final byte[][] RAFT_KEYS = new byte[KEYS][KEY_BYTES];
  private static final String[] STORE_KEYS = new String[KEYS];

  static {
    SplittableRandom random = new SplittableRandom(1);
    for (int i = 0; i < KEYS; i++) {
      random.nextBytes(RAFT_KEYS[i]);
      STORE_KEYS[i] = "key-" + i;
    }
  }

  @Override
  public String toString() {
    String size = valueBytes < 1024 ? valueBytes + " B" : valueBytes / 1024 + " KiB";
    return what.words + ", " + size + " | " + depth;
  }

  /** Gives every key a value of this row's size, for the reads that follow. */
  void fill(Peer peer) throws InterruptedException {
    byte[] value = value();
    int[] next = new int[1];
    Load.runWhile(256, () -> next[0] < KEYS, slot -> peer.put(RAFT_KEYS[next[0]++], value));
  }

  /** Returns the operation on a Raft group. */
  IntFunction<CompletionStage<?>> on(Peer peer) {
    byte[] value = value();
    int[] next = new int[1];
    return slot -> {
      byte[] key = RAFT_KEYS[next[0]++ % KEYS];
      return switch (what) {
        case PUT -> peer.put(key, value);
        case READ -> peer.read(key);
        default -> peer.leaseRead(key);
      };
    };
  }

  /** Returns the operation on a replicated map, through its three members in turn. */
  IntFunction<CompletionStage<?>> on(Candidate map) {
    byte[] value = value();
    SplittableRandom random = new SplittableRandom(2);
    int[] next = new int[1];
    return slot -> {
      int operation = next[0]++ & Integer.MAX_VALUE;
      String key = STORE_KEYS[random.nextInt(KEYS)];
      return what == What.MIXED && random.nextBoolean()
          ? map.get(operation, key)
          : map.put(operation, key, value);
    };
  }

  /** Returns the operation on a topic. */
  IntFunction<CompletionStage<?>> on(TopicPeer topic) {
    byte[] value = value();
    return slot -> topic.publish(value);
  }

  private byte[] value() {
    byte[] value = new byte[valueBytes];
    new SplittableRandom(3).nextBytes(value);
    return value;
  }
}
