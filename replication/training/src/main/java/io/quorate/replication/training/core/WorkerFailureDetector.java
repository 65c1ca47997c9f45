package io.quorate.replication.training.core;

import java.time.Duration;

/**
 * Decides which workers are lost. On a busy link, a worker's messages wait behind the pieces of
 * large transfers. An unreachable worker therefore gets more time while such pieces keep moving.
 */
final class WorkerFailureDetector {
  /** The multiple of the time-out after which a worker is lost even if the link is busy. */
  private static final int BUSY_FACTOR = 10;

  private final long timeoutNanos;
  private long pieceNanos;

  WorkerFailureDetector(Duration workerTimeout, long nowNanos) {
    this.timeoutNanos = workerTimeout.toNanos();
    this.pieceNanos = nowNanos - timeoutNanos;
  }

  /** Records a piece of a transfer that takes several. */
  void piece(long nowNanos) {
    pieceNanos = nowNanos;
  }

  boolean isLost(long heardNanos, long nowNanos) {
    long unreachableNanos = nowNanos - heardNanos;
    boolean busy = nowNanos - pieceNanos < timeoutNanos;
    return unreachableNanos / (busy ? BUSY_FACTOR : 1) > timeoutNanos;
  }
}
