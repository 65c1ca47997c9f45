package io.quorate.replication.quorum.node;

import io.quorate.core.NodeId;
import io.quorate.core.lifecycle.Scope;
import io.quorate.replication.clock.TagClock;
import io.quorate.replication.quorum.core.PlacementTopology;
import io.quorate.replication.quorum.core.QuorumMessage;
import java.util.ArrayList;
import java.util.List;
import java.util.Set;
import java.util.TreeSet;
import java.util.function.BiConsumer;
import java.util.function.LongSupplier;
import java.util.function.Supplier;

/**
 * Compares this node's clock with those of a few replicas, so that a wrong clock decides neither
 * when keys expire nor which write is newer. Asks with ordinary reads, since their answers contain
 * the time of the replica. Owned by the event loop.
 */
final class ClockComparison {
  private static final long ROUND_NANOS = 5_000_000_000L;

  /** Limit for the number of replicas to compare with. */
  private static final int MAX_PEERS = 5;

  private final TagClock clock;
  private final Scope scope;
  private final Supplier<PlacementTopology> topology;
  private final BiConsumer<NodeId, QuorumMessage.Request> send;
  private final LongSupplier operations;

  /** The replicas that have not answered in this round. */
  private final Set<NodeId> unreachable = new TreeSet<>();

  private List<NodeId> peers = List.of();

  /** The operation number of this round's reads; 0 before the first round. */
  private long operation;

  private long askedNanos;

  /** Starts the rounds, each with an unused operation number from {@code operations}. */
  ClockComparison(
      TagClock clock,
      Scope scope,
      Supplier<PlacementTopology> topology,
      BiConsumer<NodeId, QuorumMessage.Request> send,
      LongSupplier operations) {
    this.clock = clock;
    this.scope = scope;
    this.topology = topology;
    this.send = send;
    this.operations = operations;
    scope.execute(this::round);
    scope.every(ROUND_NANOS, this::round);
  }

  private void round() {
    if (scope.isClosed()) {
      return;
    }
    List<NodeId> next = following(topology.get().nodes(), clock.self());
    peers.stream().filter(peer -> !next.contains(peer)).forEach(unreachable::add);
    unreachable.forEach(clock::notHeard);
    unreachable.clear();
    unreachable.addAll(next);
    peers = next;
    operation = operations.getAsLong();
    askedNanos = clock.monotonicNanos();
    QuorumMessage.Read read = QuorumMessage.Read.probe(operation, topology.get().epoch());
    peers.forEach(peer -> send.accept(peer, read));
  }

  /**
   * The nodes that follow {@code self} in order, so that each node is compared with some others.
   */
  private static List<NodeId> following(List<NodeId> nodes, NodeId self) {
    List<NodeId> others = new ArrayList<>(new TreeSet<>(nodes).tailSet(self));
    others.addAll(new TreeSet<>(nodes).headSet(self));
    others.remove(self);
    return List.copyOf(others.subList(0, Math.min(MAX_PEERS, others.size())));
  }

  /** Returns whether {@code reply} answers a read of the present round. */
  boolean awaits(QuorumMessage.Reply reply) {
    return reply.operation() == operation;
  }

  void answered(NodeId from, QuorumMessage.Reply reply) {
    if (reply instanceof QuorumMessage.Held held && unreachable.remove(from)) {
      clock.heard(from, held.wallMillis(), clock.monotonicNanos() - askedNanos);
    }
  }
}
