package io.quorate.replication.training;

import static org.assertj.core.api.Assertions.assertThat;

import io.quorate.core.sim.NetworkOptions;
import io.quorate.core.sim.SimNode;
import java.time.Duration;
import java.util.List;
import java.util.SplittableRandom;

/**
 * Jobs that reduce among their workers under seeded faults, compared with a master that adds all.
 */
public final class ReductionCampaign {
  /** Just large enough, and no multiple of a block. */
  static final int PARAMETERS = (1 << 18) + 77;

  static final NetworkOptions SHORT_LINKS =
      NetworkOptions.lan().withLatency(Duration.ofNanos(10_000), Duration.ofNanos(10_000));

  private static final int STEPS = 10;
  static final List<GradientCodec> CODECS =
      List.of(GradientCodec.dense(), GradientCodec.bf16(), GradientCodec.fp16());

  private ReductionCampaign() {}

  /** Throws an {@link AssertionError} if the job of this seed has other bits, or is too slow. */
  public static void run(long seed) {
    SplittableRandom random = new SplittableRandom(seed);
    TrainingOptions options =
        Fleet.job(3 + random.nextInt(8)).withCodec(CODECS.get((int) (seed % CODECS.size())));
    float magnitude = random.nextBoolean() ? 1 : 1e6f;
    String expected;
    List<Loss> losses;
    try (Fleet calm = fleet(seed, options, 1, magnitude)) {
      expected = calm.digest(calm.master(STEPS).reduceOnMaster());
      losses = calm.steps.stream().map(StepStats::loss).toList();
    }
    try (Fleet fleet = fleet(seed, options, 4 + random.nextInt(4), magnitude)) {
      fleet.sim.network().bandwidth(1_000_000_000);
      // The rare late message of a longer link would already make the master take over.
      fleet.sim.network().options(SHORT_LINKS);
      fleet.computing = context -> Duration.ofMillis(random.nextInt(20) == 0 ? 200 : 5);
      TrainingMaster master = fleet.master(STEPS).open();
      fleet.runSteps(3);
      long sum = sumBytes(options);
      assertThat(fleet.steps.get(2).bytesUp())
          .as("bytes to the master, seed %d", seed)
          .isEqualTo(sum);
      boolean parted = seed % 8 == 1;
      if (parted) {
        // No other owner can help workers that reach only the master.
        for (SimNode<TrainingWorker> from : fleet.workers) {
          fleet.workers.stream()
              .filter(to -> !to.id().equals(from.id()))
              .forEach(to -> fleet.sim.network().block(from.id(), to.id()));
        }
      }
      for (int fault = 0; fault < 3; fault++) {
        fleet.sim.run(Duration.ofNanos(random.nextLong(1, 40_000_000)));
        parted |= strike(fleet, random);
      }
      TrainingReport report = fleet.sim.await(master.report(), Duration.ofMinutes(2));
      assertThat(report.digest()).as("bits of the model, seed %d", seed).isEqualTo(expected);
      assertThat(fleet.steps.stream().map(StepStats::loss)).as("seed %d", seed).isEqualTo(losses);
      if (!parted
          && fleet.workers.stream().filter(SimNode::isRunning).count() == fleet.workers.size()
          && !fleet.events.contains("gone")) {
        assertThat(fleet.steps.get(STEPS - 1).bytesUp())
            .as("last step, seed %d", seed)
            .isEqualTo(sum);
      }
    }
  }

  /** The bytes that reach the master in a step among the workers. */
  static long sumBytes(TrainingOptions options) {
    return (options.codec().equals(GradientCodec.bf16()) ? 2L : 4L) * PARAMETERS;
  }

  private static Fleet fleet(long seed, TrainingOptions options, int workers, float magnitude) {
    Fleet fleet = new Fleet(seed, options, PARAMETERS, workers);
    fleet.magnitude = magnitude;
    fleet.optimizer = Optimizer.momentum(0.01 / magnitude, 0.9);
    return fleet;
  }

  /** Returns true if the fault stalls or slows the sum, so that the master rightly takes over. */
  private static boolean strike(Fleet fleet, SplittableRandom random) {
    int index = random.nextInt(fleet.workers.size());
    SimNode<TrainingWorker> worker = fleet.workers.get(index);
    if (!worker.isRunning()) {
      worker.restart();
      return false;
    }
    switch (random.nextInt(7)) {
      case 0 -> worker.kill();
      case 1 -> worker.crash();
      case 2 -> {
        worker.pause(Duration.ofMillis(random.nextInt(1, 4_000)));
        return true;
      }
      case 3 -> worker.service().close();
      case 4 -> fleet.addWorker();
      case 5 -> {
        fleet.sim.network().bandwidth(worker.id(), 20_000_000);
        return true;
      }
      default -> {
        fleet
            .sim
            .network()
            .block(worker.id(), fleet.workers.get((index + 1) % fleet.workers.size()).id());
        return true;
      }
    }
    return false;
  }
}
