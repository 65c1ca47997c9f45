package io.quorate.consensus.store;

import io.quorate.consensus.raft.Raft;
import io.quorate.consensus.raft.RaftStatus;
import io.quorate.core.Environment;
import io.quorate.core.NodeId;
import io.quorate.core.codec.Codec;
import io.quorate.core.sim.SimCluster;
import io.quorate.core.sim.SimNode;
import io.quorate.core.sim.Simulation;
import java.time.Duration;
import java.util.List;
import java.util.concurrent.CompletableFuture;
import java.util.function.Supplier;

/** A simulated store with the members 0 to 2, and the remote client 3. */
final class ContendedStore extends SimCluster<ConsistentStore<String, Long>> {
  static final int CLIENT = 3;
  static final Duration LIMIT = Duration.ofSeconds(60);

  private static final List<NodeId> ALL = ids("a", "b", "c", "web");
  private static final List<NodeId> MEMBERS = ALL.subList(0, CLIENT);

  ContendedStore(long seed) {
    super(Simulation.seeded(seed), LIMIT);
    startAll(ALL, ContendedStore::open);
    nodes.forEach(node -> await(node.service().put("ready", 1L)));
  }

  private static ConsistentStore<String, Long> open(Environment environment) {
    connect(environment, ALL);
    return MEMBERS.contains(environment.self())
        ? ConsistentStore.open(Raft.open(environment), "shared", MEMBERS, Codec.STRING, Codec.LONG)
        : ConsistentStore.remote(environment, "shared", MEMBERS, Codec.STRING, Codec.LONG);
  }

  SimNode<ConsistentStore<String, Long>> node(int number) {
    return nodes.get(number);
  }

  ConsistentStore<String, Long> on(int number) {
    return service(number);
  }

  int leader() {
    return ALL.indexOf(status().leader().orElseThrow());
  }

  int follower() {
    return (leader() + 1) % CLIENT;
  }

  private RaftStatus status() {
    return nodes.stream()
        .filter(SimNode::isRunning)
        .findFirst()
        .orElseThrow()
        .service()
        .node()
        .status();
  }

  /** The number of entries in the log, once all commands have ended. */
  long entries() {
    simulation.run(Duration.ofSeconds(1));
    return status().appliedIndex();
  }

  /** The bytes that the members send to the client until {@code calls} have ended. */
  long bytesToClient(Runnable calls) {
    simulation.network().zone("client", ALL.get(CLIENT));
    MEMBERS.forEach(member -> simulation.network().zone("members", member));
    long before = simulation.network().sentBytes("members", "client");
    calls.run();
    return simulation.network().sentBytes("members", "client") - before;
  }

  /** Runs {@code call} so many times, one after the other. */
  static CompletableFuture<?> repeat(int times, Supplier<CompletableFuture<?>> call) {
    return times == 1 ? call.get() : call.get().thenCompose(done -> repeat(times - 1, call));
  }
}
