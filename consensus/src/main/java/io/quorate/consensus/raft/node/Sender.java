package io.quorate.consensus.raft.node;

import io.quorate.consensus.raft.core.Effect;
import io.quorate.consensus.raft.core.Electorate;
import io.quorate.consensus.raft.core.Message;
import io.quorate.core.NodeId;
import java.util.ArrayDeque;
import java.util.Deque;

/**
 * Sends the messages of one group, and holds back those that rest on what is not durable yet.
 * Belongs to the group's loop.
 */
public final class Sender {
  private record Held(long barrier, NodeId to, Message message) {}

  private final RaftNodeResources node;
  private final long groupId;
  private final PeerContactTracker contacts;
  private final Deque<Held> held = new ArrayDeque<>();
  private long birth;

  Sender(RaftNodeResources node, long groupId, PeerContactTracker contacts) {
    this.node = node;
    this.groupId = groupId;
    this.contacts = contacts;
  }

  /** Sets the directory id that all messages contain. */
  void begin(long newBirth) {
    birth = newBirth;
  }

  /** Keeps a connection to each of {@code members} possible, however many clients connect. */
  void reserveConnections(Electorate members) {
    members.members().forEach(node.environment().transport()::reserveConnection);
  }

  /** Sends {@code effect}'s message once all up to its barrier is durable. */
  void send(Effect.Send effect, long durablePersist) {
    if (effect.barrier() <= durablePersist) {
      transmit(effect.to(), effect.message());
    } else {
      held.addLast(new Held(effect.barrier(), effect.to(), effect.message()));
    }
  }

  /** All up to {@code persist} is durable. */
  void release(long persist) {
    while (!held.isEmpty() && held.peekFirst().barrier <= persist) {
      Held next = held.pollFirst();
      transmit(next.to, next.message);
    }
  }

  /** Forgets what is held back. */
  void close() {
    held.clear();
  }

  public void transmit(NodeId to, Message message) {
    contacts.sent(to, node.endpoint().send(to, node.encoder().encode(groupId, birth, message)));
  }
}
