package io.quorate.core.pubsub.broker;

import io.quorate.core.pubsub.broker.UnsettledMessage.State;
import java.util.ArrayList;
import java.util.List;
import java.util.Set;
import java.util.TreeSet;

/** Moves the partition of a {@link Cursor} from one member of its group to another. */
final class PartitionHandover {
  private PartitionHandover() {}

  /** Gives the partition to {@code to}, or to nobody; what the former owner has comes again. */
  static void assign(Cursor cursor, BrokerSubscription to, long generation, boolean formerFailed) {
    List<UnsettledMessage> back = new ArrayList<>();
    if (cursor.owner != null) {
      cursor.owner.starving.remove(cursor);
    }
    if (cursor.owner != null && !cursor.topic.turn.upgraded) {
      cursor.unsettled().values().stream()
          .filter(m -> m.state == State.IN_FLIGHT)
          .forEach(back::add);
      back.forEach(message -> cursor.move(message, State.READY, Timed.NEVER));
    }
    BrokerSubscription former = cursor.owner;
    cursor.owner = to;
    cursor.generation = generation;
    if (cursor.lateRetries.size() > 0) {
      cursor.lateRetries.ownedSinceMillis = cursor.topic.turn.nowMillis;
    }
    cursor.failures.ownerChanged(former);
    if (formerFailed) {
      cursor.failures.failAsLost(back);
    }
    cursor.topic.turn.markDirty(cursor);
  }

  /**
   * After a rebalance of an upgraded broker: takes back the deliveries of members that cannot
   * finish them, and holds back the keys that a former owner is still working on.
   *
   * @param leaverFailed whether a member that has left was lost
   */
  static void handOver(Cursor cursor, boolean leaverFailed) {
    List<UnsettledMessage> lost = new ArrayList<>();
    Set<String> busyKeys = new TreeSet<>();
    for (UnsettledMessage message : cursor.unsettled().values()) {
      if (cursor.isWithFormerOwner(message)) {
        BrokerSubscription holder = message.holder;
        boolean hasLeft = !cursor.group.members.contains(holder);
        if (hasLeft && leaverFailed) {
          lost.add(message);
        }
        if (hasLeft || holder.stalled || holder.readOnly) {
          cursor.move(message, State.READY, Timed.NEVER);
          cursor.topic.turn.markDirty(cursor);
        } else if (!message.key.isEmpty()) {
          busyKeys.add(message.key);
        }
      }
      if (busyKeys.contains(message.key)) {
        cursor.held.computeIfAbsent(message.key, key -> new TreeSet<>()).add(message.sequence);
        if (message.state != State.IN_FLIGHT) {
          cursor.move(message, State.HELD, Timed.NEVER);
        }
      }
    }
    cursor.failures.failAsLost(lost);
  }
}
