package io.quorate.benchmarks.features;

import io.quorate.replication.training.AdamOptions;
import io.quorate.replication.training.Optimizer;
import java.util.List;
import java.util.SplittableRandom;
import java.util.concurrent.atomic.AtomicLong;

/** Measures a step of {@link Optimizer#adam(double)} beside one of {@link Optimizer#adamW}. */
record OptimizerRow(Turns turns) {
  private static final int PARAMETERS = 1_000_000;

  List<FeatureFigure> adam() throws Exception {
    Turns.Rounds rounds =
        turns.compare(
            steps(Optimizer.adam(1e-4)), steps(Optimizer.adamW(AdamOptions.of(1e-4, 0.01))));
    return List.of(
        rounds.figure(
            "`adam`, a million parameters", "`adamW`", "ms of CPU", OperationCost::cpuMillis));
  }

  private Turns.Contender steps(Optimizer optimizer) {
    SplittableRandom random = new SplittableRandom(1);
    float[] parameters = new float[PARAMETERS];
    float[] gradients = new float[PARAMETERS];
    for (int i = 0; i < PARAMETERS; i++) {
      parameters[i] = random.nextFloat() - 0.5f;
      gradients[i] = random.nextFloat() - 0.5f;
    }
    float[][] state = new float[optimizer.slots()][PARAMETERS];
    AtomicLong step = new AtomicLong();
    return turns
        .times(0.25)
        .repeating(
            1, () -> optimizer.apply(parameters, gradients, 512, state, step.incrementAndGet()));
  }
}
