package io.quorate.replication.training;

import static org.assertj.core.api.Assertions.assertThat;

import io.quorate.core.scale.Scale;
import io.quorate.core.sim.SimNode;
import java.time.Duration;
import java.util.ArrayList;
import java.util.List;
import java.util.Optional;
import java.util.SplittableRandom;
import java.util.concurrent.CompletableFuture;
import java.util.stream.IntStream;
import java.util.stream.Stream;
import org.junit.jupiter.api.Tag;
import org.junit.jupiter.api.Test;

/** Runs the same random jobs and faults with the default reduction and on the master. */
@Tag("campaign")
class ReductionComparisonTest {
  private static final int SEEDS = Scale.of(8, 500);
  private static final long MODEL_BYTES = 4L * ReductionCampaign.PARAMETERS;
  private static final int STEPS = 12;
  private static final double MAX_RATIO_P95 = 1.25;

  /** A pause may cost one reduction a copy of a shard, and the other a worker's whole timeout. */
  private static final double MAX_RATIO = 2.35;

  enum Kind {
    PAUSE,
    KILL,
    CRASH,
    REPLACEMENT,
    FIREWALL,
    BLOCKED_PAIR,
    NARROW_LINK,
    NARROW_MASTER
  }

  /**
   * A fault that strikes {@code delay} after the beginning of {@code step}.
   *
   * @param size a number between 0 and 1 for the length of a pause or the width of a link
   */
  record Fault(Kind kind, int step, Duration delay, int worker, double size) {}

  /** A job; {@code spread} is the deviation of the logarithm of its shards' times. */
  record Job(
      long seed,
      int workers,
      int lanes,
      int shards,
      long bits,
      Duration shardTime,
      double spread,
      long budgetBytes,
      List<Fault> faults) {
    static Job of(long seed) {
      SplittableRandom random = new SplittableRandom(seed);
      int workers = random.nextInt(3, 8);
      int lanes = random.nextInt(4) == 0 ? 2 : 1;
      int shards = random.nextBoolean() ? workers : random.nextInt(workers, 3 * workers + 1);
      long bits = List.of(40_000_000L, 200_000_000L, 1_000_000_000L).get(random.nextInt(3));
      long shardNanos = (long) (2e6 * Math.pow(2_500, random.nextDouble()));
      double spread = random.nextBoolean() ? 0 : 0.5;
      long budget = random.nextInt(5) == 0 ? MODEL_BYTES * random.nextInt(2, 8) : Long.MAX_VALUE;
      long stepNanos = shardNanos * shards / workers + MODEL_BYTES * 8_000_000_000L / bits * 3;
      List<Fault> faults = new ArrayList<>();
      for (int left = random.nextInt(5); left > 0; left--) {
        faults.add(
            new Fault(
                Kind.values()[random.nextInt(Kind.values().length)],
                random.nextInt(STEPS - 1),
                Duration.ofNanos(random.nextLong(stepNanos)),
                random.nextInt(workers),
                random.nextDouble()));
      }
      return new Job(
          seed, workers, lanes, shards, bits, Duration.ofNanos(shardNanos), spread, budget, faults);
    }
  }

  private record Outcome(Optional<String> digest, double seconds, List<StepStats> steps) {
    long gatheredSteps() {
      return steps.stream().filter(step -> step.bytesUp() == MODEL_BYTES).count();
    }

    @Override
    public String toString() {
      return steps.stream()
          .map(
              step -> step.durationNanos() / 1_000_000 + (step.bytesUp() == MODEL_BYTES ? "w" : ""))
          .toList()
          .toString();
    }
  }

