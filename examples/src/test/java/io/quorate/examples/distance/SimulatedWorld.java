package io.quorate.examples.distance;

import io.quorate.core.MemoryBudget;
import io.quorate.core.NodeId;
import io.quorate.core.sim.DiskOptions;
import io.quorate.core.sim.SimNode;
import io.quorate.core.sim.Simulation;
import io.quorate.core.sim.SimulationOptions;
import java.time.Duration;
import java.util.List;
import java.util.Map;
import java.util.TreeMap;
import java.util.concurrent.CompletableFuture;
import java.util.function.BooleanSupplier;

/** Runs the nodes in the simulator. */
final class SimulatedWorld implements World {
  /** The budget of a process with a heap of 2 GiB. */
  private static final long BUDGET_BYTES = 896L << 20;

  /** The disk of the measured processes, by {@code dd bs=1M count=500 oflag=dsync}. */
  private static final long DISK_BYTES_PER_SECOND = 470_000_000;

  private final Simulation sim;
  private final Map<NodeId, SimNode<Site>> nodes = new TreeMap<>();
  private final Subject subject;

  SimulatedWorld(Subject subject, Layout layout) {
    this(subject, layout, DiskOptions.defaults(), 1);
  }

  SimulatedWorld(Subject subject, Layout layout, DiskOptions disk, long seed) {
    this.sim =
        Simulation.of(
            SimulationOptions.seeded(seed)
                .withBuggify(false)
                .withMaxEvents(50_000_000)
                .withDisk(disk));
    this.subject = subject;
    arrange(sim, layout);
  }

  static void arrange(Simulation sim, Layout layout) {
    layout.zones().forEach((node, zone) -> sim.network().zone(zone, node));
    layout
        .roundTrips()
        .forEach((pair, roundTrip) -> {
          List<String> ends = List.copyOf(pair);
          sim.network()
              .roundTrip(ends.get(0), ends.get(1), roundTrip)
              .bandwidth(ends.get(0), ends.get(1), layout.bitsPerSecond());
        });
  }

  @Override
  public void start(NodeId node) {
    if (nodes.containsKey(node)) {
      nodes.get(node).restart();
      return;
    }
    nodes.put(
        node,
        sim.node(
            node,
            environment -> {
              MemoryBudget.limit(environment, BUDGET_BYTES);
              return new Site(environment, subject);
            }));
    nodes.get(node).disk().syncBytesPerSecond(DISK_BYTES_PER_SECOND);
  }

  void paceSenders() {
    sim.network().paceSenders();
  }

  /** Cuts {@code node} off for {@code outage}. */
  void interrupt(NodeId node, Duration outage) {
    sim.network().isolate(node);
    sim.run(outage);
    sim.network().heal();
  }

  @Override
  public void stop(NodeId node) {
    nodes.get(node).stop();
  }

  @Override
  public CompletableFuture<Long> begin(NodeId node, Site.Command command, long argument) {
    return nodes.get(node).service().perform(command, argument);
  }

  @Override
  public void until(BooleanSupplier condition) {
    sim.runUntil(condition, LIMIT);
  }

  @Override
  public long nowNanos() {
    return sim.nowNanos();
  }

  @Override
  public long sentBytes() {
    return sim.network().sentBytes();
  }

  @Override
  public void close() {
    sim.close();
  }
}
