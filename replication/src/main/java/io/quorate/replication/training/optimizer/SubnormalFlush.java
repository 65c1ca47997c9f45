package io.quorate.replication.training.optimizer;

/**
 * Sets subnormal moments to zero. Without gradients, a moment decays into that range, where
 * rounding keeps it for ever, and many processors compute with it ten times more slowly.
 */
final class SubnormalFlush {
  /** A comparison in each step would keep the JIT compiler from vectorising the optimizer. */
  private static final int INTERVAL_STEPS = 32;

  /** The decay of a smaller parameter may be subnormal. */
  private static final float MIN_DECAYING = 0x1p-100f;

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

  /** Ends the decay of parameters that have vanished, which would renew their subnormal moments. */
  static void applyToDecayed(ElementwiseOptimizer.Update update, int from, int to) {
    if (update.step() % INTERVAL_STEPS != 0) {
      return;
    }
    float[] parameters = update.parameters();
    float[] mean = update.state()[0];
    for (int i = from; i < to; i++) {
      if (mean[i] == 0 && Math.abs(parameters[i]) < MIN_DECAYING) {
        parameters[i] = 0;
      }
    }
  }
}
