package io.quorate.core.pubsub.broker;

import io.quorate.core.codec.ByteReader;
import io.quorate.core.codec.ByteWriter;
import io.quorate.core.pubsub.broker.protocol.BrokerCommand;
import io.quorate.core.pubsub.broker.protocol.Outcome;
import java.util.ArrayList;
import java.util.Collection;
import java.util.List;
import java.util.Map;

/**
 * Credits that a subscription may use only for small messages.
 *
 * <p>A message is large if its size, times the number of outstanding deliveries, exceeds the
 * allowed bytes. The extra credits then pause until that message is settled. The n-th oldest
 * delivery of a small message therefore has at most an n-th of the bytes, and with 256 credits all
 * of them have less than five times the bytes. Large messages are limited by the subscription's own
 * credits.
 *
 * <p>While any subscription has extra credits, a snapshot begins as follows. Releases up to
 * 0f55ed9e refuse that version.
 *
 * <pre>
 * int8 4 | varint count | (text session | varint subscription | varint bytes | varint largeTag)*
 * </pre>
 */
final class ExtraCredits {
  private static final int VERSION = 4;
  private static final int TOTAL_CREDITS = 8_192;

  private final int bytes;

  /** The tag of the last large delivery; 0 if there was none. */
  private long largeTag;

  /** An entry of a snapshot. */
  record Saved(String session, long subscription, ExtraCredits extra) {}

  private ExtraCredits(int bytes, long largeTag) {
    this.bytes = bytes;
    this.largeTag = largeTag;
  }

  static Outcome grant(BrokerSession session, BrokerCommand.ReadAhead command) {
    BrokerSubscription subscription = session.subscriptions.get(command.subscription());
    if (subscription != null && subscription.extra == null) {
      subscription.extra = new ExtraCredits(command.bytes(), 0);
      subscription.credits += Math.max(0, TOTAL_CREDITS - subscription.wish.credits());
      subscription.wakeStarving();
    }
    return Outcome.DONE;
  }

  boolean isPaused(BrokerSubscription owner) {
    return largeTag != 0
        && owner.outstandingCount() >= owner.wish.credits()
        && owner.isOutstanding(largeTag);
  }

  void handedOut(BrokerSubscription owner, long tag, long messageBytes) {
    if (messageBytes * Math.max(owner.wish.credits(), owner.outstandingCount()) > bytes) {
      largeTag = tag;
    }
  }

  static void write(ByteWriter out, Collection<BrokerSession> sessions) {
    List<BrokerSubscription> all =
        sessions.stream()
            .flatMap(session -> session.subscriptions.values().stream())
            .filter(each -> each.extra != null)
            .toList();
    if (!all.isEmpty()) {
      out.int8(VERSION).varint(all.size());
      for (BrokerSubscription each : all) {
        out.text(each.session.name).varint(each.number);
        out.varint(each.extra.bytes).varint(each.extra.largeTag);
      }
    }
  }

  /** Reads nothing if the snapshot has another version. */
  static List<Saved> read(ByteReader in) {
    List<Saved> all = new ArrayList<>();
    if (in.remaining() > 0 && in.array()[in.position()] == VERSION) {
      in.skip(1);
      for (int left = in.count(4, "subscriptions"); left > 0; left--) {
        all.add(
            new Saved(
                Fields.name(in), in.varint(), new ExtraCredits(Fields.number(in), in.varint())));
      }
    }
    return all;
  }

  static void restore(List<Saved> all, Map<String, BrokerSession> sessions, ByteReader source) {
    for (Saved each : all) {
      BrokerSession session = sessions.get(each.session);
      if (session == null || !session.subscriptions.containsKey(each.subscription)) {
        throw source.malformed("extra credits of an unknown subscription");
      }
      session.subscriptions.get(each.subscription).extra = each.extra;
    }
  }
}
