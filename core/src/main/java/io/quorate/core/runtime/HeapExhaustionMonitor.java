package io.quorate.core.runtime;

import java.util.function.Consumer;

/**
 * Detects a heap that stays full. Allocations then fail at random, and a node that has lost half of
 * its tasks no longer answers and delays its peers: the process has to end.
 *
 * <p>After a second with little free memory, the watch allocates a sixteenth of the heap. The JVM
 * collects all garbage before it refuses, so a refusal means that there is none. The watch tries
 * only once, since the attempt takes the JVM seconds when the heap is full. It asks for so much
 * because each collection frees a little room, which other threads fill at once. For use by one
 * thread.
 */
final class HeapExhaustionMonitor {
  /**
   * Small enough not to be a humongous object, even in the smallest regions of the G1 collector.
   */
  private static final int PIECE_BYTES = 480 << 10;

  private static final long MAX_PROBE_BYTES = 16 << 20;
  private static final long MAX_RESERVE_BYTES = (1 << 20) - 16;

  /** Consecutive checks with little free memory after which the shortage counts as lasting. */
  private static final int LASTING_CHECKS = 4;

  private final Consumer<OutOfMemoryError> exhausted;
  private int scarceLooks;

  /** The last allocation: in a field, so that the compiler cannot remove it. */
  private volatile byte[][] probe;

  /** Released at the end, so that there is memory for the shutdown. */
  private byte[] reserve =
      new byte[(int) Math.min(MAX_RESERVE_BYTES, Runtime.getRuntime().maxMemory() / 64)];

  /** {@code exhausted} is called at most once. */
  HeapExhaustionMonitor(Consumer<OutOfMemoryError> exhausted) {
    this.exhausted = exhausted;
  }

  /**
   * Checks the heap. Call this four times a second; allocates nothing while memory is scarce.
   *
   * @return whether little memory is free
   */
  boolean look() {
    Runtime heap = Runtime.getRuntime();
    long probeBytes = Math.min(MAX_PROBE_BYTES, heap.maxMemory() / 16);
    long freeBytes = heap.maxMemory() - heap.totalMemory() + heap.freeMemory();
    boolean scarce = freeBytes < 2 * probeBytes;
    look(scarce, (int) (probeBytes / PIECE_BYTES));
    return scarce;
  }

  /**
   * Checks once.
   *
   * @param scarce whether little memory is free, though much of the rest may be garbage
   * @param pieces number of pieces to allocate
   */
  void look(boolean scarce, int pieces) {
    scarceLooks = scarce ? scarceLooks + 1 : 0;
    if (scarceLooks < LASTING_CHECKS || reserve == null) {
      return;
    }
    scarceLooks = 0;
    try {
      probe = new byte[pieces][];
      for (int i = 0; i < pieces; i++) {
        probe[i] = new byte[PIECE_BYTES];
      }
    } catch (OutOfMemoryError e) {
      probe = null;
      reserve = null;
      exhausted.accept(e);
    } finally {
      probe = null;
    }
  }
}
