package io.quorate.consensus.raft;

import io.quorate.core.Environment;
import io.quorate.core.NodeId;
import io.quorate.core.codec.Codec;
import io.quorate.core.sim.SimCluster;
import io.quorate.core.sim.SimNode;
import io.quorate.core.sim.Simulation;
import java.time.Duration;
import java.util.List;
import java.util.Optional;

/** Simulated nodes that replicate a counter. */
final class CounterCluster extends SimCluster<CounterCluster.Service> {
  static final Duration LIMIT = Duration.ofSeconds(30);

  final List<NodeId> ids;

  /** Raft and the counter on one node. */
  record Service(Raft raft, RaftNode<Long, Long, Counter> counter) implements AutoCloseable {
    @Override
    public void close() {
      counter.close();
      raft.close();
    }
  }

  CounterCluster(Simulation simulation, int size, RaftOptions options) {
    super(simulation, LIMIT);
    this.ids = numbered(0, size);
    ids.forEach(id -> add(id, ids, options));
  }

  void add(NodeId id, List<NodeId> voters, RaftOptions options) {
    start(id, environment -> open(environment, voters, options));
  }

  private Service open(Environment environment, List<NodeId> voters, RaftOptions options) {
    connect(environment, numbered(0, 8));
    Raft raft = Raft.open(environment, options);
    return new Service(
        raft,
        raft.group("counter").members(voters).open(new Counter(), Codec.LONG, Codec.LONG));
  }

  RaftNode<Long, Long, Counter> counter(int i) {
    return service(i).counter();
  }

  Optional<SimNode<Service>> leader() {
    return nodes.stream()
        .filter(SimNode::isRunning)
        .filter(node -> node.service().counter().status().role() == Role.LEADER)
        .max(java.util.Comparator.comparing(node -> node.service().counter().status().term()));
  }

  SimNode<Service> awaitLeader() {
    simulation.runUntil(() -> leader().isPresent(), LIMIT);
    return leader().orElseThrow();
  }

  long add(int node, long amount) {
    return await(counter(node).submit(amount));
  }

  long read(int node, Read mode) {
    return await(counter(node).read(Counter::value, mode));
  }
}
