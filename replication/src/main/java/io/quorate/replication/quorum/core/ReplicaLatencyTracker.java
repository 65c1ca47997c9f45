package io.quorate.replication.quorum.core;

import io.quorate.core.NodeId;
import io.quorate.core.flow.RoundTripEstimator;
import java.util.HashMap;
import java.util.List;
import java.util.Map;

/**
 * Tracks the response times of the replicas. Fast replicas are asked first, and the others only
 * when the fast replicas take longer than usual. Belongs to one thread.
 */
final class ReplicaLatencyTracker {
  /** The shortest wait before a request is sent again. */
  static final long MIN_RESEND_NANOS = 100_000_000;

  private static final int WINDOW = 256;
  private static final double QUANTILE = 0.99;
  private static final long MIN_HEDGE_DELAY_NANOS = 2_000_000;
  private static final long MAX_HEDGE_DELAY_NANOS = 50_000_000;
  private static final long MAX_SILENCE_NANOS = 500_000_000;
  private static final double WEIGHT = 0.1;

  /** The share of the reads that may ask a second replica for the value while the first is busy. */
  private static final double COPIES_PER_READ = 0.05;

  private static final int MAX_SPARE_COPIES = 4;

  private final NodeId self;
  private final Map<NodeId, Mean> means = new HashMap<>();
  private final long[] recent = new long[WINDOW];
  private int count;
  private double spareCopies = MAX_SPARE_COPIES;
  private long hedgeDelayNanos = 20_000_000;

  /** The moving average of one replica's response times. */
  private static final class Mean {
    final RoundTripEstimator roundTrip = new RoundTripEstimator(MIN_RESEND_NANOS);
    double nanos;
    boolean heard;
    long heardNanos;

    Mean(long firstNanos) {
      this.nanos = firstNanos;
    }
  }

  ReplicaLatencyTracker(NodeId self) {
    this.self = self;
  }

  void answered(NodeId peer, long nanos) {
    if (peer.equals(self)) {
      return;
    }
    Mean mean = meanOf(peer, nanos);
    mean.nanos += WEIGHT * (nanos - mean.nanos);
    recent[count++ % WINDOW] = nanos;
    if (count % WINDOW == 0) {
      long[] sorted = recent.clone();
      java.util.Arrays.sort(sorted);
      hedgeDelayNanos =
          Math.max(
              MIN_HEDGE_DELAY_NANOS,
              Math.min(MAX_HEDGE_DELAY_NANOS, 2 * sorted[(int) (QUANTILE * WINDOW)]));
    }
  }

  /** Records any answer of {@code peer}, even to an operation that has ended. */
  void heard(NodeId peer, long nowNanos) {
    Mean mean = means.get(peer);
    if (mean != null) {
      mean.heard = true;
      mean.heardNanos = nowNanos;
    }
  }

  /** Returns whether {@code peer} has answered lately, so that its other answers are only late. */
  boolean isAnswering(NodeId peer, long nowNanos) {
    Mean mean = means.get(peer);
    return mean != null
        && mean.heard
        && nowNanos - mean.heardNanos < Math.min(MAX_SILENCE_NANOS, mean.roundTrip.timeoutNanos());
  }

  void readBegan() {
    spareCopies = Math.min(MAX_SPARE_COPIES, spareCopies + COPIES_PER_READ);
  }

  /** Returns whether the budget for second copies of values has one left, and takes it. */
  boolean takeSpareCopy() {
    boolean isLeft = spareCopies >= 1;
    spareCopies -= isLeft ? 1 : 0;
    return isLeft;
  }

  /** Records an answer to the last request that was sent to {@code peer}. */
  void measured(NodeId peer, long nanos) {
    if (!peer.equals(self)) {
      meanOf(peer, nanos).roundTrip.answered(nanos);
    }
  }

  /** The time in which all measured {@code replicas} at the positions {@code among} answer. */
  long timeoutNanos(List<NodeId> replicas, long among) {
    long nanos = MIN_RESEND_NANOS;
    for (long left = among; left != 0; left &= left - 1) {
      Mean mean = means.get(replicas.get(Long.numberOfTrailingZeros(left)));
      if (mean != null && mean.roundTrip.smoothedNanos() > 0) {
        nanos = Math.max(nanos, mean.roundTrip.timeoutNanos());
      }
    }
    return nanos;
  }

  /**
   * Records that the replica has delayed an operation. Other replicas are preferred until it
   * answers quickly again.
   */
  void wasSlow(NodeId peer, long nanos) {
    Mean mean = meanOf(peer, nanos);
    mean.nanos = Math.max(mean.nanos, nanos);
  }

  private Mean meanOf(NodeId peer, long firstNanos) {
    Mean mean = means.get(peer);
    if (mean == null) {
      mean = new Mean(firstNanos);
      means.put(peer, mean);
    }
    return mean;
  }

  /** The time to wait for an answer before one more replica is asked. */
  long hedgeDelayNanos() {
    return hedgeDelayNanos;
  }

  /**
   * Chooses one of {@code replicas} at the positions {@code among}: this node if possible, or else
   * the fastest.
   */
  int quickest(List<NodeId> replicas, long among) {
    int best = -1;
    double bestNanos = 0;
    for (long left = among; left != 0; left &= left - 1) {
      int at = Long.numberOfTrailingZeros(left);
      NodeId node = replicas.get(at);
      if (node.equals(self)) {
        return at;
      }
      Mean mean = means.get(node);
      double nanos = mean == null ? 0 : mean.nanos;
      if (best < 0 || nanos < bestNanos) {
        best = at;
        bestNanos = nanos;
      }
    }
    return best;
  }
}
