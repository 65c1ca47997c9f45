package io.quorate.consensus.bench;

import io.quorate.consensus.raft.Raft;
import io.quorate.consensus.sharded.ShardOptions;
import io.quorate.consensus.sharded.ShardedStore;
import io.quorate.consensus.store.ConsistentStore;
import io.quorate.core.AgreedValue;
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
 *
 * <p>Puts that arrive together share messages, so each shard gets the same load at all sizes. The
 * writers are outside the cluster, since a request to the writer's own node is no message.
 */
public final class ShardGrowth {
  private static final Duration LIMIT = Duration.ofMinutes(5);
  private static final int WRITERS = 3;
  private static final int PUTS_PER_SHARD_AND_SECOND = 5;
  private static final int SECONDS = 5;

  private final List<NodeId> ids;
  private final Simulation simulation =
      Simulation.of(SimulationOptions.seeded(5).withMaxEvents(Long.MAX_VALUE));
  private final List<SimNode<ShardedStore<Long, String>>> nodes;
  private final List<SimNode<ShardedStore<Long, String>>> writers;
  private final Random random = new Random(1);
  private long messages;

  private record Cost(double messages, long logBytes) {}

  private ShardGrowth(int size) {
    ids = IntStream.range(0, size).mapToObj(i -> NodeId.of("n" + i)).toList();
    simulation.trace(line -> messages += line.contains(" NETWORK ") ? 1 : 0);
    nodes = ids.stream().map(id -> simulation.node(id, this::open)).toList();
    writers =
        IntStream.range(0, WRITERS)
            .mapToObj(i -> simulation.node(NodeId.of("w" + i), this::open))
            .toList();
  }

  /**
   * Prints a line for each size.
   *
   * @param args the numbers of nodes
   */
  public static void main(String[] args) {
    System.out.println(
        "| nodes | shards | led by a node | after a restart of all | messages for a put"
            + " | log bytes for a put | the same for the first puts"
            + " | idle messages a second to a node |");
    System.out.println("| --- | --- | --- | --- | --- | --- | --- | --- |");
    for (String size : args) {
      new ShardGrowth(Integer.parseInt(size)).measure();
    }
  }

  private ShardedStore<Long, String> open(Environment environment) {
    List<NodeId> three = ids.subList(0, 3);
    ConsistentStore<String, byte[]> agreed =
        three.contains(environment.self())
            ? ConsistentStore.open(
                Raft.open(environment), "agreed", three, Codec.STRING, Codec.BYTES)
            : ConsistentStore.remote(environment, "agreed", three, Codec.STRING, Codec.BYTES);
    AgreedValue<byte[]> layout = agreed.item("store");
    return ids.contains(environment.self())
        ? ShardedStore.open(Raft.open(environment), "store", layout, Codec.LONG, Codec.STRING)
        : ShardedStore.remote(environment, "store", layout, Codec.LONG, Codec.STRING);
  }

  private void measure() {
    ShardOptions options = ShardOptions.forNodes(ids.size());
    simulation.await(nodes.get(0).service().form(ids, options, LIMIT), LIMIT);
    simulation.run(Duration.ofMinutes(1));
    String led = led();
    long idle = idleMessages();
    Cost first = cost(options.shards(), 1, idle);
    cost(options.shards(), SECONDS, idle);
    Cost usual = cost(options.shards(), SECONDS, idle);
    nodes.forEach(SimNode::stop);
    nodes.forEach(SimNode::restart);
    simulation.run(Duration.ofMinutes(1));
    System.out.printf(
        Locale.ROOT,
        "| %d | %,d | %s | %s | %.1f | %d | %.1f, %d | %,d |%n",
        ids.size(),
        options.shards(),
        led,
        led(),
        usual.messages,
        usual.logBytes,
        first.messages,
        first.logBytes,
        idle / ids.size());
    simulation.close();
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

  /** The messages in a second without puts. */
  private long idleMessages() {
    messages = 0;
    simulation.run(Duration.ofSeconds(SECONDS));
    return messages / SECONDS;
  }

  /** Puts random keys for {@code seconds}, and waits for another second. */
  private Cost cost(int shards, int seconds, long idle) {
    messages = 0;
    long bytesBefore = logBytes();
    int perSecond = shards * PUTS_PER_SHARD_AND_SECOND;
    List<CompletableFuture<Long>> puts = new ArrayList<>();
    for (int i = 0; i < seconds * perSecond; i++) {
      puts.add(writers.get(i % WRITERS).service().put(random.nextLong(), "value"));
      simulation.run(Duration.ofSeconds(1).dividedBy(perSecond));
    }
    simulation.run(Duration.ofSeconds(1));
    puts.forEach(put -> simulation.await(put, LIMIT));
    return new Cost(
        (double) (messages - idle * (seconds + 1)) / puts.size(),
        (logBytes() - bytesBefore) / puts.size());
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
