package io.quorate.replication.training.core;

import io.quorate.core.NodeId;
import java.time.Duration;
import java.util.Map;
import java.util.Set;
import java.util.TreeMap;
import java.util.function.IntPredicate;

/**
 * Suspends workers whose work has failed, so that a machine with a broken device or a missing file
 * does not use up all attempts of a shard.
 *
 * <p>A suspension lasts until other workers have repeated the failed work, but for at most half of
 * the step time-out, since the others may hang. Each further failure in a row adds a pause that
 * doubles. If all workers are suspended, those with the fewest failures get work.
 *
 * <p>If the same work fails again, the cause is probably common to all workers, such as an outage
 * of the storage. Then no worker gets work for a pause, which doubles too.
 */
final class WorkerSuspensionPolicy {
  private static final long FIRST_PAUSE_NANOS = Duration.ofSeconds(1).toNanos();
  private static final long LONGEST_PAUSE_NANOS = Duration.ofMinutes(1).toNanos();

  private static final class Worker {
    /** Suspensions since the last result that entered the model; at least 1. */
    int failures;

    /** The shard and the time of the failure that began the last suspension. */
    int shard;

    long failedNanos;
    boolean suspended;

    /** A result has arrived after the last suspension; it may yet prove to be unusable. */
    boolean delivered;
  }

  private final Map<NodeId, Worker> failing = new TreeMap<>();
  private final long longestNanos;

  /** True from a repeated failure until {@link #resumeNanos}. */
  private boolean paused;

  private long resumeNanos;

  WorkerSuspensionPolicy(Duration stepTimeout) {
    this.longestNanos = stepTimeout.toNanos() / 2;
  }

  private static long pauseNanos(int failures) {
    return failures == 1
        ? 0
        : Math.min(FIRST_PAUSE_NANOS << Math.min(failures - 2, 16), LONGEST_PAUSE_NANOS);
  }

  /**
   * Records that worker {@code id} has failed on {@code shard}, which has now failed {@code times}
   * times.
   */
  void failed(NodeId id, int shard, int times, long nowNanos) {
    if (times > 1) {
      paused = true;
      resumeNanos = nowNanos + Math.min(pauseNanos(times), longestNanos / 8);
    }
    Worker worker = failing.computeIfAbsent(id, unused -> new Worker());
    // Several lanes that fail together count once.
    if (!worker.suspended) {
      worker.failures++;
      worker.shard = shard;
      worker.failedNanos = nowNanos;
      worker.suspended = true;
    }
    worker.delivered = false;
  }

  /** Ends the suspensions that are over; {@code unrepeated} is true for a shard not yet redone. */
  void readmit(IntPredicate unrepeated, long nowNanos) {
    paused = paused && nowNanos - resumeNanos < 0;
    for (Worker worker : failing.values()) {
      long passed = nowNanos - worker.failedNanos;
      if (passed >= longestNanos
          || (passed >= pauseNanos(worker.failures) && !unrepeated.test(worker.shard))) {
        worker.suspended = false;
      }
    }
  }

  /** Returns how many of all {@code workers} share the work; at least 1. */
  int available(int workers) {
    return Math.max(1, workers - suspended());
  }

  /** Returns whether {@code id}, one of {@code workers}, may get work. */
  boolean admits(NodeId id, int workers) {
    if (paused) {
      return false;
    }
    Worker worker = failing.get(id);
    return worker == null
        || !worker.suspended
        || (suspended() >= workers
            && failing.values().stream().allMatch(other -> other.failures >= worker.failures));
  }

  private int suspended() {
    return failing.isEmpty()
        ? 0
        : (int) failing.values().stream().filter(worker -> worker.suspended).count();
  }

  /** Ends the suspension of a worker that got work, since it may own that shard from now on. */
  void assigned(NodeId id) {
    Worker worker = failing.get(id);
    if (worker != null) {
      worker.suspended = false;
    }
  }

  void delivered(NodeId id) {
    Worker worker = failing.get(id);
    if (worker != null && !worker.suspended) {
      worker.delivered = true;
    }
  }

  /** Clears the failures of the workers whose results have entered the model. */
  void reduced() {
    failing.values().removeIf(worker -> worker.delivered);
  }

  /** Removes the workers that are not among the {@code present} ones. */
  void retain(Set<NodeId> present) {
    failing.keySet().retainAll(present);
  }
}
