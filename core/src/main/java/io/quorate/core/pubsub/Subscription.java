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
   * Leaves in good order: no delivery begins any more; the subscriber finishes the one that it has
   * in its hands, and it is settled; then the future completes. {@link Subscriber#onClosed} is the
   * last call. What is not settled goes to other members of the group, or waits for the next one:
   * what is in hand, too, if it takes longer than {@link BusOptions#timeout}. In a call of the
   * subscriber itself the future is complete at once, and the rest follows when the call returns.
   */
  CompletableFuture<Void> unsubscribe();

  /**
   * As {@link #unsubscribe}, but waits for up to {@code patience}, and also for deliveries that the
   * subscriber settles by hand after its call has returned.
   */
  default CompletableFuture<Void> drain(Duration patience) {
    return unsubscribe();
  }

  /** Begins {@link #unsubscribe} and returns at once. */
  @Override
  void close();
}
