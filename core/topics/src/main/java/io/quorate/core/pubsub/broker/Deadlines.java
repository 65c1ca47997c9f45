package io.quorate.core.pubsub.broker;

import io.quorate.core.pubsub.broker.Cursor.Unsettled;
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
  private static final Comparator<Unsettled> SOONEST_FIRST =
      Comparator.<Unsettled>comparingLong(message -> message.atMillis)
          .thenComparingLong(message -> message.sequence);

  private final TreeSet<Unsettled> delayed = new TreeSet<>(SOONEST_FIRST);

  /** Before the first and behind the last. */
  private final Unsettled ends = new Unsettled(-1, "", Cursor.State.HELD);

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
  List<Unsettled> inFlightUntil(long millis) {
    List<Unsettled> found = new ArrayList<>();
    for (Unsettled each = ends.later; each != ends && each.atMillis <= millis; each = each.later) {
      found.add(each);
    }
    return found;
  }

  void add(Unsettled message) {
    if (message.state == Cursor.State.DELAYED) {
      delayed.add(message);
      return;
    }
    Unsettled before = ends.sooner;
    while (before != ends && before.atMillis > message.atMillis) {
      before = before.sooner;
    }
    message.sooner = before;
    message.later = before.later;
    before.later.sooner = message;
    before.later = message;
  }

  /** Removes {@code message} if it is here. Call this before its state or time changes. */
  void remove(Unsettled message) {
    if (message.state == Cursor.State.DELAYED) {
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
  List<Unsettled> takeDue(long nowMillis) {
    List<Unsettled> due = inFlightUntil(nowMillis);
    due.forEach(this::remove);
    while (!delayed.isEmpty() && delayed.first().atMillis <= nowMillis) {
      due.add(delayed.pollFirst());
    }
    due.sort(SOONEST_FIRST);
    return due;
  }
}
