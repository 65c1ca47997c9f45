package io.quorate.core.flow;

/** The highest rate at which a transfer's bytes were answered lately. Not thread-safe. */
final class PeakRateEstimator {
  /** A sample spans several round trips, since answers may arrive in bursts. */
  private static final int SAMPLE_TRIPS = 4;

  /** The peak fades, since the link may have become narrower. */
  private static final double HALF_LIFE_NANOS = 500e6;

  private double bytesPerNano;
  private long sampleBytes;

  /** The time at which the oldest piece of the present sample was sent. */
  private long fromNanos;

  private long fadedNanos;

  /** Counts an answer; {@code tripNanos} is the round trip of the empty link. */
  void answered(CongestionWindow.Piece piece, long nowNanos, long tripNanos) {
    if (sampleBytes == 0 || piece.sentNanos() - fromNanos < 0) {
      fromNanos = piece.sentNanos();
    }
    sampleBytes += piece.bytes();
    // All pieces but one have crossed the link within this time, however late their answers were.
    long nanos = nowNanos - fromNanos - tripNanos;
    if (nanos >= SAMPLE_TRIPS * tripNanos) {
      double halfLives = Math.max(0, nowNanos - fadedNanos) / HALF_LIFE_NANOS;
      double faded = bytesPerNano * StrictMath.pow(0.5, halfLives);
      bytesPerNano = Math.max(faded, (double) (sampleBytes - piece.bytes()) / nanos);
      sampleBytes = 0;
      fadedNanos = nowNanos;
    }
  }

  /** The bytes that the link carries in {@code nanos} at the peak rate. */
  long bytesIn(long nanos) {
    return (long) (bytesPerNano * nanos);
  }
}
