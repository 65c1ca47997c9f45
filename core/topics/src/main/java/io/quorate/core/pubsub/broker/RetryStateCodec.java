package io.quorate.core.pubsub.broker;

import io.quorate.core.codec.ByteReader;
import io.quorate.core.codec.ByteWriter;
import java.util.List;

/**
 * The part of a snapshot that only a broker with the rules of 0.5.0 has. It follows the order of
 * {@link BrokerStateCodec}.
 *
 * <pre>
 * for each cursor   bool isFailing | varint passed | varint ownedSinceMillis, of its late retries
 *   for each of its unsettled messages
 *                   varint exceptions | varint losses | varint retryDelayMillis + 1
 *                   | varint dueSinceMillis | varint waitedMillis
 * </pre>
 */
final class RetryStateCodec {
  private RetryStateCodec() {}

  static byte[] encode(Turn turn) {
    ByteWriter out = new ByteWriter();
    for (Cursor cursor : cursorsOf(turn)) {
      LateRetryQueue late = cursor.lateRetries;
      out.bool(late.isFailing).varint(late.passed).varint(late.ownedSinceMillis);
      for (UnsettledMessage each : cursor.unsettled().values()) {
        out.varint(each.exceptions).varint(each.losses).varint(each.retryDelayMillis + 1);
        out.varint(each.dueSinceMillis).varint(each.waitedMillis);
      }
    }
    return out.toByteArray();
  }

  static void restore(ByteReader in, Turn turn) {
    turn.hasRetryLevel = true;
    for (Cursor cursor : cursorsOf(turn)) {
      LateRetryQueue late = cursor.lateRetries;
      late.isFailing = in.bool();
      late.passed = Fields.number(in);
      late.ownedSinceMillis = in.varint();
      for (UnsettledMessage each : cursor.unsettled().values()) {
        each.exceptions = Fields.number(in);
        each.losses = Fields.number(in);
        each.retryDelayMillis = Fields.number(in) - 1;
        each.dueSinceMillis = in.varint();
        each.waitedMillis = in.varint();
        if (each.isInLateRetryQueue()) {
          late.add(each, each.dueSinceMillis);
        }
      }
    }
    in.expectEnd();
  }

  private static List<Cursor> cursorsOf(Turn turn) {
    return turn.topics.values().stream()
        .flatMap(topic -> topic.groups.values().stream())
        .flatMap(group -> group.cursors.stream())
        .toList();
  }
}
