package io.quorate.core.pubsub.broker;

import java.util.SortedMap;
import java.util.TreeMap;

/** A bus as the broker sees it. */
final class BrokerSession extends Timed {
  final String name;
  final SortedMap<Long, BrokerSubscription> subscriptions = new TreeMap<>();
  long leaseMillis;
  long endsAtMillis;

  /** When it last said something, and when before that; not part of the captured state. */
  private long heardMillis;

  private long heardBeforeMillis;

  BrokerSession(long serial, String name) {
    super(serial);
    this.name = name;
  }

  @Override
  long dueMillis() {
    return endsAtMillis;
  }

  /** When it last said something before this very command. */
  long heardBeforeMillis() {
    return heardBeforeMillis;
  }

  long heardMillis() {
    return heardMillis;
  }

  void renew(long nowMillis) {
    if (nowMillis > heardMillis) {
      heardBeforeMillis = heardMillis;
      heardMillis = nowMillis;
    }
    endsAtMillis = nowMillis + leaseMillis;
  }
}
