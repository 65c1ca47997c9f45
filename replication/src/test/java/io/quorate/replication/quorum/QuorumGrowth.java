package io.quorate.replication.quorum;

import io.quorate.core.NodeId;
import io.quorate.core.codec.Codec;
import io.quorate.core.sim.SimCluster;
import io.quorate.core.sim.Simulation;
import io.quorate.core.sim.SimulationOptions;
import io.quorate.partitioning.Member;
import io.quorate.partitioning.SlotOptions;
import io.quorate.partitioning.SlotTable;
import java.time.Duration;
import java.util.List;
import java.util.Locale;
import java.util.Optional;
import java.util.concurrent.CompletableFuture;
import java.util.function.Consumer;

/** Measures memory and messages of a node for clusters of different sizes, in the simulator. */
public final class QuorumGrowth {
  private static final int KEYS_PER_NODE = Integer.getInteger("figures.keys", 100);
  private static final int COUNTED_PUTS = 200;
  private static final Duration TIMEOUT = Duration.ofMinutes(5);

  private QuorumGrowth() {}

  /** One row of the table; messages are counted where they arrive. */
  record Figures(
      int nodes,
      double heapMegabytes,
      double messagesPerPut,
      long repairRequests,
      long messagesToAdd,
      long messagesToRemove,
      long cpuSeconds) {
    @Override
    public String toString() {
      return String.format(
          Locale.ROOT,
          "| %,d | %.2f MB | %.1f | %,d | %,d | %,d | %d s |",
          nodes,
          heapMegabytes,
          messagesPerPut,
          repairRequests,
          messagesToAdd,
          messagesToRemove,
          cpuSeconds);
    }
  }

  /** A register that gives each node its own copy of the placement, as a real one does. */
  private record Copies(PlacementRegister register) implements PlacementRegister {
    private static PlacementState copy(PlacementState state) {
      return PlacementState.CODEC.decode(PlacementState.CODEC.encode(state));
    }

    @Override
    public CompletableFuture<Optional<PlacementState>> read() {
      return register.read().thenApply(state -> state.map(Copies::copy));
    }

    @Override
    public CompletableFuture<Boolean> compareAndSet(PlacementState next) {
      return register.compareAndSet(next);
    }

    @Override
    public Watch watch(Consumer<PlacementState> listener) {
      return register.watch(state -> listener.accept(copy(state)));
    }
  }

  private static final class Cluster
      extends SimCluster<CompletableFuture<QuorumStore<String, byte[]>>> {
    final List<NodeId> ids;
    long messages;
    int puts;

    /** Starts {@code size} nodes with keys, and one more without. */
    Cluster(int size) {
      super(Simulation.of(SimulationOptions.seeded(1).withMaxEvents(Long.MAX_VALUE)), TIMEOUT);
      ids = numbered(0, size + 1);
      PlacementRegister register = new Copies(PlacementRegister.inProcess());
      register
          .form(
              Placement.of(
                  SlotTable.of(
                      Member.all(ids.subList(0, size), NodeId::value),
                      SlotOptions.defaults().withReplicas(3))))
          .join();
      startAll(
          ids,
          environment -> {
            connect(environment, ids);
            return QuorumStore.open(
                environment,
                register,
                Codec.STRING,
                Codec.BYTES,
                QuorumOptions.in("quorum").withRepairInterval(Duration.ofHours(1)));
          });
      simulation.run(Duration.ofSeconds(2));
    }

    QuorumStore<String, byte[]> store(int node) {
      return await(service(node));
    }

    void put(int count) {
      for (int i = 0; i < count; i++) {
        int key = puts++;
        await(store(key % (ids.size() - 1)).put("key-" + key, new byte[100]));
      }
    }

    /** Traces the simulation from the first call on, since that takes much of its time. */
    long countMessages(Runnable work) {
      simulation.trace(line -> messages += line.contains(" NETWORK ") ? 1 : 0);
      long before = messages;
      work.run();
      return messages - before;
    }

    /** The messages of {@code work}, without those that idle nodes send in the same time. */
    double countOwnMessages(Runnable work) {
      long idle = countMessages(() -> simulation.run(Duration.ofSeconds(5)));
      long startNanos = simulation.nowNanos();
      long all = countMessages(work);
      return all - idle * (simulation.nowNanos() - startNanos) / 5e9;
    }

    void repair() {
      await(store(0).repair());
    }

    void change(PlacementChange change) {
      await(store(0).change(change));
    }
  }

  /** The serial collector leaves some garbage in three of four full collections. */
  private static long usedBytes() {
    long least = Long.MAX_VALUE;
    for (int i = 0; i < 4; i++) {
      System.gc();
      Runtime runtime = Runtime.getRuntime();
      least = Math.min(least, runtime.totalMemory() - runtime.freeMemory());
    }
    return least;
  }

  private static long cpuSeconds() {
    return ProcessHandle.current().info().totalCpuDuration().map(Duration::toSeconds).orElse(0L);
  }

  static Figures measure(int nodes) {
    long startSeconds = cpuSeconds();
    long before = usedBytes();
    try (Cluster cluster = new Cluster(nodes)) {
      cluster.put(nodes * KEYS_PER_NODE);
      double megabytes = (usedBytes() - before) / 1e6 / nodes;
      double perPut = cluster.countOwnMessages(() -> cluster.put(COUNTED_PUTS)) / COUNTED_PUTS;
      long repair = Math.round(cluster.countOwnMessages(cluster::repair) / 2);
      long added =
          cluster.countMessages(() -> cluster.change(PlacementChange.add(cluster.ids.get(nodes))));
      long removed =
          cluster.countMessages(() -> cluster.change(PlacementChange.remove(cluster.ids.get(1))));
      return new Figures(
          nodes, megabytes, perPut, repair, added, removed, cpuSeconds() - startSeconds);
    }
  }

  /**
   * Prints a line for each size.
   *
   * @param args the numbers of nodes; 1,000 need 6 GB of heap
   */
  public static void main(String[] args) {
    System.out.println(
        "| nodes | heap of a node | messages for a put | requests in a round of repair"
            + " | messages to add a node | to remove one | CPU |");
    System.out.println("| --- | --- | --- | --- | --- | --- | --- |");
    for (String nodes : args) {
      System.out.println(measure(Integer.parseInt(nodes)));
    }
  }
}
