package io.quorate.compatibility;

import io.quorate.core.Environment;
import io.quorate.core.NodeId;
import io.quorate.core.sim.SimNode;
import io.quorate.core.sim.Simulation;
import io.quorate.core.sim.SimulationOptions;
import java.time.Duration;
import java.util.ArrayList;
import java.util.Collections;
import java.util.List;
import java.util.Map;
import java.util.Random;
import java.util.TreeMap;
import java.util.stream.IntStream;

/**
 * A Raft group of nine nodes of two versions in the simulator: {@code FIRST COUNT OLD NEW}. Puts
 * fill the link of a new leader, whose new followers forward its entries along chains. Nodes of a
 * chain are then put back to the old version, and most are upgraded again. No put may fail, the
 * leader must stay, and each node must have each value. The exit code is 1 if a seed fails.
 */
public final class MixedChains {
  private static final List<NodeId> IDS =
      IntStream.range(0, 9).mapToObj(i -> NodeId.of("n" + i)).toList();
  private static final String PADDING = "x".repeat(8_000);
  private static final int CALLERS = 4;

  /** The puts in a second if the leader sends to each follower itself. */
  private static final int DIRECT_RATE = 40;

  private final Simulation simulation;
  private final Map<NodeId, ChainNode.Opening> versions = new TreeMap<>();
  private final List<Throwable> failures = new ArrayList<>();
  private final List<Integer> acknowledged = new ArrayList<>();
  private int next;
  private boolean ended;

  private MixedChains(Simulation simulation) {
    this.simulation = simulation;
  }

  public static void main(String[] arguments) {
    long first = Long.parseLong(arguments[0]);
    long count = Long.parseLong(arguments[1]);
    ChainNode.Opening older = load(arguments[2]);
    ChainNode.Opening newer = load(arguments[3]);
    long puts = 0;
    for (long seed = first; seed < first + count; seed++) {
      try (Simulation simulation =
          Simulation.of(SimulationOptions.seeded(seed).withBuggify(false))) {
        puts += new MixedChains(simulation).play(older, newer, new Random(seed));
      } catch (RuntimeException | AssertionError e) {
        System.out.println("BROKEN seed " + seed + ": " + e);
        e.printStackTrace(System.out);
        System.exit(1);
      }
    }
    System.out.println(count + " seeds, " + puts + " puts");
    System.exit(0);
  }

  private static ChainNode.Opening load(String path) {
    return (ChainNode.Opening) Version.opening(path, "io.quorate.compatibility.OpenedChainNode");
  }

  private int play(ChainNode.Opening older, ChainNode.Opening newer, Random random) {
    List<SimNode<ChainNode>> followers = new ArrayList<>();
    for (NodeId id : IDS) {
      versions.put(id, newer);
      followers.add(simulation.node(id, this::open));
    }
    simulation.run(Duration.ofSeconds(5));
    ChainNode leader =
        followers.stream().map(SimNode::service).filter(ChainNode::leads).findAny().orElseThrow();
    long term = leader.term();
    followers.removeIf(node -> node.service() == leader);
    Collections.shuffle(followers, random);
    followers.subList(0, 2).forEach(node -> restart(node, older));
    simulation.network().bandwidth(8L * PADDING.length() * DIRECT_RATE * followers.size());
    IntStream.range(0, CALLERS).forEach(caller -> repeatPut(leader));

    simulation.run(Duration.ofSeconds(2));
    int before = acknowledged.size();
    simulation.run(Duration.ofSeconds(2));
    int rate = (acknowledged.size() - before) / 2;
    require(rate > DIRECT_RATE * 3 / 2, "no chains have formed: " + rate + " puts a second");

    followers.subList(2, 5).forEach(node -> restart(node, older));
    followers.subList(1, 5).forEach(node -> restart(node, newer));
    ended = true;
    simulation.run(Duration.ofSeconds(6));

    require(failures.isEmpty(), "puts have failed: " + failures);
    require(leader.leads() && leader.term() == term, "the leader has changed");
    followers.forEach(this::requireAllValues);
    return acknowledged.size();
  }

  private ChainNode open(Environment environment) {
    NodeId id = environment.self();
    return Version.startOn(simulation.node(id), versions.get(id)).open(environment, IDS);
  }

  private void restart(SimNode<ChainNode> node, ChainNode.Opening version) {
    node.kill();
    versions.put(node.id(), version);
    node.restart();
    simulation.run(Duration.ofMillis(1_500));
  }

  private void repeatPut(ChainNode leader) {
    int number = next++;
    leader
        .put("k" + number, number + PADDING)
        .whenComplete((version, failure) -> {
          if (failure != null) {
            failures.add(failure);
          } else if (!ended) {
            acknowledged.add(number);
            repeatPut(leader);
          }
        });
  }

  private void requireAllValues(SimNode<ChainNode> node) {
    var reads = acknowledged.stream().map(number -> node.service().get("k" + number)).toList();
    for (int i = 0; i < reads.size(); i++) {
      String value = simulation.await(reads.get(i), Duration.ofSeconds(10));
      require(value.equals(acknowledged.get(i) + PADDING), node.id() + " has a wrong value");
    }
  }

  private static void require(boolean condition, String problem) {
    if (!condition) {
      throw new AssertionError(problem);
    }
  }
}
