package io.quorate.core.pubsub.broker;

import io.quorate.core.pubsub.DeadLetterReason;
import io.quorate.core.pubsub.Gap;
import io.quorate.core.pubsub.Message;
import io.quorate.core.pubsub.Redelivery;
import io.quorate.core.pubsub.RetryBackoff;
import io.quorate.core.pubsub.broker.UnsettledMessage.State;
import java.time.Duration;
import java.util.List;
import java.util.Optional;
import java.util.TreeMap;

/** Counts the failures of a {@link Cursor}'s messages, and repeats each one or gives it up. */
final class FailedMessageHandler {
  /** The reason of a failure by a lost subscriber. Part of the protocol, as is {@link #LATE}. */
  static final String LOST = "its subscriber was lost";

  static final String LATE = "not settled in time";

  private final Cursor cursor;
  private final Turn turn;

  /**
   * The skipped messages whose gaps may not have reached the owner, by sequence, with the time of
   * each report in milliseconds. A new owner receives these gaps again. Snapshots omit this map.
   */
  private final TreeMap<Long, Long> givenUp = new TreeMap<>();

  FailedMessageHandler(Cursor cursor, Turn turn) {
    this.cursor = cursor;
    this.turn = turn;
  }

  /** {@code message} was not handled: it comes again, or is given up. */
  void fail(UnsettledMessage message, long delayMillis, String reason) {
    Redelivery redelivery = cursor.topic.options.redelivery();
    int missed = 0;
    message.failures++;
    if (turn.hasRetryLevel && (reason.equals(LOST) || reason.equals(LATE))) {
      message.losses++;
    } else if (message.retryDelayMillis >= 0) {
      Duration first = Duration.ofMillis(message.retryDelayMillis);
      delayMillis = RetryBackoff.delay(redelivery, first, ++message.exceptions).toMillis();
      if (message.failures >= redelivery.maxDeliveries()) {
        missed = RetryBackoff.missedDeliveries(redelivery, first, message.waitedMillis);
      }
      cursor.lateRetries.noteResult(message, true);
    }
    boolean isSpent = attemptsLeft(message) <= 0 || message.failures + missed >= mostDeliveries();
    if (isSpent || isInTheWay(message)) {
      giveUp(message, reason);
    } else {
      cursor.putBack(message, delayMillis);
    }
  }

  /** Ends the delay of the oldest message if its next attempt is to be its last. */
  void hurryOldest() {
    if (turn.hasRetryLevel && cursor.topic.isNearlyStretched(cursor.log)) {
      UnsettledMessage oldest = cursor.find(cursor.floor());
      if (oldest != null && oldest.state == State.DELAYED && isInTheWay(oldest)) {
        cursor.move(oldest, State.READY, Timed.NEVER);
      }
    }
  }

  /**
   * Returns whether {@code message} loses its deliveries beyond the topic's limit, because it keeps
   * so many settled messages stored that the partition would soon drop it, or refuse publishers.
   */
  private boolean isInTheWay(UnsettledMessage message) {
    PartitionLog log = cursor.log;
    return message.failures >= cursor.topic.options.redelivery().maxDeliveries()
        && message.failures < mostDeliveries()
        && cursor.topic.isNearlyStretched(log)
        && message.sequence - log.start() < log.count() / 4
        && cursor.mostUnsettled() < log.count() / 2;
  }

  private int mostDeliveries() {
    Redelivery redelivery = cursor.topic.options.redelivery();
    return turn.hasRetryLevel
        ? RetryBackoff.mostDeliveries(redelivery)
        : redelivery.maxDeliveries();
  }

  /** The number of further failures, other than exceptions, that end {@code message}. */
  private int attemptsLeft(UnsettledMessage message) {
    int counted = message.failures - message.exceptions;
    return Math.min(
        cursor.topic.options.redelivery().maxDeliveries() - counted,
        mostDeliveries() - message.failures);
  }

  boolean isOnLastAttempt(UnsettledMessage message) {
    return attemptsLeft(message) <= 1;
  }

  /**
   * Returns whether {@code message} may crash its subscriber. A stated limit may leave no time for
   * two losses, so its last attempts are kept from such crashes too.
   */
  boolean mustRunAlone(UnsettledMessage message) {
    return message.losses >= 2
        || (!RetryBackoff.hasDefaultLimit(cursor.topic.options.redelivery())
            && attemptsLeft(message) <= 1 + message.losses);
  }

  /** {@code message} goes to the dead-letter topic, or is dropped and reported. */
  void giveUp(UnsettledMessage message, String reason) {
    PartitionEntry entry = cursor.log.get(message.sequence);
    DeadLetterRouter router = new DeadLetterRouter(turn);
    Optional<String> target = router.targetOf(cursor);
    if (entry != null && target.isPresent()) {
      DeadLetterReason why =
          new DeadLetterReason(
              cursor.topic.name,
              cursor.partition,
              message.sequence,
              cursor.group.publicName(),
              message.attempts,
              reason);
      Message letter = why.onto(DeadLetterRouter.asPublished(turn, entry.encoded()).decode());
      if (!router.store(target.get(), letter)) {
        if (turn.upgraded) {
          // An attempt beyond the last one tells the bus to log the remedy.
          message.failures = Math.max(message.failures, mostDeliveries());
        }
        // No room there now; it must not be lost, so it waits here, behind nothing but its key.
        cursor.putBack(message, cursor.topic.ackTimeoutMillis);
        return;
      }
      turn.noteLetter(target.get(), why);
    } else if (cursor.owner != null) {
      cursor.missed(message.sequence, message.sequence + 1, Gap.Reason.GIVEN_UP);
      givenUp.values().removeIf(at -> at < cursor.owner.session.heardBeforeMillis());
      givenUp.put(message.sequence, turn.nowMillis);
    } else {
      // No member can be told, so the next one to join gets the message once more.
      cursor.putBack(message, 0);
      return;
    }
    cursor.settle(message);
  }

  /** Tells the cursor's new owner of the given-up messages that {@code former} may have missed. */
  void ownerChanged(BrokerSubscription former) {
    if (former != null && !givenUp.isEmpty()) {
      // A silent owner may be dead although its session has not ended yet.
      long unheardMillis = Math.min(former.lostSinceMillis, former.session.heardMillis());
      givenUp.values().removeIf(at -> at < unheardMillis);
    }
    if (cursor.owner != null) {
      givenUp.replaceAll((_, _) -> turn.nowMillis);
      givenUp.navigableKeySet().forEach(each -> cursor.missed(each, each + 1, Gap.Reason.GIVEN_UP));
    }
  }

  /** Fails {@code lost} from the last to the first, so each key is rewound to its first failure. */
  void failAsLost(List<UnsettledMessage> lost) {
    lost.reversed().forEach(message -> fail(message, 0, LOST));
  }
}
