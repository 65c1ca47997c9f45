package io.quorate.replication.training;

import static org.assertj.core.api.Assertions.assertThat;

import io.quorate.core.Environment;
import io.quorate.core.sim.SimNode;
import io.quorate.replication.training.core.PeerMessage;
import io.quorate.replication.training.core.TrainingMessage;
import java.time.Duration;
import java.util.SplittableRandom;
import java.util.stream.IntStream;
import java.util.stream.LongStream;

/** Workers die or freeze in a chosen phase of a step, which must change no bit and lose no step. */
public final class StepPhaseCampaign {
  /** Each phase with each fault. */
  static final int CASES = Phase.values().length * Fault.values().length;

  /** Outlasts the 16 steps that the master takes after an exchange has stalled. */
  private static final int STEPS = 24;

  private enum Phase {
    GRADIENT,
    EXCHANGE,
    COMMIT,
    STATE_FETCH
  }

  private enum Fault {
    KILL,
    CRASH,
    SHORT_FREEZE,
    LONG_FREEZE
  }

  private final SplittableRandom random;
  private final Phase phase;
  private final Fault fault;
  private final Fleet fleet;

  /** The events of the phase that pass before the fault strikes. */
  private int spared;

  private StepPhaseCampaign(long seed, SplittableRandom random, Fleet fleet) {
    this.random = random;
    this.fleet = fleet;
    this.phase = Phase.values()[(int) (seed % Phase.values().length)];
    this.fault = Fault.values()[(int) (seed % CASES / Phase.values().length)];
    this.spared = random.nextInt(phase == Phase.EXCHANGE ? 20 : 4);
  }

  /** Throws an {@link AssertionError} if the job of this seed has other bits, or repeats steps. */
  public static void run(long seed) {
    SplittableRandom random = new SplittableRandom(seed);
    int workers = random.nextInt(2, 5);
    TrainingOptions options =
        Fleet.job(random.nextInt(workers, 10))
            .withCodec(random.nextInt(3) == 0 ? GradientCodec.bf16() : GradientCodec.dense());
    String expected;
    try (Fleet calm = fleet(seed, options)) {
      calm.addWorker();
      expected = calm.digest(calm.master(STEPS).reduceOnMaster());
    }
    try (Fleet fleet = fleet(seed, options)) {
      new StepPhaseCampaign(seed, random, fleet).run(workers, expected, "seed " + seed);
    }
  }

  private static Fleet fleet(long seed, TrainingOptions options) {
    Fleet fleet = new Fleet(seed, options, ReductionCampaign.PARAMETERS, 0);
    fleet.stride = 61;
    fleet.optimizer =
        Optimizer.scheduled(
            RateSchedule.cosine(0.01, 0.001, STEPS), rate -> Optimizer.momentum(rate, 0.9));
    return fleet;
  }

  private void run(int workers, String expected, String seed) {
    fleet.sim.network().bandwidth(1_000_000_000);
    fleet.lanes = random.nextInt(1, 3);
    fleet.computing =
        context -> {
          if (phase == Phase.GRADIENT && context.step() > 1 && spared-- == 0) {
            SimNode<?> worker = fleet.workers.get(random.nextInt(workers));
            fleet.sim.at(Duration.ofMillis(10), () -> strike(worker));
          }
          return Duration.ofMillis(20);
        };
    fleet.watching = this::watched;
    IntStream.range(0, workers).forEach(any -> fleet.addWorker());

    TrainingReport report =
        fleet.sim.await(fleet.master(STEPS).open().report(), Duration.ofMinutes(2));

    String name = seed + ", " + fault + " in " + phase;
    assertThat(report.digest()).as("bits of the model, %s", name).isEqualTo(expected);
    assertThat(spared).as("the fault has struck, %s", name).isNegative();
    assertThat(fleet.steps.stream().map(StepStats::step))
        .as("steps, %s", name)
        .isEqualTo(LongStream.range(0, STEPS).boxed().toList());
    // After a fallback, one exchange that is slower than the master returns the job to it.
    assertThat(fleet.steps.stream().skip(STEPS - 6).map(StepStats::bytesUp))
        .as("the workers add the gradients again, %s", name)
        .contains(ReductionCampaign.sumBytes(fleet.options));
  }

  private Environment watched(Environment node) {
    Traffic traffic = new Traffic();
    traffic.onRequest =
        message -> {
          if (isInPhase(message) && spared-- == 0) {
            fleet.sim.at(Duration.ZERO, () -> strike(fleet.sim.node(node.self())));
          }
        };
    return traffic.of(node);
  }

  private boolean isInPhase(TrainingMessage message) {
    return switch (phase) {
      case GRADIENT -> false;
      case EXCHANGE -> message instanceof PeerMessage.Exchange own && own.round().step() > 1;
      case COMMIT -> message instanceof PeerMessage.Commit own && own.round().step() > 1;
      case STATE_FETCH -> message instanceof TrainingMessage.Fetch fetch && fetch.vector() > 0;
    };
  }

  private void strike(SimNode<?> worker) {
    switch (fault) {
      case KILL -> worker.kill();
      case CRASH -> worker.crash();
      case SHORT_FREEZE -> worker.pause(Duration.ofMillis(random.nextInt(50, 800)));
      case LONG_FREEZE -> worker.pause(Duration.ofSeconds(30));
    }
    if (!worker.isRunning()) {
      fleet.addWorker();
    }
  }
}
