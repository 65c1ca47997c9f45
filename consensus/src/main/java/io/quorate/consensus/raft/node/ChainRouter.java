package io.quorate.consensus.raft.node;

import io.quorate.consensus.raft.core.Electorate;
import io.quorate.consensus.raft.core.Message;
import io.quorate.consensus.raft.core.RaftEntry;
import io.quorate.core.NodeId;
import io.quorate.core.codec.ByteReader;
import io.quorate.core.codec.ByteWriter;
import java.util.List;
import java.util.Map;
import java.util.Optional;
import java.util.TreeMap;

/**
 * Carries the log of a large group along the chains of a {@link ChainPlan}, so that the leader
 * sends one copy for each chain. A chain is only a route: the cores see the leader's own messages,
 * and answer it directly. Owned by the group's loop.
 *
 * <p>A message has {@link #GROUP}, the id of its group, and a byte for its kind. A question has
 * nothing more, an offer has the sender's zone as text, and an {@link ChainEnvelope} is followed by
 * the leader's message.
 */
final class ChainRouter {
  /** The group id of these messages; those of groups are not negative. */
  static final long GROUP = -3;

  private static final int QUESTION = 1;
  private static final int OFFER = 2;
  private static final int ENVELOPE = 3;
  private static final int MIN_MEMBERS = 6;

  /** A message that may get further recipients in the present step. */
  private record Parcel(List<NodeId> chain, Message message, int recipients) {}

  private final GroupState<?, ?> state;
  private final RaftNodeResources node;

  /** By the head of their chain. Empty between two steps. */
  private final Map<NodeId, Parcel> parcels = new TreeMap<>();

  /** Null unless this node leads a large group whose members are not changing. */
  private ChainPlan plan;

  ChainRouter(GroupState<?, ?> state) {
    this.state = state;
    this.node = state.node();
  }

  /** Ends all chains, because the role of this node or the members have changed. */
  void reset() {
    flush();
    Electorate members = state.log().configuration();
    // A broken chain must be noticed before the nodes behind the break miss their leader.
    long silenceNanos = node.options().electionTimeout().toNanos() / 3 * 2;
    plan =
        state.leads() && !members.isJoint() && members.members().size() >= MIN_MEMBERS
            ? new ChainPlan(state.self(), members, silenceNanos, state.nowNanos())
            : null;
  }

  /** Ends and forms chains. Call this at each tick. */
  void review(long nowNanos) {
    if (plan != null) {
      plan.review(nowNanos)
          .forEach(peer -> node.endpoint().send(peer, head(QUESTION).toByteArray()));
    }
  }

  void answered(NodeId peer, long nowNanos) {
    if (plan != null) {
      plan.answered(peer, nowNanos);
    }
  }

  /** Keeps {@code message} until {@link #flush}; returns false if the caller must send it. */
  boolean take(NodeId to, Message message) {
    // Heartbeats take the same route, since one that overtakes entries looks like a gap in the log.
    if (plan == null || !(message instanceof Message.Append || message instanceof Message.Rest)) {
      return false;
    }
    if (message instanceof Message.Append append && !append.entries().isEmpty()) {
      long lastIndex = append.prevIndex() + append.entries().size();
      plan.sent(to, RaftEntry.bytes(append.entries()), lastIndex == state.log().lastIndex());
    }
    List<NodeId> chain = plan.chainOf(to);
    if (chain.isEmpty()) {
      return false;
    }
    int recipients = 1 << chain.indexOf(to);
    Parcel before = parcels.get(chain.get(0));
    if (before != null && before.message.equals(message)) {
      recipients |= before.recipients;
    } else if (before != null) {
      send(before);
    }
    parcels.put(chain.get(0), new Parcel(chain, message, recipients));
    return true;
  }

  /** Sends the messages of the present step. */
  void flush() {
    if (!parcels.isEmpty()) {
      parcels.values().forEach(this::send);
      parcels.clear();
    }
  }

  private void send(Parcel parcel) {
    long birth = state.core().member().birth();
    byte[] message = node.encoder().encode(state.group().id(), birth, parcel.message);
    forward(
        new ChainEnvelope(state.self(), parcel.recipients << 1, parcel.chain),
        new ByteReader(message, Long.BYTES, message.length - Long.BYTES));
  }

  /** Passes the rest of {@code message} to the next node of its chain, without consuming it. */
  private void forward(ChainEnvelope envelope, ByteReader message) {
    ByteWriter head = head(ENVELOPE);
    envelope.next().write(head);
    int bytes = head.size() + message.remaining();
    // A larger message counts as lost. That ends the chain, and the leader then sends it directly.
    if (bytes <= node.endpoint().maxPayloadBytes()) {
      ByteWriter out = new ByteWriter(bytes).bytes(head.array(), 0, head.size());
      out.bytes(message.array(), message.position(), message.remaining());
      node.endpoint().send(envelope.further().get(0), out.array());
    }
  }

  /**
   * Handles a message. Returns the leader if the rest of {@code in} is its message to this node.
   */
  Optional<NodeId> received(NodeId from, ByteReader in) {
    if (!state.isRunning() || !isMember(from)) {
      return Optional.empty();
    }
    int kind = in.uint8();
    switch (kind) {
      case QUESTION -> {
        String zone = node.environment().zone().orElse("");
        node.endpoint().send(from, head(OFFER).text(zone).toByteArray());
      }
      case OFFER -> {
        if (plan != null) {
          plan.offered(from, in.text());
        }
      }
      case ENVELOPE -> {
        ChainEnvelope envelope = ChainEnvelope.read(in);
        if (envelope.goesFurther() && isMember(envelope.further().get(0))) {
          forward(envelope, in);
        }
        return envelope.isForReceiver() ? Optional.of(envelope.leader()) : Optional.empty();
      }
      default -> throw in.malformed("a message for a chain of kind " + kind);
    }
    return Optional.empty();
  }

  private boolean isMember(NodeId other) {
    Electorate members = state.log().configuration();
    return members.votes(other) || members.learners().contains(other);
  }

  private ByteWriter head(int kind) {
    return new ByteWriter(128).int64(GROUP).int64(state.group().id()).int8(kind);
  }
}
