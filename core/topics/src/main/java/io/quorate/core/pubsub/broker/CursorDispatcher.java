package io.quorate.core.pubsub.broker;

import io.quorate.core.pubsub.Gap;
import io.quorate.core.pubsub.broker.UnsettledMessage.State;
import io.quorate.core.pubsub.broker.protocol.BrokerEffect;
import java.util.Optional;
import java.util.TreeSet;

/** Hands out the messages of one {@link Cursor} to the members that have credits. */
final class CursorDispatcher {
  private final Cursor cursor;
  private final Turn turn;

  CursorDispatcher(Cursor cursor, Turn turn) {
    this.cursor = cursor;
    this.turn = turn;
  }

  /** Hands out messages until there are none, or no credits. */
  void pump() {
    cursor.failures.hurryOldest();
    if (cursor.owner != null) {
      cursor.backlogs.release();
    }
    if (cursor.owner != null && isShared()) {
      pumpShared();
      return;
    }
    while (cursor.owner != null) {
      if (cursor.lostFrom < cursor.lostTo) {
        cursor.missed(cursor.lostFrom, cursor.lostTo, Gap.Reason.UNCONFIRMED);
        cursor.lostFrom = Timed.NEVER;
        cursor.lostTo = 0;
      }
      if (!cursor.owner.hasCredit()) {
        // Gaps wait for a credit as well: a reader that is overtaken for ever hears of one.
        if (hasWork()) {
          cursor.owner.starving.add(cursor);
        }
        return;
      }
      if (cursor.ready.isEmpty() && !readyLateRetry() && !skipWhatIsGone()) {
        cursor.owner.wakeStarving();
        return;
      }
      if (cursor.ready.isEmpty()) {
        handOutNext(cursor.owner);
      } else {
        handOutReady(cursor.ready.first(), cursor.owner);
      }
    }
  }

  boolean hasWork() {
    return !cursor.ready.isEmpty()
        || cursor.lateRetries.size() > 0
        || cursor.next < cursor.log.end();
  }

  /** Returns whether messages without a key may go to any member of the group. */
  boolean isShared() {
    return turn.upgraded
        && cursor.topic.partitions.size() > 1
        && cursor.group.isNamed()
        && !cursor.settledWhenHandedOut();
  }

  private void pumpShared() {
    boolean advanced = true;
    while (advanced) {
      advanced = advanceShared(cursor.group.leastBusy(cursor.owner));
    }
    if (hasWork()) {
      cursor.group.markBusy();
    }
    if (cursor.owner.hasCredit()) {
      cursor.owner.wakeStarving();
    } else if (hasWork()) {
      cursor.owner.starving.add(cursor);
    }
  }

  /**
   * Hands out or passes over one message; false if that is not possible.
   *
   * @param taker the member for a message without a key; null if none has room
   */
  private boolean advanceShared(BrokerSubscription taker) {
    if (taker != null && !cursor.readyWithoutKey.isEmpty()) {
      handOutReady(cursor.readyWithoutKey.first(), taker);
      return true;
    }
    if (cursor.owner.hasCredit() && cursor.ready.size() > cursor.readyWithoutKey.size()) {
      handOutReady(
          cursor.ready.stream()
              .filter(each -> !cursor.readyWithoutKey.contains(each))
              .findFirst()
              .orElseThrow(),
          cursor.owner);
      return true;
    }
    if (taker == null && !cursor.owner.hasCredit()) {
      return false;
    }
    if (cursor.ready.isEmpty() && readyLateRetry()) {
      return true;
    }
    if (!skipWhatIsGone()) {
      return false;
    }
    boolean hasKey = !cursor.log.atOrAfter(cursor.next).key().isEmpty();
    if (hasKey ? cursor.owner.hasCredit() : taker != null) {
      handOutNext(hasKey ? cursor.owner : taker);
      return true;
    }
    if (hasKey && taker.outstandingCount() == 0) {
      // Messages for the idle member may follow.
      PartitionEntry entry = cursor.log.atOrAfter(cursor.next);
      cursor.next = entry.sequence() + 1;
      cursor.makeReady(entry);
      return true;
    }
    return false;
  }

  /** Makes a late retry ready, unless a new message goes first; returns whether it did. */
  private boolean readyLateRetry() {
    LateRetryQueue retries = cursor.lateRetries;
    boolean isNext = retries.size() > 0 && (retries.hasTurn() || !skipWhatIsGone());
    if (isNext) {
      cursor.move(retries.take(turn.nowMillis), State.READY, Timed.NEVER);
    }
    return isNext;
  }

  /** Passes over what cannot be handed out; whether something can. */
  private boolean skipWhatIsGone() {
    while (cursor.hasRoom()
        || (turn.upgraded
            && cursor.next < cursor.log.end()
            && cursor.backlogs.makeRoom()
            && cursor.hasRoom())) {
      if (cursor.next < cursor.log.start()) {
        cursor.missed(cursor.next, cursor.log.start(), Gap.Reason.RETENTION);
        cursor.next = cursor.log.start();
      }
      PartitionEntry entry = cursor.log.atOrAfter(cursor.next);
      if (entry == null) {
        return false;
      }
      if (DeadLetterRouter.isForOthers(cursor, entry.encoded())
          || cursor.backlogs.takes(entry.key())) {
        cursor.next = entry.sequence() + 1;
        continue;
      }
      TreeSet<Long> behind = cursor.held.isEmpty() ? null : cursor.held.get(entry.key());
      if (behind == null) {
        return true;
      }
      behind.add(entry.sequence());
      UnsettledMessage back = new UnsettledMessage(entry.sequence(), entry.key(), State.HELD);
      cursor.add(back);
      cursor.passedOver.add(entry.sequence());
      cursor.next = entry.sequence() + 1;
    }
    return false;
  }

