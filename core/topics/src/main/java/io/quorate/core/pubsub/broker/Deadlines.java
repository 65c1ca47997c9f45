package io.quorate.core.pubsub.broker;

import java.util.ArrayList;
import java.util.Comparator;
import java.util.List;
import java.util.TreeSet;

/**
 * The times at which the unsettled messages of a cursor are due. Deliveries time out in the order
 * in which they are made, so they are in a list, with changes at O(1). Delayed messages are in a
 * tree.
 */
final class Deadlines {
  private static final Comparator<UnsettledMessage> SOONEST_FIRST =
      Comparator.<UnsettledMessage>comparingLong(message -> message.atMillis)
          .thenComparingLong(message -> message.sequence);

  private final TreeSet<UnsettledMessage> delayed = new TreeSet<>(SOONEST_FIRST);

  /** Before the first and behind the last. */
  private final UnsettledMessage ends = new UnsettledMessage(-1, "", UnsettledMessage.State.HELD);

  Deadlines() {
    ends.sooner = ends;
    ends.later = ends;
  }

  /** When the first is due; {@link Timed#NEVER} if there is none. */
  long firstMillis() {
    return Math.min(
        ends.later.atMillis, delayed.isEmpty() ? Timed.NEVER : delayed.first().atMillis);
  }

  int delayedCount() {
    return delayed.size();
  }

  /** The deliveries that time out by {@code millis}. */
  List<UnsettledMessage> inFlightUntil(long millis) {
    List<UnsettledMessage> found = new ArrayList<>();
    for (UnsettledMessage each = ends.later;
        each != ends && each.atMillis <= millis;
        each = each.later) {
      found.add(each);
    }
    return found;
  }

  void add(UnsettledMessage message) {
    if (message.state == UnsettledMessage.State.DELAYED) {
      delayed.add(message);
      return;
    }
    UnsettledMessage before = ends.sooner;
    while (before != ends && before.atMillis > message.atMillis) {
      before = before.sooner;
    }
    message.sooner = before;
    message.later = before.later;
    before.later.sooner = message;
    before.later = message;
  }

  /** Removes {@code message} if it is here. Call this before its state or time changes. */
  void remove(UnsettledMessage message) {
    if (message.state == UnsettledMessage.State.DELAYED) {
      delayed.remove(message);
    }
    if (message.later == null) {
      return;
    }
    message.sooner.later = message.later;
    message.later.sooner = message.sooner;
    message.sooner = null;
    message.later = null;
  }

  /** Takes out what is due, by time and then by sequence, however it came here. */
  List<UnsettledMessage> takeDue(long nowMillis) {
    List<UnsettledMessage> due = inFlightUntil(nowMillis);
    due.forEach(this::remove);
    while (!delayed.isEmpty() && delayed.first().atMillis <= nowMillis) {
      due.add(delayed.pollFirst());
    }
    due.sort(SOONEST_FIRST);
    return due;
  }
}
