package io.quorate.core.pubsub.broker;

import io.quorate.core.codec.ByteReader;
import io.quorate.core.codec.ByteWriter;
import java.util.List;

/**
 * The part of a snapshot that only a broker with the rules of 0.5.0 has. It follows the order of
 * {@link BrokerStateCodec}.
 *
 * <pre>
 * for each unsettled message   varint exceptions | varint losses | varint retryDelayMillis + 1
 * </pre>
 */
final class RetryStateCodec {
  private RetryStateCodec() {}

  static byte[] encode(Turn turn) {
    ByteWriter out = new ByteWriter();
    for (UnsettledMessage each : unsettledOf(turn)) {
      out.varint(each.exceptions).varint(each.losses).varint(each.retryDelayMillis + 1);
    }
    return out.toByteArray();
  }

  static void restore(ByteReader in, Turn turn) {
    turn.hasRetryLevel = true;
    for (UnsettledMessage each : unsettledOf(turn)) {
      each.exceptions = Fields.number(in);
      each.losses = Fields.number(in);
      each.retryDelayMillis = Fields.number(in) - 1;
    }
    in.expectEnd();
  }

  private static List<UnsettledMessage> unsettledOf(Turn turn) {
    return turn.topics.values().stream()
        .flatMap(topic -> topic.groups.values().stream())
        .flatMap(group -> group.cursors.stream())
        .flatMap(cursor -> cursor.unsettled().values().stream())
        .toList();
  }
}
