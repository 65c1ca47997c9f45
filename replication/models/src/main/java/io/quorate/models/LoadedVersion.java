package io.quorate.models;

import java.util.OptionalLong;

/** A version that can take calls. Thread-safe. */
final class LoadedVersion {
  private static final long RETENTION_NANOS = 600_000_000_000L;

  final ModelVersionMetrics meters;
  final BatchTimeTracker times;
  final NanAnswerMonitor nans = new NanAnswerMonitor();

  /** False after a rollback. */
  volatile boolean isOffered;

  private volatile OptionalLong namedNanos = OptionalLong.empty();

  LoadedVersion(ModelVersionMetrics meters, BatchTimeTracker times) {
    this.meters = meters;
    this.times = times;
  }

  /** Records a caller that asks for this version by name; false if it must not get the version. */
  boolean retain(long nowNanos) {
    namedNanos = OptionalLong.of(nowNanos);
    return isOffered;
  }

  boolean isRetained(long nowNanos) {
    OptionalLong last = namedNanos;
    return isOffered && last.isPresent() && nowNanos - last.getAsLong() < RETENTION_NANOS;
  }
}
