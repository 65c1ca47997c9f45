package io.quorate.resilience.balance;

import io.quorate.resilience.Verdict;
import io.quorate.resilience.judge.FailureRateComparison;
import java.util.Optional;
import java.util.Set;
import java.util.concurrent.locks.ReentrantLock;

/**
 * Compares the calls of a redeployed replica with those of its peers during the soak time of a
 * deployment. Thread-safe.
 */
final class DeploymentSoakMonitor<T> {
  /** A replica that gets none of this many calls is not in use, in another zone for example. */
  private static final int PASSED_OVER = 1_000;

  /** Fewer calls are no reason to stop a deployment. */
  private static final int MIN_CALLS = 3;

  private final Set<T> candidates;
  private final ReentrantLock lock = new ReentrantLock();
  private final FailureRateComparison comparison;
  private long answers;
  private long peerCalls;
  private long peerAnswers;

  DeploymentSoakMonitor(Set<T> candidates, long nowNanos) {
    this.candidates = candidates;
    this.comparison = new FailureRateComparison(nowNanos);
  }

  void add(T target, Verdict verdict, long nowNanos) {
    boolean isAnswer = verdict == Verdict.ANSWERED;
    boolean counts = isAnswer || verdict.isAgainstTarget();
    lock.lock();
    try {
      if (candidates.contains(target)) {
        answers += isAnswer ? 1 : 0;
        if (counts) {
          comparison.addCandidate(!isAnswer, nowNanos);
        }
      } else {
        peerCalls++;
        peerAnswers += isAnswer ? 1 : 0;
        if (counts) {
          comparison.addPeer(!isAnswer);
        }
      }
    } finally {
      lock.unlock();
    }
  }

  /**
   * The result so far; empty if the replica gets no traffic to be judged by.
   *
   * @param picks the calls that the replica has received, including those in flight
   * @param isLast whether the time is up. A replica is then worse if its share of answered calls is
   *     below two thirds of its peers', which includes one that hangs or calls every request
   *     invalid
   */
  Optional<FailureRateComparison.Result> result(long picks, boolean isLast) {
    lock.lock();
    try {
      if (picks == 0 && (peerCalls == 0 || peerCalls >= PASSED_OVER)) {
        return Optional.empty();
      }
      boolean answersFew = picks >= MIN_CALLS && 3 * answers * peerCalls < 2 * peerAnswers * picks;
      boolean isSilent = picks > 0 && answers == 0 && peerAnswers >= PASSED_OVER / 10;
      return Optional.of(
          isLast && (answersFew || isSilent)
              ? FailureRateComparison.Result.WORSE
              : comparison.result());
    } finally {
      lock.unlock();
    }
  }

  /** The reason for a bad result, after the replica has received {@code picks} calls. */
  String describe(long picks) {
    lock.lock();
    try {
      return comparison.result() == FailureRateComparison.Result.WORSE
          ? answers + " answers; " + comparison
          : "it answered "
              + answers
              + " of "
              + picks
              + " calls, against "
              + peerAnswers
              + " of "
              + peerCalls
              + " elsewhere";
    } finally {
      lock.unlock();
    }
  }
}
