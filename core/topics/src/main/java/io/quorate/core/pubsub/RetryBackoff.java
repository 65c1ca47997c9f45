package io.quorate.core.pubsub;

import java.time.Duration;

/**
 * The delays after which a subscriber gets its failed messages again, for implementations of a bus.
 * While the subscriber only fails, the cause is probably an outage, so each delay is ten times the
 * previous one, up to ten minutes. While it handles other messages, the cause is the message, which
 * should become a dead letter soon. Thread-safe.
 *
 * @hidden
 * @since 0.4.0
 */
public final class RetryBackoff {
  private static final long MAX_NANOS = Duration.ofMinutes(10).toNanos();
  private static final int FACTOR = 10;

  private final long firstNanos;
  private volatile long succeededNanos;

  /** Creates the delays of a subscriber that begins at {@code nowNanos}. */
  public RetryBackoff(SubscribeOptions options, long nowNanos) {
    this.firstNanos = options.retryDelay().toNanos();
    this.succeededNanos = nowNanos - firstNanos;
  }

  /** Records that the subscriber has handled a message. */
  public void succeeded(long nowNanos) {
    succeededNanos = nowNanos;
  }

  /** The delay for a message that has just failed in {@code attempt}, counted from 1. */
  public Duration delayAfter(int attempt, long nowNanos) {
    long nanos = firstNanos;
    if (nowNanos - succeededNanos >= firstNanos) {
      for (int i = 1; i < attempt && nanos > 0 && nanos < MAX_NANOS; i++) {
        nanos = Math.min(nanos * FACTOR, MAX_NANOS);
      }
    }
    return Duration.ofNanos(nanos);
  }
}
