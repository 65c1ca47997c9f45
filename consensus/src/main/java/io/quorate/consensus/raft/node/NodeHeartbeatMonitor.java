package io.quorate.consensus.raft.node;

import io.quorate.consensus.raft.RaftOptions;
import io.quorate.consensus.raft.client.ClientService;
import io.quorate.consensus.raft.core.Input;
import io.quorate.core.Clock;
import io.quorate.core.Environment;
import io.quorate.core.EventLoop;
import io.quorate.core.NodeId;
import io.quorate.core.codec.ByteReader;
import io.quorate.core.codec.ByteWriter;
import io.quorate.core.transport.Endpoint;
import java.util.LinkedHashSet;
import java.util.List;
import java.util.Map;
import java.util.Set;
import java.util.TreeMap;
import java.util.function.Supplier;

/**
 * Exchanges heartbeats between nodes on behalf of all their resting groups, so that an idle group
 * needs no timers or messages of its own. Owned by the host's loop.
 *
 * <p>A resting follower monitors the node of its leader, and a resting leader monitors the nodes of
 * all resting members. When such a node is unreachable for an election time-out, or turns out to
 * have been restarted, the groups that monitor it wake up, and the rules of their cores apply as if
 * the silence had just begun.
 *
 * <p>If a group rests without a member, the leader's node keeps asking that member's node for a
 * heartbeat. The answer of a node that has returned wakes the group, so that the member catches up.
 */
public final class NodeHeartbeatMonitor {
  /** The group id of these messages; those of groups are not negative. */
  public static final long GROUP = -1;

  /**
   * The group id of heartbeat requests, which are answered with a heartbeat. Release 0.1 ignores
   * them.
   */
  static final long QUESTION = -2;

  private static final int BEATS_PER_TIMEOUT = 6;

  /**
   * The number of heartbeats after which a group checks for a missing member whose node answers,
   * since the member may have been started meanwhile.
   */
  private static final int BEATS_PER_LOOK = 200;

  /** A group that sends no messages of its own. */
  interface RestingGroup {
    /** Reports that a node that the group monitors has become unreachable, or was restarted. */
    void leaderUnreachable();

    /** The node of a missing member answers. */
    void endRest();
  }

  /** Another node that resting groups monitor. */
  private static final class Peer {
    final Set<RestingGroup> resting = new LinkedHashSet<>();

    /** The groups that rest without the member on this node. */
    final Set<RestingGroup> missing = new LinkedHashSet<>();

    /** The number of heartbeat requests since the last heartbeat. */
    int unanswered;

    int beatsUntilLook;
    long heardNanos;

    /** The id of the peer's current run; 0 if unknown. */
    long life;
  }

  private final Clock clock;
  private final EventLoop loop;
  private final Supplier<Endpoint> endpoint;
  private final SlowLinkMonitor slowLinks;
  private final long timeoutNanos;
  private final long life;
  private final Map<NodeId, Peer> peers = new TreeMap<>();
  private final Set<RestingGroup> all = new LinkedHashSet<>();
  private volatile int restingGroups;
  private boolean beating;
  private long lastBeatNanos;

  NodeHeartbeatMonitor(
      Environment environment,
      RaftOptions options,
      Supplier<Endpoint> endpoint,
      SlowLinkMonitor slowLinks) {
    this.clock = environment.clock();
    this.loop = environment.eventLoop(ClientService.LOOP);
    this.slowLinks = slowLinks;
    this.endpoint = endpoint;
    this.timeoutNanos = options.electionTimeout().toNanos();
    this.life = environment.random("raft-pulse").nextLong() >>> 1 | 1;
    environment.metrics().describe("raft_resting_groups", "Idle groups, which send no heartbeats.");
    environment.metrics().gauge("raft_resting_groups", () -> restingGroups);
  }

  /** A number that distinguishes this run of the node from its other runs. */
  long life() {
    return life;
  }

  /** Connects to {@code nodes} in advance, before any message has to wait for a connection. */
  void greet(Iterable<NodeId> nodes) {
    nodes.forEach(node -> send(node, GROUP));
  }

