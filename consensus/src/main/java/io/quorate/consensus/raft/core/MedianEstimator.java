package io.quorate.consensus.raft.core;

/**
 * Estimates the median of recent durations. Each sample moves the estimate by at most one step, so
 * a pause of the process changes little. Samples must come from one thread at a time.
 */
public final class MedianEstimator {
  /** A step is this part of the estimate. */
  private static final int STEP_PART = 16;

  private static final long MIN_STEP_NANOS = 1_000;

  /** The number of first samples of which only the shortest counts: the process may be cold. */
  private static final int COLD_SAMPLES = 8;

  private volatile long nanos;
  private volatile int samples;

  /** Adds a sample. */
  public void add(long sampleNanos) {
    long before = nanos;
    int earlier = samples;
    if (earlier < COLD_SAMPLES) {
      nanos = earlier == 0 ? sampleNanos : Math.min(before, sampleNanos);
      samples = earlier + 1;
      return;
    }
    long step = Math.max(MIN_STEP_NANOS, before / STEP_PART);
    nanos = Math.max(before - step, Math.min(before + step, sampleNanos));
  }

  /** The estimate; 0 before the first sample. Any thread. */
  public long nanos() {
    return nanos;
  }
}
