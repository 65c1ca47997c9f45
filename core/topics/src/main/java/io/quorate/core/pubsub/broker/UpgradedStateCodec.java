package io.quorate.core.pubsub.broker;

import io.quorate.core.codec.ByteReader;
import io.quorate.core.codec.ByteWriter;
import java.util.List;
import java.util.Map;

/**
 * The part of a snapshot that only an upgraded broker has. It follows the order of {@link
 * BrokerStateCodec}.
 *
 * <pre>
 * for each subscription   bool shares | varint window
 * for each topic          (varint readUpTo | bool overdue) for each partition, then for each
 *                         unsettled message of each group:
 *                         bool backsOff | [text session | varint subscription] if it is in flight
 * for each cursor, if any has a backlog: {@link KeyBacklogTable}
 * </pre>
 */
final class UpgradedStateCodec {
  private UpgradedStateCodec() {}

  static byte[] encode(Turn turn, Map<String, BrokerSession> sessions) {
    ByteWriter out = new ByteWriter();
    subscriptionsOf(sessions).forEach(each -> out.bool(each.shares).varint(each.window));
    for (BrokerTopic topic : turn.topics.values()) {
      topic.partitions.forEach(each -> out.varint(each.readUpTo).bool(each.overdue));
      for (Cursor cursor : cursorsOf(topic)) {
        for (UnsettledMessage each : cursor.unsettled().values()) {
          out.bool(each.backsOff);
          if (each.state == UnsettledMessage.State.IN_FLIGHT) {
            out.text(each.holder.session.name).varint(each.holder.number);
          }
        }
      }
    }
    if (!backlogsOf(turn).stream().allMatch(KeyBacklogTable::isEmpty)) {
      backlogsOf(turn).forEach(each -> each.write(out));
    }
    return out.toByteArray();
  }

  static void restore(ByteReader in, Turn turn, Map<String, BrokerSession> sessions) {
    turn.upgraded = true;
    for (BrokerSubscription each : subscriptionsOf(sessions)) {
      each.shares = in.bool();
      each.window = Fields.number(in);
    }
    for (BrokerTopic topic : turn.topics.values()) {
      for (BrokerTopic.Partition each : topic.partitions) {
        each.readUpTo = in.varint();
        each.overdue = in.bool();
      }
      cursorsOf(topic).forEach(cursor -> restore(in, cursor, sessions));
    }
    if (in.remaining() > 0) {
      backlogsOf(turn).forEach(each -> each.restore(in));
    }
    in.expectEnd();
  }

  private static void restore(ByteReader in, Cursor cursor, Map<String, BrokerSession> sessions) {
    for (UnsettledMessage each : cursor.unsettled().values()) {
      if (in.bool()) {
        cursor.backOff(each);
      }
      if (each.state == UnsettledMessage.State.IN_FLIGHT) {
        BrokerSession session = sessions.get(Fields.name(in));
        each.holder = session == null ? null : session.subscriptions.get(in.varint());
        if (each.holder == null) {
          throw in.malformed("a delivery to an unknown subscription");
        }
      }
    }
  }

  private static List<BrokerSubscription> subscriptionsOf(Map<String, BrokerSession> sessions) {
    return sessions.values().stream()
        .flatMap(each -> each.subscriptions.values().stream())
        .toList();
  }

  private static List<KeyBacklogTable> backlogsOf(Turn turn) {
    return turn.topics.values().stream()
        .flatMap(topic -> cursorsOf(topic).stream())
        .map(cursor -> cursor.backlogs)
        .toList();
  }

  private static List<Cursor> cursorsOf(BrokerTopic topic) {
    return topic.groups.values().stream().flatMap(group -> group.cursors.stream()).toList();
  }
}
