package io.quorate.consensus.raft.node;

import io.quorate.consensus.raft.RaftOptions;
import io.quorate.core.Environment;
import io.quorate.core.NodeId;
import io.quorate.core.codec.ByteWriter;
import io.quorate.core.transport.Endpoint;
import java.util.Map;
import java.util.TreeMap;
import java.util.function.Supplier;

/**
 * Distinguishes a dead peer from one whose heartbeats wait behind a long message. The receiver of
 * the message sees its bytes arrive, and notifies the sender, which gets no answers meanwhile.
 * Owned by the host's loop.
 *
 * <p>A notice consists of {@link #NOTICE}.
 */
final class SlowLinkMonitor {
  /** The group id of notices; those of groups are not negative. */
  static final long NOTICE = -4;

  private static final int NOTICES_PER_TIMEOUT = 6;

  private final Environment environment;
  private final Supplier<Endpoint> endpoint;
  private final long timeoutNanos;

  /** The time of the last notice to each peer, and from each peer. */
  private final Map<NodeId, Long> sentNanos = new TreeMap<>();

  private final Map<NodeId, Long> receivedNanos = new TreeMap<>();

  SlowLinkMonitor(Environment environment, RaftOptions options, Supplier<Endpoint> endpoint) {
    this.environment = environment;
    this.endpoint = endpoint;
    this.timeoutNanos = options.electionTimeout().toNanos();
  }

  /** The silence after which callers should ask {@link #delaysFrom} at each heartbeat. */
  long silenceNanos() {
    return timeoutNanos / 3;
  }

  /** Returns whether the messages of a quiet peer are delayed, and if so notifies the peer. */
  boolean delaysFrom(NodeId peer) {
    if (!isWithin(sentNanos, peer, timeoutNanos / NOTICES_PER_TIMEOUT)
        && environment.transport().isReceivingSlowly(peer)) {
      note(sentNanos, peer);
      endpoint.get().send(peer, new ByteWriter(Long.BYTES).int64(NOTICE).array());
    }
    // The next long message, or the heartbeats, may take a moment to show.
    return isWithin(sentNanos, peer, timeoutNanos / 2);
  }

  /** Returns whether {@code peer} has just reported that the messages of this node are delayed. */
  boolean delaysTo(NodeId peer) {
    return isWithin(receivedNanos, peer, timeoutNanos);
  }

  void received(NodeId from) {
    note(receivedNanos, from);
  }

  private void note(Map<NodeId, Long> times, NodeId peer) {
    long nowNanos = environment.clock().monotonicNanos();
    times.values().removeIf(nanos -> nowNanos - nanos >= timeoutNanos);
    times.put(peer, nowNanos);
  }

  private boolean isWithin(Map<NodeId, Long> times, NodeId peer, long boundNanos) {
    Long nanos = times.get(peer);
    return nanos != null && environment.clock().monotonicNanos() - nanos < boundNanos;
  }
}