  /**
   * Records that {@code group} rests from now on, and monitors {@code nodes} for it.
   *
   * @param leaderLife the id of the run of the leader's node that started the rest; 0 if this node
   *     leads
   */
  void rests(RestingGroup group, Iterable<NodeId> nodes, long leaderLife) {
    all.add(group);
    restingGroups = all.size();
    for (NodeId node : nodes) {
      Peer peer = peers.computeIfAbsent(node, unknown -> new Peer());
      if (peer.resting.isEmpty()) {
        peer.heardNanos = now();
      }
      if (leaderLife != 0) {
        inLife(peer, leaderLife);
      }
      peer.resting.add(group);
    }
    if (!beating) {
      beating = true;
      lastBeatNanos = now();
      beat();
    }
  }

  /** {@code group} rests, led by this node, without the members on {@code nodes}. */
  void misses(RestingGroup group, Iterable<NodeId> nodes) {
    for (NodeId node : nodes) {
      Peer peer = peers.computeIfAbsent(node, unknown -> new Peer());
      if (peer.missing.isEmpty()) {
        peer.beatsUntilLook = BEATS_PER_LOOK;
      }
      peer.missing.add(group);
    }
  }

  /** Records that {@code group} has resumed its own timers and heartbeats. */
  void wakes(RestingGroup group) {
    if (all.remove(group)) {
      restingGroups = all.size();
      for (Peer peer : peers.values()) {
        peer.resting.remove(group);
        peer.missing.remove(group);
      }
    }
  }

  /** Returns whether {@code node} was heard within {@code boundNanos}. */
  boolean heardWithin(NodeId node, long boundNanos) {
    Peer peer = peers.get(node);
    return peer != null && now() - peer.heardNanos <= boundNanos;
  }

  /** The number of resting groups of this node. Any thread. */
  public int restingGroups() {
    return restingGroups;
  }

  void received(NodeId from, ByteReader in) {
    long itsLife = in.int64();
    in.expectEnd();
    Peer peer = peers.get(from);
    if (peer != null) {
      peer.heardNanos = now();
      inLife(peer, itsLife);
      boolean returned = peer.unanswered > 1;
      peer.unanswered = 0;
      if (returned || peer.beatsUntilLook <= 0) {
        peer.beatsUntilLook = BEATS_PER_LOOK;
        List.copyOf(peer.missing).forEach(RestingGroup::endRest);
      }
    }
  }

  /** Answers a heartbeat request from a leader whose group rests without a member on this node. */
  void asked(NodeId from) {
    send(from, GROUP);
  }

  private void inLife(Peer peer, long itsLife) {
    boolean restarted = peer.life != 0 && peer.life != itsLife;
    peer.life = itsLife;
    if (restarted) {
      wake(peer);
    }
  }

  private void beat() {
    long nowNanos = now();
    boolean slept = nowNanos - lastBeatNanos > timeoutNanos / 2;
    lastBeatNanos = nowNanos;
    boolean needed = false;
    for (Map.Entry<NodeId, Peer> each : peers.entrySet()) {
      Peer peer = each.getValue();
      if (!peer.missing.isEmpty()) {
        needed = true;
        peer.unanswered++;
        peer.beatsUntilLook--;
        send(each.getKey(), QUESTION);
      }
      if (peer.resting.isEmpty()) {
        continue;
      }
      if (slept) {
        // Messages that the peer sent during this node's pause may still be queued.
        peer.heardNanos = nowNanos;
      }
      long unreachableNanos = nowNanos - peer.heardNanos;
      boolean delayed =
          unreachableNanos > slowLinks.silenceNanos()
              && unreachableNanos / Input.Delayed.MAX_TIMEOUTS < timeoutNanos
              && slowLinks.delaysFrom(each.getKey());
      if (unreachableNanos > timeoutNanos && !delayed) {
        wake(peer);
      } else {
        needed = true;
        send(each.getKey(), GROUP);
      }
    }
    beating = needed;
    if (needed) {
      loop.schedule(timeoutNanos / BEATS_PER_TIMEOUT, this::beat);
    }
  }

  private void send(NodeId to, long kind) {
    endpoint.get().send(to, new ByteWriter(2 * Long.BYTES).int64(kind).int64(life).array());
  }

  private static void wake(Peer peer) {
    List.copyOf(peer.resting).forEach(RestingGroup::leaderUnreachable);
  }

  private long now() {
    return clock.monotonicNanos();
  }
}
