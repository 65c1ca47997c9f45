package io.quorate.compatibility;

import io.quorate.core.Environment;
import io.quorate.core.NodeId;
import io.quorate.core.sim.SimNode;
import io.quorate.core.sim.Simulation;
import io.quorate.core.sim.SimulationOptions;
import java.time.Duration;
import java.util.ArrayList;
import java.util.List;
import java.util.Map;
import java.util.TreeMap;
import java.util.stream.Stream;

/**
 * A counter and long jobs during a rolling upgrade in the simulator: {@code FIRST COUNT OLD NEW}.
 * One of the three members is down from the beginning, so the old leader records no level by
 * itself. Each addition must count once, and each job must run once. The exit code is 1 if a seed
 * fails.
 */
public final class MixedJobs {
  private static final List<NodeId> IDS = Stream.of("a", "b", "c").map(NodeId::of).toList();
  private static final Duration JOB = Duration.ofMinutes(3);
  private static final Duration LIMIT = Duration.ofMinutes(1);
  private static final int MAX_ELECTIONS = 100;

  private final Simulation simulation;
  private final Map<NodeId, JobNode.Opening> versions = new TreeMap<>();
  private long sum;

  private MixedJobs(Simulation simulation) {
    this.simulation = simulation;
  }

  public static void main(String[] arguments) {
    long first = Long.parseLong(arguments[0]);
    long count = Long.parseLong(arguments[1]);
    JobNode.Opening older = load(arguments[2]);
    JobNode.Opening newer = load(arguments[3]);
    for (long seed = first; seed < first + count; seed++) {
      try (Simulation simulation =
          Simulation.of(SimulationOptions.seeded(seed).withBuggify(false))) {
        new MixedJobs(simulation).play(older, newer);
      } catch (RuntimeException | AssertionError e) {
        System.out.println("BROKEN seed " + seed + ": " + e);
        e.printStackTrace(System.out);
        System.exit(1);
      }
    }
    System.out.println(count + " seeds");
    System.exit(0);
  }

  private static JobNode.Opening load(String path) {
    return (JobNode.Opening) Version.opening(path, "io.quorate.compatibility.OpenedJobNode");
  }

  private void play(JobNode.Opening older, JobNode.Opening newer) {
    IDS.forEach(id -> versions.put(id, older));
    SimNode<JobNode> a = simulation.node(IDS.get(0), this::open);
    SimNode<JobNode> b = simulation.node(IDS.get(1), this::open);
    simulation.run(Duration.ofSeconds(5));
    count(a, b);

    restart(b, newer);
    for (int elections = 0; !a.service().leads(); elections++) {
      require(elections < MAX_ELECTIONS, "the old node never leads");
      restart(b, newer);
    }
    count(b, a, b, a);
    List<String> runs = new ArrayList<>();
    simulation.await(b.service().work(JOB, runs), LIMIT);
    simulation.await(a.service().publish("beside the old leader"), LIMIT);
    simulation.run(JOB.multipliedBy(2));
    simulation.await(a.service().publish("during the upgrade"), LIMIT);
    simulation.run(JOB.dividedBy(2));

    restart(a, newer);
    count(a, b);
    simulation.run(JOB.multipliedBy(2));
    require(
        runs.equals(List.of("beside the old leader", "during the upgrade")),
        "the jobs have not run once each: " + runs);
  }

  @SafeVarargs
  private void count(SimNode<JobNode>... nodes) {
    for (SimNode<JobNode> node : nodes) {
      long found = simulation.await(node.service().count(), LIMIT);
      require(found == ++sum, "the counter is " + found + " instead of " + sum);
    }
  }

  private JobNode open(Environment environment) {
    NodeId id = environment.self();
    return Version.startOn(simulation.node(id), versions.get(id)).open(environment, IDS);
  }

  private void restart(SimNode<JobNode> node, JobNode.Opening version) {
    node.kill();
    versions.put(node.id(), version);
    node.restart();
    simulation.run(Duration.ofSeconds(5));
  }

  private static void require(boolean condition, String problem) {
    if (!condition) {
      throw new AssertionError(problem);
    }
  }
}
