package io.quorate.examples.soak;

import java.nio.ByteBuffer;
import java.util.ArrayDeque;
import java.util.Arrays;
import java.util.Deque;
import java.util.Optional;
import java.util.SplittableRandom;
import java.util.concurrent.CompletableFuture;
import java.util.function.BiFunction;
import java.util.function.Function;
import java.util.function.LongConsumer;

/** Writes a new key in each step, and reads and deletes the oldest one. No key is used twice. */
final class Churn implements LongConsumer {
  static final int VALUE_BYTES = 256 << 10;

  /** The keys of one process in one store. */
  static final int LIVE_KEYS = 8;

  /** The operations of a store. */
  record Store(
      BiFunction<String, byte[], CompletableFuture<?>> put,
      Function<String, CompletableFuture<Optional<byte[]>>> get,
      Function<String, CompletableFuture<?>> delete) {}

  private record Written(long step, boolean acknowledged) {}

  private final String prefix;
  private final Store store;
  private final Deque<Written> live = new ArrayDeque<>();

  /** Also deletes the keys that a killed predecessor may have left before {@code firstStep}. */
  Churn(String prefix, Store store, long firstStep) {
    this.prefix = prefix;
    this.store = store;
    for (long step = Math.max(0, firstStep - 2 * LIVE_KEYS); step < firstStep; step++) {
      live.add(new Written(step, false));
    }
  }

  /** Random bytes, so that no compression can save space. */
  static byte[] value(long step) {
    ByteBuffer value = ByteBuffer.allocate(VALUE_BYTES);
    new SplittableRandom(step).longs(VALUE_BYTES / Long.BYTES).forEach(value::putLong);
    return value.array();
  }

  @Override
  public void accept(long step) {
    while (live.size() >= LIVE_KEYS) {
      deleteOldest();
    }
    boolean acknowledged = false;
    try {
      store.put().apply(prefix + step, value(step)).join();
      acknowledged = true;
    } finally {
      live.add(new Written(step, acknowledged));
    }
  }

  private void deleteOldest() {
    Written oldest = live.getFirst();
    String key = prefix + oldest.step();
    if (oldest.acknowledged()) {
      Optional<byte[]> found = store.get().apply(key).join();
      if (found.isEmpty() || !Arrays.equals(found.get(), value(oldest.step()))) {
        throw new AssertionError(key + " is " + (found.isEmpty() ? "lost" : "changed"));
      }
      // A deletion that fails may have taken effect.
      live.removeFirst();
      live.addFirst(new Written(oldest.step(), false));
    }
    store.delete().apply(key).join();
    live.removeFirst();
  }
}
