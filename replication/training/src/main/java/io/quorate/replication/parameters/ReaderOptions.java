package io.quorate.replication.parameters;

import io.quorate.core.argument.ArgumentBounds;
import java.time.Duration;

/**
 * Options for the cache of a {@link ParameterReader}.
 *
 * @param cacheBytes heap for rows that were looked up; the least recently used are evicted; at
 *     least 0
 * @param pollInterval the interval at which the leader is asked for a new version; a bus reports it
 *     at once; at least 10 ms
 */
public record ReaderOptions(long cacheBytes, Duration pollInterval) {
  public ReaderOptions {
    ArgumentBounds.requireAtLeast("cacheBytes", cacheBytes, 0);
    if (pollInterval.toMillis() < 10) {
      throw new IllegalArgumentException(
          "pollInterval must be at least 10 ms, was " + pollInterval);
    }
  }

  /** Defaults: 32 MiB, and an interval of one second. */
  public static ReaderOptions defaults() {
    return new ReaderOptions(32 << 20, Duration.ofSeconds(1));
  }

  public ReaderOptions withCacheBytes(long cacheBytes) {
    return new ReaderOptions(cacheBytes, pollInterval);
  }

  public ReaderOptions withPollInterval(Duration pollInterval) {
    return new ReaderOptions(cacheBytes, pollInterval);
  }
}
