package io.quorate.replication.training.optimizer;

/**
 * Sets subnormal moments to zero. Without gradients, a moment decays into that range, where
 * rounding keeps it for ever, and many processors compute with it ten times more slowly.
 */
final class SubnormalFlush {
  /** A comparison in each step would keep the JIT compiler from vectorising the optimizer. */
  private static final int INTERVAL_STEPS = 32;

  /** A smaller parameter or first moment may give subnormal products before the next flush. */
  private static final float MIN_DECAYING = 0x1p-100f;

  /** A smaller gradient may decay so far before the next flush that its square is subnormal. */
  private static final float MIN_SQUARED = 0x1p-50f;

  /** A parameter of this size is kept, however weak its decay is. */
  private static final float MIN_KEPT = 0x1p-30f;

  private SubnormalFlush() {}

  /** Flushes a range of the state, in steps that are the same for a resumed job. */
  static void apply(ElementwiseOptimizer.Update update, int from, int to) {
    if (update.step() % INTERVAL_STEPS != 0 || update.state().length == 0) {
      return;
    }
    float[] gradientSum = update.gradientSum();
    float[] first = update.state()[0];
    for (int i = from; i < to; i++) {
      if (Math.abs(first[i]) < MIN_DECAYING && gradientSum[i] == 0) {
        first[i] = 0;
      }
    }
    for (float[] moments : update.state()) {
      for (int i = from; i < to; i++) {
        if (Math.abs(moments[i]) < Float.MIN_NORMAL) {
          moments[i] = 0;
        }
      }
    }
  }

  /** Ends a decay that is a parameter's only gradient, before its square becomes subnormal. */
  static void applyToPenalized(ElementwiseOptimizer.Update update, double decay, int from, int to) {
    if (update.step() % INTERVAL_STEPS != 0) {
      return;
    }
    float[] parameters = update.parameters();
    float[] gradientSum = update.gradientSum();
    float[] mean = update.state()[0];
    float limit = (float) Math.min(MIN_KEPT, MIN_SQUARED / decay);
    for (int i = from; i < to; i++) {
      if (Math.abs(parameters[i]) < limit
          && gradientSum[i] == 0
          && Math.abs(mean[i]) < MIN_SQUARED) {
        parameters[i] = 0;
        mean[i] = 0;
      }
    }
  }

  /** Ends the decoupled decay of parameters that would otherwise become subnormal. */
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
