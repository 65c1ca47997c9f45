package io.quorate.replication.parameters;

import io.quorate.core.sim.SimNode;
import io.quorate.replication.training.SyncPolicy;
import java.time.Duration;
import java.util.ArrayList;
import java.util.List;
import java.util.random.RandomGenerator;

/**
 * Trains tables while nodes are killed, paused, disconnected, removed and added, and looks rows up
 * meanwhile. Checks these guarantees: each gradient counts once; in lock step the bits equal those
 * of a run without failures; no worker reads rows that are too old; all served rows belong to one
 * version.
 */
final class ParameterCampaign {
  private static final SyncPolicy FULL = new SyncPolicy.FullSync();
  private static Integer expected;

  private ParameterCampaign() {}

  /** The bits of a run on one node without failures. */
  static synchronized int undisturbed() {
    if (expected == null) {
      try (SimulatedTables job =
          new SimulatedTables(1, FULL, 1, SimulatedTables.options().withCopies(1).withServers(1))) {
        job.finish();
        expected = job.digest();
      }
    }
    return expected;
  }

  /**
   * Runs one seed, whose remainder by 3 selects the policy; throws an {@link AssertionError} if a
   * guarantee is violated.
   *
   * @return the number of answered lookups
   */
  public static int run(long seed) {
    SyncPolicy sync =
        switch ((int) (seed % 3)) {
          case 0 -> FULL;
          case 1 -> new SyncPolicy.BoundedStaleness(2);
          default -> new SyncPolicy.Async();
        };
    return run(seed, sync);
  }

  static int run(long seed, SyncPolicy sync) {
    int bits = undisturbed();
    try (SimulatedTables job = new SimulatedTables(seed, sync, 4, SimulatedTables.options())) {
      ServingProbe probe = new ServingProbe(job);
      RandomGenerator random = job.sim.random("schedule");
      for (int event = 0; event < 8; event++) {
        schedule(job, random, Duration.ofMillis(300 + random.nextInt(3_000)));
      }
      job.sim.at(Duration.ofMillis(random.nextInt(2_000)), () -> job.addNode(4));
      job.finish();
      // Runs until all failures are over.
      job.sim.run(Duration.ofSeconds(6));
      List<String> problems = new ArrayList<>(job.wrongCounts());
      problems.addAll(job.staleRows);
      problems.addAll(probe.problems());
      if (sync.equals(FULL) && job.digest() != bits) {
        problems.add("other bits than without any trouble");
      }
      if (!problems.isEmpty()) {
        throw new AssertionError(
            "seed "
                + seed
                + ", "
                + sync
                + ": "
                + problems.size()
                + " problems: "
                + problems.subList(0, Math.min(5, problems.size())));
      }
      return probe.answers();
    }
  }

  private static void schedule(SimulatedTables job, RandomGenerator random, Duration when) {
    SimNode<SimulatedTables.Part> node = job.nodes.get(random.nextInt(job.nodes.size()));
    switch (random.nextInt(6)) {
      case 0, 1 -> {
        job.sim.at(when, node::crash);
        job.sim.at(when.plusMillis(random.nextInt(1_500)), node::restart);
      }
      case 2 -> job.sim.at(when, () -> node.pause(Duration.ofMillis(random.nextInt(1_500))));
      case 3 -> {
        job.sim.at(when, () -> job.sim.network().isolate(node.id()));
        job.sim.at(when.plusMillis(random.nextInt(1_500)), job.sim.network()::heal);
      }
      case 4 -> {
        job.sim.at(when, job.master::crash);
        job.sim.at(when.plusMillis(random.nextInt(500)), job.master::restart);
      }
      default ->
          job.sim.at(
              when,
              () -> {
                if (node.isRunning()) {
                  node.service().store().leave();
                }
              });
    }
  }
}
