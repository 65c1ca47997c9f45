package io.quorate.core.pubsub.host;

/** A broker that knows the capacity of its path, so that a bus can send it several full batches. */
public interface WindowedBroker {
  /**
   * The bytes of unanswered commands that keep the path busy without a long queue. The last command
   * may exceed them. Any thread.
   */
  long windowBytes();

  /**
   * Returns whether a command may follow the opening of its session without awaiting the answer.
   */
  default boolean opensSessionsInOrder() {
    return false;
  }
}
