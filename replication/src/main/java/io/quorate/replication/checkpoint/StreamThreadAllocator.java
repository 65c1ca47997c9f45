package io.quorate.replication.checkpoint;

import io.quorate.core.Environment;
import java.util.BitSet;
import java.util.concurrent.Executor;

/**
 * Assigns a separate thread to each task that calls a user's stream, so that a blocked stream
 * delays no other task. For use by one thread.
 */
final class StreamThreadAllocator {
  private final Environment environment;
  private final String name;
  private final BitSet taken = new BitSet();

  StreamThreadAllocator(Environment environment, String name) {
    this.environment = environment;
    this.name = name;
  }

  /** Returns the lowest free number. */
  int take() {
    int lane = taken.nextClearBit(0);
    taken.set(lane);
    return lane;
  }

  void free(int lane) {
    taken.clear(lane);
  }

  Executor executor(int lane) {
    return environment.blockingExecutor(name + lane);
  }
}
