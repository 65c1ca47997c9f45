package io.quorate.core.pubsub.broker;

import java.util.Comparator;
import java.util.TreeSet;

/**
 * The messages of a {@link Cursor} that are due again after three or more exceptions. While such
 * retries fail, each one lets seven new messages pass, so that bad messages cannot crowd out good
 * ones in a busy group. Once one succeeds, they go first. A message in this queue is {@code
 * DELAYED} without a time.
 */
final class LateRetryQueue {
  private static final int LEAST_EXCEPTIONS = 3;
  private static final int NEW_PER_RETRY = 7;

  private final TreeSet<UnsettledMessage> due =
      new TreeSet<>(
          Comparator.<UnsettledMessage>comparingLong(message -> message.dueSinceMillis)
              .thenComparingLong(message -> message.sequence));

  /** True if the latest result of a late retry was an exception. */
  boolean isFailing;

  /** The new messages since the last retry; 0 to {@link #NEW_PER_RETRY}. */
  int passed;

  /** The latest change of the owner while messages waited. Earlier waits do not count. */
  long ownedSinceMillis;

  static boolean isLate(UnsettledMessage message) {
    return message.exceptions >= LEAST_EXCEPTIONS;
  }

  int size() {
    return due.size();
  }

  void add(UnsettledMessage message, long sinceMillis) {
    message.dueSinceMillis = sinceMillis;
    due.add(message);
  }

  void remove(UnsettledMessage message) {
    due.remove(message);
  }

  /** Returns whether a retry goes before the next new message. */
  boolean hasTurn() {
    return !due.isEmpty() && (!isFailing || passed == NEW_PER_RETRY);
  }

  /** Records that a new message has been handed out. */
  void notePassed() {
    if (isFailing) {
      passed = Math.min(passed + 1, NEW_PER_RETRY);
    }
  }

  /** Records that the handler of {@code message} has succeeded or thrown. */
  void noteResult(UnsettledMessage message, boolean threw) {
    if (isLate(message)) {
      isFailing = threw;
    }
  }

  /** Removes the message that has waited longest. The queue must not be empty. */
  UnsettledMessage take(long nowMillis) {
    UnsettledMessage first = due.removeFirst();
    first.waitedMillis += nowMillis - Math.max(first.dueSinceMillis, ownedSinceMillis);
    passed = 0;
    return first;
  }
}
