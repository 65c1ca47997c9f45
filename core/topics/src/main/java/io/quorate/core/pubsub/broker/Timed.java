package io.quorate.core.pubsub.broker;

/** An object of the broker that has a due time. */
abstract sealed class Timed
    permits BrokerSession, BrokerTopic.Partition, Cursor, ScheduledMessageQueue {
  static final long NEVER = Long.MAX_VALUE;

  /** The same on all replicas; things that are due together have their turn in this order. */
  final long serial;

  /** When the agenda will look at it; never later than it is due. */
  long lookAtMillis = NEVER;

  Timed(long serial) {
    this.serial = serial;
  }

  /** When something is to be done; {@link #NEVER} if nothing is. */
  abstract long dueMillis();
}
