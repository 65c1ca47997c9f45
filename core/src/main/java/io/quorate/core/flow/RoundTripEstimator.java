package io.quorate.core.flow;

/**
 * Estimates the time that one peer takes to answer, and from it the time to wait before a request
 * is sent again. The time-out doubles with each loss until an answer arrives. It never decides that
 * a peer is dead. Not thread-safe.
 *
 * @see <a href="https://www.rfc-editor.org/rfc/rfc6298">RFC 6298</a>
 */
public final class RoundTripEstimator {
  private static final long FIRST_TIMEOUT_NANOS = 1_000_000_000L;
  private static final long MAX_TIMEOUT_NANOS = 60_000_000_000L;

  private final long minTimeoutNanos;

  /** 0 before the first answer. */
  private long smoothedNanos;

  private long variationNanos;
  private long timeoutNanos;

  /** Creates an estimate whose time-out is at least {@code minTimeoutNanos}. */
  public RoundTripEstimator(long minTimeoutNanos) {
    this.minTimeoutNanos = minTimeoutNanos;
    this.timeoutNanos = Math.max(minTimeoutNanos, FIRST_TIMEOUT_NANOS);
  }

  /** Records an answer that came {@code nanos} after its own request, however late it was. */
  public void answered(long nanos) {
    long sampleNanos = Math.max(1, Math.min(nanos, MAX_TIMEOUT_NANOS));
    if (smoothedNanos == 0) {
      smoothedNanos = sampleNanos;
      variationNanos = sampleNanos / 2;
    } else {
      variationNanos += (Math.abs(smoothedNanos - sampleNanos) - variationNanos) / 4;
      smoothedNanos += (sampleNanos - smoothedNanos) / 8;
    }
    // On a steady link the variation approaches 0, and the first queue would look like a loss.
    timeoutNanos = bounded(smoothedNanos + Math.max(smoothedNanos, 4 * variationNanos));
  }

  /** Records that the time-out has passed without an answer. */
  public void timedOut() {
    timeoutNanos = bounded(2 * timeoutNanos);
  }

  /** The time to wait for the next answer. */
  public long timeoutNanos() {
    return timeoutNanos;
  }

  /** The usual round trip; 0 before the first answer. */
  public long smoothedNanos() {
    return smoothedNanos;
  }

  private long bounded(long nanos) {
    return Math.max(minTimeoutNanos, Math.min(MAX_TIMEOUT_NANOS, nanos));
  }
}
