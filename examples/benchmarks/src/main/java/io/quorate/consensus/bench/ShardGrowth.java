package io.quorate.consensus.bench;

import io.quorate.consensus.raft.Raft;
import io.quorate.consensus.sharded.ShardOptions;
import io.quorate.consensus.sharded.ShardedStore;
import io.quorate.consensus.store.ConsistentStore;
import io.quorate.core.Environment;
import io.quorate.core.MetricsRegistry;
import io.quorate.core.NodeId;
import io.quorate.core.codec.Codec;
import io.quorate.core.sim.SimNode;
import io.quorate.core.sim.Simulation;
import io.quorate.core.sim.SimulationOptions;
import java.time.Duration;
import java.util.ArrayList;
import java.util.List;
import java.util.Locale;
import java.util.LongSummaryStatistics;
import java.util.Random;
import java.util.concurrent.CompletableFuture;
import java.util.stream.IntStream;

/**
 * Counts the messages and log bytes for a put, and the shards that each node leads, as the cluster
 * of a {@link ShardedStore} grows. On virtual time, so the results do not depend on the machine.
 */
public final class ShardGrowth {
  private static final Duration LIMIT = Duration.ofMinutes(5);
  private static final int PUTS_PER_NODE = 150;
  private static final long STEP_MILLIS = 20;

  /** The time for all puts and the wait after them. */
  private static final long SECONDS = PUTS_PER_NODE * STEP_MILLIS / 1_000 + 1;

  private final List<NodeId> ids;
  private final Simulation simulation =
      Simulation.of(SimulationOptions.seeded(5).withMaxEvents(Long.MAX_VALUE));
  private final List<SimNode<ShardedStore<Long, String>>> nodes;
  private long messages;

  private ShardGrowth(int size) {
    ids = IntStream.range(0, size).mapToObj(i -> NodeId.of("n" + i)).toList();
    simulation.trace(line -> messages += line.contains(" NETWORK ") ? 1 : 0);
    nodes = ids.stream().map(id -> simulation.node(id, this::open)).toList();
  }

  /**
   * Prints a line for each size.
   *
   * @param args the numbers of nodes
   */
  public static void main(String[] args) {
    System.out.println(
        "| nodes | shards | led by a node | after a restart of all | messages for a put"
            + " | log bytes for a put | idle messages a second to a node |");
    System.out.println("| --- | --- | --- | --- | --- | --- | --- |");
    for (String size : args) {
      new ShardGrowth(Integer.parseInt(size)).measure();
    }
  }

  private ShardedStore<Long, String> open(Environment environment) {
    Raft raft = Raft.open(environment);
    List<NodeId> three = ids.subList(0, 3);
    ConsistentStore<String, byte[]> agreed =
        three.contains(environment.self())
            ? ConsistentStore.open(raft, "agreed", three, Codec.STRING, Codec.BYTES)
            : ConsistentStore.remote(environment, "agreed", three, Codec.STRING, Codec.BYTES);
    return ShardedStore.open(raft, "store", agreed.item("store"), Codec.LONG, Codec.STRING);
  }

  private void measure() {
    ShardOptions options = ShardOptions.forNodes(ids.size());
    simulation.await(nodes.get(0).service().form(ids, options, LIMIT), LIMIT);
    simulation.run(Duration.ofMinutes(1));
    String led = led();
    long idle = idleMessages();
    long bytesBefore = logBytes();
    double perPut = (double) (messagesOfPuts() - idle) / puts();
    long bytesPerPut = (logBytes() - bytesBefore) / puts();
    nodes.forEach(SimNode::stop);
    nodes.forEach(SimNode::restart);
    simulation.run(Duration.ofMinutes(1));
    System.out.printf(
        Locale.ROOT,
        "| %d | %,d | %s | %s | %.1f | %d | %,d |%n",
        ids.size(),
        options.shards(),
        led,
        led(),
        perPut,
        bytesPerPut,
        idle / SECONDS / ids.size());
    simulation.close();
  }

  private int puts() {
    return PUTS_PER_NODE * ids.size();
  }

  private long logBytes() {
    return nodes.stream()
        .flatMap(node -> ((MetricsRegistry) node.environment().metrics()).readings().stream())
        .filter(MetricsRegistry.Count.class::isInstance)
        .map(MetricsRegistry.Count.class::cast)
        .filter(count -> count.name().equals("wal_written_bytes"))
        .mapToLong(MetricsRegistry.Count::value)
        .sum();
  }

  private long idleMessages() {
    messages = 0;
    simulation.run(Duration.ofSeconds(SECONDS));
    return messages;
  }

  /** Puts from all nodes, 50 a second each, and waits for a second. */
  private long messagesOfPuts() {
    messages = 0;
    Random random = new Random(1);
    List<CompletableFuture<Long>> puts = new ArrayList<>();
    for (int i = 0; i < PUTS_PER_NODE; i++) {
      nodes.forEach(node -> puts.add(node.service().put(random.nextLong(), "value")));
      simulation.run(Duration.ofMillis(STEP_MILLIS));
    }
    simulation.run(Duration.ofSeconds(1));
    puts.forEach(CompletableFuture::join);
    return messages;
  }

  /** The smallest and the largest number of shards that a node leads. */
  private String led() {
    LongSummaryStatistics led = nodes.stream().mapToLong(ShardGrowth::led).summaryStatistics();
    return led.getMin() + " to " + led.getMax();
  }

  private static long led(SimNode<?> node) {
    return ((MetricsRegistry) node.environment().metrics())
        .readings().stream()
            .filter(MetricsRegistry.Level.class::isInstance)
            .map(MetricsRegistry.Level.class::cast)
            .filter(level -> level.name().equals("raft_leads"))
            .filter(level -> level.labels().get("group").startsWith("store."))
            .mapToLong(MetricsRegistry.Level::value)
            .sum();
  }
}
