package io.quorate.consensus.bench;

import io.quorate.consensus.raft.Raft;
import io.quorate.consensus.store.ConsistentStore;
import io.quorate.core.Environment;
import io.quorate.core.NodeId;
import io.quorate.core.codec.Codec;
import io.quorate.core.sim.SimNode;
import io.quorate.core.sim.Simulation;
import io.quorate.core.sim.SimulationOptions;
import java.time.Duration;
import java.util.List;
import java.util.Locale;
import java.util.stream.IntStream;

/** Counts the messages of many idle Raft groups on three nodes, on virtual time. */
public final class GroupGrowth {
  private static final List<NodeId> IDS = List.of(NodeId.of("a"), NodeId.of("b"), NodeId.of("c"));
  private static final Duration SETTLING = Duration.ofSeconds(10);
  private static final int COUNTED_SECONDS = 60;

  private final Simulation simulation =
      Simulation.of(SimulationOptions.seeded(5).withMaxEvents(Long.MAX_VALUE));
  private long messages;

  private GroupGrowth() {}

  /**
   * Prints a line for each size.
   *
   * @param args the numbers of groups
   */
  public static void main(String[] args) {
    System.out.println(
        "| groups | all have a leader after | messages a second | with a dead node |");
    System.out.println("| --- | --- | --- | --- |");
    for (String groups : args) {
      new GroupGrowth().measure(Integer.parseInt(groups));
    }
  }

  private static List<ConsistentStore<Long, Long>> open(Environment environment, int groups) {
    Raft raft = Raft.open(environment);
    return IntStream.range(0, groups)
        .mapToObj(i -> ConsistentStore.open(raft, "g" + i, IDS, Codec.LONG, Codec.LONG))
        .toList();
  }

  private void measure(int groups) {
    List<SimNode<List<ConsistentStore<Long, Long>>>> nodes =
        IDS.stream()
            .map(id -> simulation.node(id, environment -> open(environment, groups)))
            .toList();
    for (ConsistentStore<Long, Long> store : nodes.get(0).service()) {
      simulation.runUntil(() -> store.node().status().leader().isPresent(), Duration.ofMinutes(1));
    }
    double seconds = simulation.nowNanos() / 1e9;
    simulation.trace(line -> messages += line.contains(" NETWORK ") ? 1 : 0);
    long alive = messagesPerSecond();
    nodes.get(2).crash();
    System.out.printf(
        Locale.ROOT, "| %,d | %.1f s | %,d | %,d |%n", groups, seconds, alive, messagesPerSecond());
    simulation.close();
  }

  private long messagesPerSecond() {
    simulation.run(SETTLING);
    messages = 0;
    simulation.run(Duration.ofSeconds(COUNTED_SECONDS));
    return messages / COUNTED_SECONDS;
  }
}
