package io.quorate.core.pubsub;

import org.slf4j.Logger;
import org.slf4j.LoggerFactory;

/**
 * Logs each dead letter, for implementations of a bus. Beyond {@link #MOST_WARNINGS} in a minute,
 * the level is {@code DEBUG}. Thread-safe.
 *
 * @hidden
 * @since 0.5.0
 */
public final class DeadLetterLog {
  public static final int MOST_WARNINGS = 100;

  private static final long INTERVAL_MILLIS = 60_000;
  private static final String LINE =
      "message became a dead letter topic={} partition={} sequence={} group={} deadLetterTopic={}"
          + " reason={}";

  private final Logger log;
  private long sinceMillis;
  private int count;

  /** Creates a log that has not counted a letter yet. */
  public DeadLetterLog() {
    this(LoggerFactory.getLogger(DeadLetterLog.class));
  }

  DeadLetterLog(Logger log) {
    this.log = log;
  }

  /** Logs that {@code letters} has got a letter at {@code nowMillis}, by any steady clock. */
  public synchronized void stored(String letters, DeadLetterReason why, long nowMillis) {
    if (count == 0 || nowMillis - sinceMillis >= INTERVAL_MILLIS) {
      sinceMillis = nowMillis;
      count = 0;
    }
    Object[] fields = {
      why.topic(), why.partition(), why.sequence(), why.group(), letters, why.reason()
    };
    if (++count > MOST_WARNINGS) {
      log.debug(LINE, fields);
    } else {
      log.warn(LINE, fields);
    }
    if (count == MOST_WARNINGS) {
      log.warn("further dead letters of this minute may not be logged; read their topics");
    }
  }
}
