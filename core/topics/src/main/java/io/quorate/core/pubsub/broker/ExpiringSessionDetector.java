package io.quorate.core.pubsub.broker;

import io.quorate.core.pubsub.Redelivery;
import io.quorate.core.pubsub.broker.protocol.BrokerCommand;
import io.quorate.core.pubsub.broker.protocol.BrokerCommand.Settlement;
import io.quorate.core.pubsub.broker.protocol.BrokerCommand.Verdict;
import io.quorate.core.pubsub.broker.protocol.Farewell;
import java.util.ArrayList;
import java.util.List;
import java.util.SortedMap;
import java.util.TreeMap;

/**
 * Finds sessions that are about to be lost, and creates the {@link Farewell} that spares their
 * waiting deliveries.
 */
final class ExpiringSessionDetector {
  private static final Farewell NONE = new Farewell(0, List.of());

  /** The look-ahead, as a fraction of a lease or of the time to acknowledge. */
  private static final int PARTS = 4;

  private ExpiringSessionDetector() {}

  /**
   * For the sessions that will be lost by {@code nowMillis}, or up to {@code aheadMillis} later.
   */
  static Farewell farewell(Turn turn, long nowMillis, long aheadMillis) {
    SortedMap<String, BrokerSession> lost = new TreeMap<>();
    long firstMillis = Long.MAX_VALUE;
    for (Timed due : turn.agenda.dueBy(nowMillis + aheadMillis)) {
      for (BrokerSession session : lostWith(due, nowMillis, aheadMillis)) {
        lost.put(session.name, session);
        firstMillis = Math.min(firstMillis, due.dueMillis());
      }
    }
    if (lost.isEmpty()) {
      return NONE;
    }
    List<BrokerCommand> commands = new ArrayList<>();
    for (BrokerSession session : lost.values()) {
      List<Settlement> last = new ArrayList<>();
      for (long subscription : session.subscriptions.keySet()) {
        last.add(SubscriberNoteCodec.encode(subscription, new SubscriberNote.Lost()));
      }
      last.addAll(failedWith(session, lost));
      if (!last.isEmpty()) {
        commands.add(new BrokerCommand.Settle(session.name, last));
      }
      commands.add(new BrokerCommand.CloseSession(session.name));
    }
    return new Farewell(Math.max(turn.nowMillis, firstMillis - 1), commands);
  }

  /** The sessions that are lost when {@code due} becomes due. */
  private static List<BrokerSession> lostWith(Timed due, long nowMillis, long aheadMillis) {
    return switch (due) {
      case BrokerSession session -> {
        long early = Math.min(aheadMillis, session.leaseMillis / PARTS);
        yield session.endsAtMillis - early <= nowMillis ? List.of(session) : List.of();
      }
      case Cursor cursor -> {
        // A live bus would have renewed the delivery by now.
        long early = Math.min(aheadMillis, cursor.topic.ackTimeoutMillis / PARTS);
        yield cursor.silentBy(nowMillis + early);
      }
      case BrokerTopic.Partition _, ScheduledMessageQueue _ -> List.of();
    };
  }

  /**
   * The deliveries that the subscribers may have been working on. These are the ones that their bus
   * has reported. Deliveries that have never failed may have been started without a report, so all
   * of them are included. That happens only once to each message: afterwards the bus reports it.
   */
  private static List<Settlement> failedWith(
      BrokerSession session, SortedMap<String, BrokerSession> lost) {
    List<Settlement> failed = new ArrayList<>();
    for (BrokerSubscription each : session.subscriptions.values()) {
      if (each.wish.group().isEmpty()) {
        // A private group ends with its subscription, and its bus continues at the same position.
        continue;
      }
      each.outstanding()
          .forEach((tag, delivery) -> {
            Cursor cursor = delivery.cursor();
            UnsettledMessage message = cursor.inFlight(each, delivery.sequence(), tag);
            boolean begun = each.begun.contains(tag);
            if (message != null
                && (begun || message.failures == 0)
                && mayFail(cursor, message, begun, lost)) {
              failed.add(
                  new Settlement(each.number, tag, 1, Verdict.NACK, 0, FailedMessageHandler.LOST));
            }
          });
    }
    return failed;
  }

  /**
   * A message may fail for the last time only if it was started, and if there is a dead-letter
   * topic or a member to notify.
   */
  private static boolean mayFail(
      Cursor cursor,
      UnsettledMessage message,
      boolean begun,
      SortedMap<String, BrokerSession> lost) {
    Redelivery redelivery = cursor.topic.options.redelivery();
    return !cursor.failures.isOnLastAttempt(message)
        || (begun
            && (cursor.topic.turn.upgraded
                || redelivery.deadLetterTopic().isPresent()
                || cursor.group.members.stream()
                    .anyMatch(member -> !lost.containsKey(member.session.name))));
  }
}
