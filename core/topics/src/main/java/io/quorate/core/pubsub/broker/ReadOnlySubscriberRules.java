package io.quorate.core.pubsub.broker;

import io.quorate.core.codec.ByteReader;
import io.quorate.core.codec.ByteWriter;
import java.util.Collection;
import java.util.List;
import java.util.SortedSet;
import java.util.TreeSet;

/**
 * Keeps read-only subscriptions from affecting other subscribers and publishers.
 *
 * <p>A single reader holds back no message, and creates no dead letter. Readers may also share a
 * named group, because workers of 0f55ed9e needed only the right to read. They get partitions only
 * while the group has no other member, and their progress is provisional: any other member begins
 * where the readers began.
 *
 * <p>Readers count as the workers of a group, even after {@code createGroup} or a restore, until a
 * subscriber with more rights works there. From then on, readers free no room in a full partition,
 * create no dead letters and answer no requests, and neither the group's lag nor its position in
 * backups counts them. A group that only readers have ever joined holds back a full partition only
 * if the topic has no other kind of group.
 *
 * <pre>
 * in a snapshot, in the order of the state:
 * for each subscription   bool readOnly | int8 signsOfWork
 * for each group          bool ofReaders | bool hasConsumers, then for each cursor:
 *                         bool provisional? | [bool active | varint parked]
 * </pre>
 */
final class ReadOnlySubscriberRules {
  /** A subscriber with a single credit is a worker once it has joined and renewed twice. */
  static final int SIGNS_OF_A_WORKER = 3;

  /**
   * The second position of a cursor that readers have used.
   *
   * @param active whether the cursor is at the readers' position
   * @param parked the position of the other members if {@code active}, or else that of the readers
   */
  record Provisional(boolean active, long parked) {}

  private ReadOnlySubscriberRules() {}

  /** The members that may own partitions. */
  static SortedSet<BrokerSubscription> eligible(SortedSet<BrokerSubscription> members) {
    if (members.stream().noneMatch(member -> member.readOnly)) {
      return members;
    }
    SortedSet<BrokerSubscription> consumers = new TreeSet<>(members);
    consumers.removeIf(member -> member.readOnly);
    return consumers.isEmpty() ? members : consumers;
  }

  /**
   * Moves {@code cursor} to the position that counts for its owner. The readers keep their position
   * until another member settles a message, since {@code createGroup} joins for a moment too.
   */
  static void followOwner(Cursor cursor) {
    boolean consumes = cursor.owner != null && !cursor.owner.readOnly;
    Provisional before = cursor.provisional;
    if (before == null) {
      if (cursor.owner != null && !consumes && cursor.group.isNamed()) {
        cursor.provisional = new Provisional(true, cursor.floor());
      }
    } else if (before.active == consumes) {
      cursor.provisional = new Provisional(!consumes, cursor.floor());
      cursor.seek(before.parked);
    }
  }

  /** The reader that has created a group does not decide which messages its workers skip. */
  static void beginWorkersAt(Cursor cursor, long sequence) {
    if (cursor.provisional != null && sequence < cursor.provisional.parked) {
      cursor.provisional = new Provisional(cursor.provisional.active, sequence);
    }
  }

  /** Returns whether the owner of {@code cursor} only watches messages that others handle. */
  static boolean onlyWatches(Cursor cursor) {
    return isSingleReader(cursor.group) || isBorrowed(cursor);
  }

  /** Returns whether {@code cursor} is at the position of readers, in a group with consumers. */
  static boolean isBorrowed(Cursor cursor) {
    return cursor.provisional != null && cursor.provisional.active && cursor.group.hasConsumers;
  }

  /** The first sequence that the workers of the group of {@code cursor} still need. */
  static long workersFloor(Cursor cursor) {
    return isBorrowed(cursor) ? cursor.provisional.parked : cursor.floor();
  }

  private static boolean isSingleReader(BrokerConsumerGroup group) {
    return !group.isNamed() && !group.members.isEmpty() && group.members.first().readOnly;
  }

  /** Returns whether a full partition refuses new messages until {@code group} has caught up. */
  static boolean holdsMessages(BrokerConsumerGroup group) {
    if (!group.topic.turn.hasHadReaders) {
      return true;
    }
    // A group of readers counts only on a topic whose workers are all readers.
    return !isSingleReader(group)
        && (!group.ofReaders
            || group.topic.groups.values().stream()
                .noneMatch(other -> other.isNamed() && !other.ofReaders));
  }

  /** Returns whether the owner may answer requests, of which only the first answer counts. */
  static boolean mayReply(Cursor cursor) {
    return !onlyWatches(cursor)
        || cursor.topic.groups.values().stream()
            .allMatch(other -> other.members.isEmpty() || isSingleReader(other));
  }

  static byte[] encode(Turn turn, Collection<BrokerSession> sessions) {
    ByteWriter out = new ByteWriter();
    for (BrokerSession session : sessions) {
      session
          .subscriptions
          .values()
          .forEach(each -> out.bool(each.readOnly).int8(each.signsOfWork));
    }
    for (BrokerConsumerGroup group : groupsOf(turn)) {
      out.bool(group.ofReaders).bool(group.hasConsumers);
      for (Cursor cursor : group.cursors) {
        out.bool(cursor.provisional != null);
        if (cursor.provisional != null) {
          out.bool(cursor.provisional.active).varint(cursor.provisional.parked);
        }
      }
    }
    return out.toByteArray();
  }

  static void restore(ByteReader in, Turn turn, Collection<BrokerSession> sessions) {
    turn.hasHadReaders = true;
    for (BrokerSession session : sessions) {
      for (BrokerSubscription each : session.subscriptions.values()) {
        each.readOnly = in.bool();
        each.signsOfWork = in.uint8();
      }
    }
    for (BrokerConsumerGroup group : groupsOf(turn)) {
      group.ofReaders = in.bool();
      group.hasConsumers = in.bool();
      for (Cursor cursor : group.cursors) {
        cursor.provisional = in.bool() ? new Provisional(in.bool(), in.varint()) : null;
      }
    }
    in.expectEnd();
  }

  private static List<BrokerConsumerGroup> groupsOf(Turn turn) {
    return turn.topics.values().stream().flatMap(topic -> topic.groups.values().stream()).toList();
  }
}
