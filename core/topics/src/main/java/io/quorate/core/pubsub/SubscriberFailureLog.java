package io.quorate.core.pubsub;

import io.quorate.core.future.FailureInspector;
import java.time.Duration;
import java.util.HashMap;
import java.util.Map;
import org.slf4j.Logger;
import org.slf4j.LoggerFactory;

/**
 * Logs the exceptions of one subscriber, for implementations of a bus. Each class of exception gets
 * one warning a minute, with its stack trace. Thread-safe.
 *
 * @hidden
 * @since 0.5.0
 */
public final class SubscriberFailureLog {
  private static final long INTERVAL_NANOS = Duration.ofMinutes(1).toNanos();
  private static final String LINE = "subscriber threw delivery={} group={} listener={} failure={}";

  private final Logger log;
  private final String group;
  private final String listener;

  /** The time of the last warning for each class. Guarded by this. */
  private final Map<String, Long> warnedNanos = new HashMap<>();

  public SubscriberFailureLog(SubscribeOptions options) {
    this(options, LoggerFactory.getLogger(SubscriberFailureLog.class));
  }

  SubscriberFailureLog(SubscribeOptions options, Logger log) {
    this.log = log;
    this.group = options.group().orElse("");
    this.listener = options.name().orElse("");
  }

  /** Logs that the subscriber has thrown {@code failure} for {@code delivery}. */
  public void threw(Delivery delivery, Throwable failure, long nowNanos) {
    String text = FailureInspector.text(failure);
    if (!isDue(failure.getClass().getName(), nowNanos)) {
      log.debug(LINE, delivery, group, listener, text);
      return;
    }
    try {
      log.warn(LINE, delivery, group, listener, text, failure);
    } catch (RuntimeException | Error unprintable) {
      // The exception is users' code too, and its methods may throw.
      log.warn(LINE, delivery, group, listener, text);
    }
  }

  /** Describes {@code failure} for the broker, which logs and stores it with a dead letter. */
  public String reasonOf(Throwable failure) {
    return (listener.isEmpty() ? "" : listener + " threw ") + FailureInspector.text(failure);
  }

  private synchronized boolean isDue(String type, long nowNanos) {
    Long last = warnedNanos.get(type);
    if (last != null && nowNanos - last < INTERVAL_NANOS) {
      return false;
    }
    warnedNanos.put(type, nowNanos);
    return true;
  }
}
