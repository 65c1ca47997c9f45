package io.quorate.replication.training.optimizer;

/**
 * Sets subnormal moments to zero. Without gradients, a moment decays into that range, where
 * rounding keeps it for ever, and many processors compute with it ten times more slowly.
 */
final class SubnormalFlush {
  /** A comparison in each step would keep the JIT compiler from vectorising the optimizer. */
  private static final int INTERVAL_STEPS = 32;

  private SubnormalFlush() {}

  /** Flushes a range of the state, in steps that are the same for a resumed job. */
  static void apply(ElementwiseOptimizer.Update update, int from, int to) {
    if (update.step() % INTERVAL_STEPS != 0) {
      return;
    }
    for (float[] moments : update.state()) {
      for (int i = from; i < to; i++) {
        if (Math.abs(moments[i]) < Float.MIN_NORMAL) {
          moments[i] = 0;
        }
      }
    }
  }
}
