package io.quorate.core.pubsub;

/** Handling of a message for a partition that has reached its {@link Retention}. */
public enum Overflow {
  /**
   * It is stored and the oldest message dropped. A subscriber that has not read that message gets a
   * {@link Gap}; a publisher never waits for a subscriber.
   */
  DROP_OLDEST,

  /**
   * It is refused while the oldest message is not settled by every group, so that none loses a
   * message; the slowest group sets the pace. At least one subscriber must have settled that
   * message, or begun after it. The same holds for expired messages. On a compacted topic it is
   * refused while there is no tombstone that every group has settled.
   */
  REFUSE
}
