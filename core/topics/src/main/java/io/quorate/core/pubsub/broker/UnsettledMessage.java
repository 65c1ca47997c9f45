package io.quorate.core.pubsub.broker;

/** A message that was handed out or held back, and is not settled. */
final class UnsettledMessage {
  /** Where an unsettled message is. */
  enum State {
    /** With its holder. */
    IN_FLIGHT,
    /** To be handed out as soon as there is a credit. */
    READY,
    /** To be ready at a time. */
    DELAYED,
    /** Behind a failed message of its key. */
    HELD
  }

  final long sequence;
  final String key;
  State state;
  int failures;
  int attempts;

  /** From level 8 on, the failures by an exception, which the default limit exempts. */
  int exceptions;

  /** From level 8 on, the failures by a subscriber that was lost or late. */
  int losses;

  /** The time at which it last entered the {@link LateRetryQueue}. */
  long dueSinceMillis;

  /** The time that it has spent in the {@link LateRetryQueue}. */
  long waitedMillis;

  /** From a {@link SubscriberNote.Threw} about the present delivery; otherwise -1. */
  int retryDelayMillis = -1;

  /** When the delivery times out, or the delay is over; {@link Timed#NEVER} in other states. */
  long atMillis = Timed.NEVER;

  /** Of the latest delivery. */
  long tag;

  /** The subscription with the latest delivery; null unless the message is in flight. */
  BrokerSubscription holder;

  /** True if its present or imminent delay ends when the group handles a message. */
  boolean backsOff;

  /** Its neighbours in {@link Deadlines}; null while it is not there. */
  UnsettledMessage sooner;

  UnsettledMessage later;

  UnsettledMessage(long sequence, String key, State state) {
    this.sequence = sequence;
    this.key = key;
    this.state = state;
  }

  boolean isInLateRetryQueue() {
    return state == State.DELAYED && atMillis == Timed.NEVER;
  }
}
