package io.quorate.replication.quorum;

import static io.quorate.replication.calls.KeyValueConverter.required;

import java.time.Duration;
import java.util.Optional;

/**
 * Options of a write.
 *
 * @param consistency how many replicas to wait for
 * @param timeout when to give up; more than 0
 * @param timeToLive after which time the value becomes absent; part of what is replicated, so
 *     repair does not bring it back. Judged by the wall clocks of the nodes; a node whose clock is
 *     wrong uses the time of the others
 */
public record WriteOptions(
    Consistency consistency, Duration timeout, Optional<Duration> timeToLive) {
  public WriteOptions {
    required("consistency", consistency);
    required("timeout", timeout);
    required("timeToLive", timeToLive);
    if (timeout.isNegative() || timeout.isZero()) {
      throw new IllegalArgumentException("timeout must be more than 0, was " + timeout);
    }
    timeToLive.ifPresent(
        ttl -> {
          if (ttl.compareTo(Duration.ofMillis(1)) < 0) {
            throw new IllegalArgumentException("timeToLive must be at least 1 ms, was " + ttl);
          }
        });
  }

  /** At {@code consistency}, with a timeout of two seconds and no expiry. */
  public static WriteOptions at(Consistency consistency) {
    return new WriteOptions(consistency, Duration.ofSeconds(2), Optional.empty());
  }

  public WriteOptions withTimeout(Duration timeout) {
    return new WriteOptions(consistency, timeout, timeToLive);
  }

  public WriteOptions withTimeToLive(Duration timeToLive) {
    return new WriteOptions(consistency, timeout, Optional.of(timeToLive));
  }
}