  /** Hands out the next message, and in the same run the following ones that are for {@code to}. */
  private void handOutNext(BrokerSubscription to) {
    PartitionLog.Span span = cursor.log.spanFrom(cursor.next);
    EntryBlock entries = span.entries();
    long atMillis =
        cursor.settledWhenHandedOut()
            ? Timed.NEVER
            : turn.nowMillis + cursor.topic.ackTimeoutMillis;
    DeliveryRun run = new DeliveryRun(cursor, to, entries.sequence(span.from()), atMillis);
    boolean isShared = isShared();
    int end = span.from();
    do {
      run.add(entries.sizeBytes(end++));
      cursor.lateRetries.notePassed();
    } while (end < span.to()
        && !cursor.lateRetries.hasTurn()
        && entries.continuesRun(end)
        && recipientOf(entries.key(end), isShared) == to);
    run.keepKeys(entries, span.from());
    cursor.next = run.sequence() + run.size();
    turn.agenda.update(cursor);
    turn.emit(
        run.size() == 1
            ? delivery(to, entries.entry(span.from()), run.tag(), heldFrom())
            : deliveries(to, new PartitionLog.Span(entries, span.from(), end), run.tag()));
  }

  /** The member that gets a new message with {@code key} now; null if the message must wait. */
  private BrokerSubscription recipientOf(String key, boolean isShared) {
    if (!cursor.hasRoom()
        || (!cursor.held.isEmpty() && cursor.held.containsKey(key))
        || cursor.backlogs.has(key)) {
      return null;
    } else if (isShared && key.isEmpty()) {
      return cursor.group.leastBusy(cursor.owner);
    }
    return cursor.owner.hasCredit() ? cursor.owner : null;
  }

  private long heldFrom() {
    long first = cursor.passedOver.isEmpty() ? cursor.next : cursor.passedOver.first();
    return cursor.backlogs.floor(first);
  }

  /** Hands out a message that is ready, or reports that it is gone. */
  private void handOutReady(long sequence, BrokerSubscription to) {
    PartitionEntry entry = cursor.log.get(sequence);
    if (entry == null) {
      if (!cursor.topic.options.retention().compacted() || sequence < cursor.log.start()) {
        cursor.missed(sequence, sequence + 1, Gap.Reason.RETENTION);
      }
      cursor.settle(cursor.find(sequence));
    } else {
      handOut(entry, to);
    }
  }

  private void handOut(PartitionEntry entry, BrokerSubscription to) {
    long tag = to.nextTag;
    to.track(tag, new BrokerSubscription.Outstanding(cursor, entry.sequence()));
    to.takeCredit(entry.sizeBytes());
    if (!cursor.settledWhenHandedOut()) {
      UnsettledMessage handed = cursor.find(entry.sequence());
      cursor.passedOver.remove(entry.sequence());
      handed.attempts++;
      handed.tag = tag;
      handed.holder = to;
      cursor.move(handed, State.IN_FLIGHT, turn.nowMillis + cursor.topic.ackTimeoutMillis);
    }
    turn.emit(delivery(to, entry, tag, heldFrom()));
  }

  private BrokerEffect deliveries(BrokerSubscription to, PartitionLog.Span span, long tag) {
    EntryBlock entries = span.entries();
    // A slow subscriber must not keep a whole chunk in the heap for each of its credits.
    boolean copies = entries.isMuchLargerThan(span.from(), span.to());
    return new BrokerEffect.DeliverRun(
        to.session.name,
        to.number,
        tag,
        cursor.topic.options.kind(),
        cursor.topic.name,
        cursor.topic.epoch,
        cursor.partition,
        cursor.generation,
        entries.timestampMillis(span.from()),
        copies
            ? turn.copies.copyOf(cursor.log, entries.sequence(span.from()), span)
            : entries.view(),
        copies ? 0 : span.from(),
        span.to() - span.from(),
        heldFrom());
  }

  private BrokerEffect.Deliver delivery(
      BrokerSubscription to, PartitionEntry entry, long tag, long heldFrom) {
    UnsettledMessage message = cursor.find(entry.sequence());
    return new BrokerEffect.Deliver(
        to.session.name,
        to.number,
        tag,
        cursor.topic.options.kind(),
        cursor.topic.name,
        cursor.topic.epoch,
        cursor.partition,
        entry.sequence(),
        cursor.generation,
        message == null ? 1 : message.failures + 1,
        entry.timestampMillis(),
        DeadLetterRouter.asPublished(turn, turn.copies.copyOf(cursor.log, entry)),
        Optional.ofNullable(
            entry.replyTo() != null && ReadOnlySubscriberRules.mayReply(cursor)
                ? entry.replyTo()
                : null),
        heldFrom);
  }

  /**
   * Says again what {@code from} has been told under {@code tag}; false if it does not count any
   * more, so that its credit is free.
   */
  boolean repeat(BrokerSubscription from, long sequence, long tag) {
    boolean counts =
        cursor.settledWhenHandedOut()
            ? cursor.owner == from
            : cursor.inFlight(from, sequence, tag) != null;
    PartitionEntry entry = counts ? cursor.log.get(sequence) : null;
    if (entry != null) {
      // The subscriber may not have received the deliveries with later tags yet.
      turn.emit(delivery(from, entry, tag, cursor.floor()));
    } else if (counts && cursor.settledWhenHandedOut()) {
      cursor.missed(sequence, sequence + 1, Gap.Reason.UNCONFIRMED);
    }
    return entry != null;
  }
}
