package io.quorate.core.flow;

/**
 * Spreads the pieces of one transfer over time. A training step would otherwise send a whole window
 * at once, and the heartbeats behind it could miss an election timeout. The rate follows the path,
 * because the limit of a transfer may be several times its use. Not thread-safe.
 */
final class LanePacer {
  /** Pieces may be this far ahead of the rate, so a short path is hardly paced. */
  private static final long BURST_NANOS = 20_000_000;

  /** The rate as a multiple of the highest one so far: until the link was full once, and later. */
  private static final double STARTING_GAIN = 3;

  private static final double STEADY_GAIN = 1.25;

  /** The most bytes that the path has carried in one round trip without a queue. */
  private long peakBytes = LaneLimit.FIRST_BYTES;

  private boolean isStarting = true;

  /** True if an answer has been late since the last retransmission. */
  private boolean hasBeenLate;

  /** 0 before the first answer. */
  private long distanceNanos;

  /** The time at which all sent pieces would have left at the rate. */
  private long drainedNanos;

  LanePacer(long nowNanos) {
    drainedNanos = nowNanos;
  }

  /** Returns whether the transfer has yet to find the rate of its link. */
  boolean isStarting() {
    return isStarting;
  }

  /** The time until the next piece is due; 0 or less if it may leave now. */
  long waitNanos(long nowNanos) {
    return drainedNanos - nowNanos - BURST_NANOS;
  }

  void sent(int bytes, long nowNanos) {
    double gain = isStarting ? STARTING_GAIN : STEADY_GAIN;
    // A single value may be larger than all earlier windows.
    long nanos = (long) (distanceNanos * Math.min(1, bytes / (gain * peakBytes)));
    drainedNanos = nowNanos + Math.max(0, drainedNanos - nowNanos) + nanos;
  }

  void answered(TransferSample sample, long carriedBytes, boolean hasBeenFull) {
    distanceNanos = sample.distanceNanos();
    double quietNanos = distanceNanos + sample.resendNanos();
    double part = Math.min(1, quietNanos / Math.max(1, sample.tookNanos()));
    peakBytes = Math.max(peakBytes, (long) (part * carriedBytes));
    boolean isLossy = sample.resendNanos() > 0;
    hasBeenLate = !isLossy && (hasBeenLate || sample.isLate(carriedBytes));
    isStarting = !hasBeenFull && (isStarting || isLossy);
  }

  /** Records the end of an idle time. A step may fill the link, and end before its queue stands. */
  void resumed() {
    isStarting &= !hasBeenLate;
  }
}
