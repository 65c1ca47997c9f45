package io.quorate.consensus.raft.node;

import io.quorate.consensus.raft.core.Electorate;
import io.quorate.core.NodeId;
import java.util.ArrayList;
import java.util.List;
import java.util.Map;
import java.util.TreeMap;

/**
 * Arranges the peers of a busy leader in chains, for one term and one configuration. A chain stays
 * within a zone, and the failure of any one chain leaves a majority of the voters. A chain ends
 * when one of its nodes is unreachable or falls behind, or when the load ends. Not thread-safe.
 *
 * <p>The leader serves lagging nodes directly.
 */
final class ChainPlan {
  static final int MAX_NODES = 4;
  static final long PERIOD_NANOS = 500_000_000;

  /** Chains add latency, so they form only above these bytes for all peers in a period. */
  static final long BUSY_BYTES = 256 << 10;

  /** The time before a peer that has ended a chain joins another; doubles with each such end. */
  private static final long FIRST_BAN_NANOS = 4_000_000_000L;

  private static final long MAX_BAN_NANOS = 64 * FIRST_BAN_NANOS;

  private static final class Peer {
    /** Null unless the peer has offered to forward messages in this period. */
    String zone;

    /** Empty while the leader sends to the peer directly. */
    List<NodeId> chain = List.of();

    /** True if the peer was sent the end of the log in this period. */
    boolean inStep;

    long answeredNanos;
    long bannedNanos;
    long banNanos;
  }

  private final Electorate members;
  private final long silenceNanos;
  private final Map<NodeId, Peer> peers = new TreeMap<>();
  private long periodNanos;
  private long reviewedNanos;
  private long sentBytes;

  ChainPlan(NodeId leader, Electorate members, long silenceNanos, long nowNanos) {
    this.members = members;
    this.silenceNanos = silenceNanos;
    this.periodNanos = nowNanos;
    this.reviewedNanos = nowNanos;
    for (NodeId node : members.membersBesides(leader)) {
      Peer peer = new Peer();
      peer.answeredNanos = nowNanos - silenceNanos;
      peer.bannedNanos = nowNanos;
      peers.put(node, peer);
    }
  }

  /** The chain of {@code node}, from its head; empty if it has none. */
  List<NodeId> chainOf(NodeId node) {
    return peer(node).chain;
  }

  void sent(NodeId node, long bytes, boolean endsLog) {
    sentBytes += bytes;
    peer(node).inStep |= endsLog;
  }

  void answered(NodeId node, long nowNanos) {
    peer(node).answeredNanos = nowNanos;
  }

  void offered(NodeId node, String zone) {
    peer(node).zone = zone;
  }

  /** Events of nodes that are not members have no effect. */
  private Peer peer(NodeId node) {
    Peer peer = peers.get(node);
    return peer == null ? new Peer() : peer;
  }

  /** Ends and forms chains. Returns the peers to ask for an offer. */
  List<NodeId> review(long nowNanos) {
    boolean hasPaused = nowNanos - reviewedNanos >= silenceNanos;
    boolean endsPeriod = nowNanos - periodNanos >= PERIOD_NANOS;
    reviewedNanos = nowNanos;
    for (Peer peer : peers.values()) {
      if (hasPaused || (endsPeriod && sentBytes < BUSY_BYTES / 2)) {
        peer.chain = List.of();
      } else if (!peer.chain.isEmpty() && hasFailed(peer, endsPeriod, nowNanos)) {
        end(peer.chain, endsPeriod, nowNanos);
      }
    }
    if (!endsPeriod) {
      return List.of();
    }
    List<NodeId> asked = List.of();
    if (sentBytes >= BUSY_BYTES) {
      Map<String, List<NodeId>> zones = new TreeMap<>();
      free(nowNanos).stream()
          .filter(node -> peer(node).zone != null)
          .forEach(
              node -> zones.computeIfAbsent(peer(node).zone, z -> new ArrayList<>()).add(node));
      zones.values().forEach(nodes -> form(nodes, nowNanos));
      asked = free(nowNanos);
    }
    for (Peer peer : peers.values()) {
      peer.inStep = false;
      peer.zone = null;
    }
    periodNanos = nowNanos;
    sentBytes = 0;
    return asked;
  }

  private boolean hasFailed(Peer peer, boolean endsPeriod, long nowNanos) {
    return nowNanos - peer.answeredNanos >= silenceNanos || (endsPeriod && !peer.inStep);
  }

  private void end(List<NodeId> chain, boolean endsPeriod, long nowNanos) {
    for (NodeId node : chain) {
      Peer peer = peer(node);
      peer.chain = List.of();
      if (hasFailed(peer, endsPeriod, nowNanos)) {
        peer.banNanos = Math.min(MAX_BAN_NANOS, Math.max(FIRST_BAN_NANOS, 2 * peer.banNanos));
        peer.bannedNanos = nowNanos;
      }
    }
  }

  private List<NodeId> free(long nowNanos) {
    return peers.keySet().stream()
        .filter(node -> peer(node).chain.isEmpty() && !hasFailed(peer(node), true, nowNanos))
        .filter(node -> nowNanos - peer(node).bannedNanos >= peer(node).banNanos)
        .toList();
  }

  /** Distributes the nodes of one zone over as few chains as possible, the voters first. */
  private void form(List<NodeId> nodes, long nowNanos) {
    List<NodeId> ordered = new ArrayList<>(nodes.stream().filter(members::votes).toList());
    int maxVoters = Math.max(1, spareVoters(nowNanos));
    int heads = (ordered.size() + maxVoters - 1) / maxVoters;
    int count = Math.max(heads, (nodes.size() + MAX_NODES - 1) / MAX_NODES);
    nodes.stream().filter(node -> !members.votes(node)).forEach(ordered::add);
    for (int head = 0; head < count && head + count < ordered.size(); head++) {
      List<NodeId> chain = new ArrayList<>();
      for (int i = head; i < ordered.size(); i += count) {
        chain.add(ordered.get(i));
      }
      chain.forEach(node -> peer(node).chain = chain);
    }
  }

  /** The voters that may fail together and leave a majority; the leader is one of the others. */
  private int spareVoters(long nowNanos) {
    long working =
        peers.keySet().stream()
            .filter(node -> members.votes(node) && !hasFailed(peer(node), true, nowNanos))
            .count();
    return (int) working - members.voters().size() / 2;
  }
}