  private static Outcome run(Job job, boolean onMaster) {
    try (Fleet fleet =
        new Fleet(job.seed, Fleet.job(job.shards), ReductionCampaign.PARAMETERS, 0)) {
      fleet.lanes = job.lanes;
      fleet.stride = 61;
      fleet.budgetBytes = job.budgetBytes;
      fleet.sim.network().bandwidth(job.bits);
      fleet.computing =
          context -> {
            long key = (job.seed * STEPS + context.step()) * job.shards + context.shard();
            double factor = Math.exp(job.spread * new SplittableRandom(key).nextGaussian());
            return Duration.ofNanos((long) (job.shardTime.toNanos() * factor));
          };
      for (int i = 0; i < job.workers; i++) {
        fleet.addWorker();
      }
      MasterBuilder builder = fleet.master(STEPS);
      CompletableFuture<TrainingReport> report =
          (onMaster ? builder.reduceOnMaster() : builder).open().report();
      for (int step = 0; step < STEPS && !report.isDone(); step++) {
        int done = step;
        job.faults.stream()
            .filter(fault -> fault.step == done)
            .forEach(fault -> fleet.sim.at(fault.delay, () -> strike(fleet, job, fault)));
        fleet.sim.runUntil(() -> fleet.steps.size() > done || report.isDone(), Fleet.TIMEOUT);
      }
      double seconds = fleet.sim.nowNanos() / 1e9;
      Optional<String> digest =
          fleet
              .await(report.handle((end, failure) -> Optional.ofNullable(end)))
              .map(TrainingReport::digest);
      return new Outcome(digest, seconds, List.copyOf(fleet.steps));
    }
  }

  private static void strike(Fleet fleet, Job job, Fault fault) {
    SimNode<TrainingWorker> worker = fleet.workers.get(fault.worker);
    if (!worker.isRunning()) {
      return;
    }
    long narrowBits = (long) (job.bits / (2 + 18 * fault.size));
    switch (fault.kind) {
      case PAUSE -> worker.pause(Duration.ofMillis(1 + (long) (4_000 * fault.size)));
      case KILL -> {
        worker.kill();
        fleet.addWorker();
      }
      case CRASH -> {
        worker.crash();
        fleet.addWorker();
      }
      case REPLACEMENT -> {
        fleet.addWorker();
        worker.service().shutdown();
      }
      case FIREWALL -> fleet.workers.forEach(from -> block(fleet, from, fleet.workers.stream()));
      case BLOCKED_PAIR ->
          block(fleet, worker, Stream.of(fleet.workers.get((fault.worker + 1) % job.workers)));
      case NARROW_LINK -> fleet.sim.network().bandwidth(worker.id(), narrowBits);
      case NARROW_MASTER -> fleet.sim.network().bandwidth(Fleet.MASTER, narrowBits);
    }
  }

  private static void block(Fleet fleet, SimNode<?> from, Stream<SimNode<TrainingWorker>> others) {
    others
        .filter(to -> !to.id().equals(from.id()))
        .forEach(to -> fleet.sim.network().block(from.id(), to.id()));
  }

  @Test
  void a_paused_worker_does_not_hold_up_new_replicas() {
    // The pause strikes in the second step, in which all workers fetch the optimizer's state.
    Outcome outcome = run(Job.of(212), false);

    assertThat(outcome.steps.get(1).durationNanos()).isLessThan(1_000_000_000L);
  }

  @Test
  void the_default_has_the_masters_bits_and_95_percent_of_jobs_take_at_most_a_quarter_longer() {
    List<Double> ratios = new ArrayList<>();
    int[] seeds = IntStream.range(0, SEEDS).toArray();
    long gathered = 0;
    for (int seed : seeds) {
      Job job = Job.of(seed);
      Outcome onMaster = run(job, true);
      Outcome byDefault = run(job, false);

      assertThat(onMaster.digest).as("%s", job).isPresent();
      assertThat(byDefault.digest).as("%s", job).isEqualTo(onMaster.digest);
      double ratio = byDefault.seconds / onMaster.seconds;
      ratios.add(ratio);
      gathered += byDefault.gatheredSteps();
      if (ratio > MAX_RATIO_P95) {
        System.out.printf("%.2f %s%n  master %s%n  default %s%n", ratio, job, onMaster, byDefault);
      }
    }
    ratios.sort(null);
    System.out.printf(
        "%d jobs, %d of %d steps among the workers; time against the master: least %.2f, median"
            + " %.2f, most %.2f%n",
        seeds.length,
        gathered,
        seeds.length * STEPS,
        ratios.get(0),
        ratios.get(seeds.length / 2),
        ratios.get(seeds.length - 1));

    assertThat(ratios.get((int) Math.ceil(0.95 * seeds.length) - 1))
        .isLessThanOrEqualTo(MAX_RATIO_P95);
    assertThat(ratios.get(seeds.length - 1)).isLessThanOrEqualTo(MAX_RATIO);
    // A default that never left the master would pass the checks above.
    assertThat(gathered).isGreaterThan(SEEDS * STEPS / 5);
  }
}
