package io.quorate.core.pubsub;

import java.time.Duration;
import java.util.Optional;
import java.util.concurrent.CompletableFuture;

/** A subscriber's place on the bus. Safe for use by many threads. */
public interface Subscription extends AutoCloseable {
  TopicPattern pattern();

  /** The group whose messages it shares; empty if it gets all messages by itself. */
  Optional<String> group();

  /** Returns whether deliveries still come. */
  boolean isOpen();

  /**
   * Starts no further delivery, and waits for up to {@link BusOptions#timeout} until the subscriber
   * has settled its deliveries, including those that it acknowledges by hand. Unsettled messages
   * then go to other members of the group, or wait for the next member. {@link Subscriber#onClosed}
   * is the last call. In a call of the subscriber itself, the future is complete at once, and the
   * rest follows when the call returns.
   */
  CompletableFuture<Void> unsubscribe();

  /**
   * As {@link #unsubscribe}, but waits for up to {@code timeout}. {@link Duration#ZERO} returns all
   * unsettled messages at once.
   */
  default CompletableFuture<Void> drain(Duration timeout) {
    return unsubscribe();
  }

  /** Begins {@link #unsubscribe} and returns at once. */
  @Override
  void close();
}
