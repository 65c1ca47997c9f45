package io.quorate.kafka;

import java.util.BitSet;

/** Hands out the lowest free number, so that a bounded set of executors is reused. Thread-safe. */
final class ExecutorNumberPool {
  private final BitSet taken = new BitSet();

  synchronized int take() {
    int number = taken.nextClearBit(0);
    taken.set(number);
    return number;
  }

  synchronized void release(int number) {
    taken.clear(number);
  }
}
