package io.quorate.models;

import io.quorate.core.future.FutureCombinators;
import io.quorate.resilience.Deadline;
import io.quorate.resilience.Verdict;
import java.util.Optional;
import java.util.OptionalLong;
import java.util.concurrent.CancellationException;
import java.util.concurrent.CompletableFuture;
import java.util.concurrent.TimeoutException;
import java.util.concurrent.atomic.AtomicBoolean;

/**
 * One call during a trial. If the user has the version on trial and that version fails or is late,
 * the stable version answers. The same holds for an answer with NaN or Infinity in place of the
 * stable version's numbers. If the call is a pair, both versions compute it at once. Thread-safe.
 */
final class TrialCall<T> {
  /** Once the caller has its answer, the rest of a pair gets this time, or ten times the call's. */
  private static final long GRACE_NANOS = 1_000_000_000L;

  /** Computes the call. */
  interface Computation<T> {
    /** {@code isCopy} is true for a computation that only the trial needs. */
    CompletableFuture<ModelRegistry.Answer<T>> call(boolean isCopy);
  }

  /** The call to one version, and the times of that version's batches. */
  record Version<T>(Computation<T> computation, BatchTimeTracker times) {
    CompletableFuture<ModelRegistry.Answer<T>> call(boolean isCopy) {
      return computation.call(isCopy);
    }
  }

  /** One version's part of the call. Completing its result ends the computation. */
  private final class Leg {
    final Version<T> version;
    final CompletableFuture<ModelRegistry.Answer<T>> result = new CompletableFuture<>();
    final CompletableFuture<ReplicaTrial.Outcome> outcome = new CompletableFuture<>();
    final AtomicBoolean isBegun = new AtomicBoolean();
    volatile long beganNanos = context.scope().nowNanos();

    /** Set before the outcome and the result complete. */
    volatile NonFiniteCount nonFinite = NonFiniteCount.NONE;

    Leg(Version<T> version) {
      this.version = version;
    }

    void begin(boolean isCopy) {
      if (!result.isDone() && isBegun.compareAndSet(false, true)) {
        beganNanos = context.scope().nowNanos();
        Optional<BatchTimeTracker.Stopwatch> watch =
            isPair ? Optional.of(version.times.time(input)) : Optional.empty();
        CompletableFuture<ModelRegistry.Answer<T>> call =
            FutureCombinators.begun(() -> version.call(isCopy));
        result.whenComplete((value, failure) -> FutureCombinators.settle(call, value, failure));
        call.whenComplete((value, failure) -> {
          // Timed first, since completing the result runs the caller's code.
          long nowNanos = context.scope().nowNanos();
          ReplicaTrial.Outcome ended =
              new ReplicaTrial.Outcome(
                  Verdict.of(call),
                  nowNanos - beganNanos,
                  watch.map(BatchTimeTracker.Stopwatch::stop).orElse(OptionalLong.empty()),
                  failure == null ? 0 : version.times.runningNanosPerInput(nowNanos),
                  Optional.ofNullable(failure));
          if (failure == null) {
            // Scanned before the caller gets the answer, which it may change.
            nonFinite = NonFiniteCount.orNone(value.value());
          }
          outcome.complete(ended);
          FutureCombinators.settle(result, value, failure);
        });
      }
    }

    /** The outcome, as a failure if only the other version has answered with finite numbers. */
    ReplicaTrial.Outcome comparedWith(Leg other) {
      ReplicaTrial.Outcome ended = outcome.join();
      return nonFinite
          .excessOver(other.nonFinite)
          .map(excess -> ended.asFailure(excess + " where the other version has numbers"))
          .orElse(ended);
    }

    void abandon(Throwable reason) {
      if (isBegun.compareAndSet(false, true)) {
        outcome.complete(ReplicaTrial.Outcome.NOT_BEGUN);
      }
      result.completeExceptionally(reason);
    }
  }

  private final RegistryContext context;
  private final ReplicaTrial trial;
  private final Leg own;
  private final Leg stable;
  private final CompletableFuture<ModelRegistry.Answer<T>> answer = new CompletableFuture<>();
  private final Object input;
  private volatile boolean isPair;

  TrialCall(
      RegistryContext context,
      ReplicaTrial trial,
      Object input,
      Version<T> own,
      Version<T> stable) {
    this.input = input;
    this.context = context;
    this.trial = trial;
    this.own = new Leg(own);
    this.stable = new Leg(stable);
  }

  /**
   * Answers a call.
   *
   * @param isTaken true if the user has the version on trial
   */
  CompletableFuture<ModelRegistry.Answer<T>> answer(
      boolean isTaken, boolean isCopy, Deadline deadline) {
    boolean beginsPair = trial.beginPair(context.scope().nowNanos());
    if (!beginsPair && !isTaken) {
      return stable.version.call(isCopy);
    }
    if (isTaken) {
      preferOwn(isCopy, deadline);
    } else {
      FutureCombinators.pipe(stable.result, answer);
    }
    if (beginsPair) {
      pair(isCopy || !isTaken, isCopy || isTaken);
    } else {
      abandonWithCaller();
      beginOwn(isCopy);
    }
    return answer;
  }

  /** Answers on a replica that does not have the stable version. */
  CompletableFuture<ModelRegistry.Answer<T>> answerAlone(boolean isCopy) {
    own.outcome.thenAccept(trial::countUnpaired);
    FutureCombinators.pipe(own.result, answer);
    abandonWithCaller();
    beginOwn(isCopy);
    return answer;
  }

  /** Computes a pair that has no caller. */
  CompletableFuture<Void> compare() {
    FutureCombinators.pipe(stable.result, answer);
    return pair(true, true);
  }

  private CompletableFuture<Void> pair(boolean isOwnCopy, boolean isStableCopy) {
    isPair = true;
    long beganNanos = context.scope().nowNanos();
    CompletableFuture<Void> judged =
        own.outcome.runAfterBoth(
            stable.outcome,
            () -> {
              trial.learn(stable.nonFinite);
              trial.endPair(
                  own.comparedWith(stable), stable.comparedWith(own), context.scope().nowNanos());
            });
    answer.whenComplete((value, failure) -> {
      if (!judged.isDone()) {
        long graceNanos = Math.max(GRACE_NANOS, 10 * (context.scope().nowNanos() - beganNanos));
        judged.thenRun(
            context
                .timer()
                .schedule(
                    graceNanos,
                    () ->
                        abandon(new TimeoutException("the other version has answered long ago"))));
      }
    });
    if (isStableCopy) {
      beginOwn(isOwnCopy);
      stable.begin(true);
    } else {
      stable.begin(false);
      beginOwn(true);
    }
    return judged;
  }

  private void beginOwn(boolean isCopy) {
    CompletableFuture<Void> recorded = trial.activity.enter();
    own.outcome.thenRun(trial.activity::exit);
    // The model's check is users' code, which must not run on the event loop.
    recorded.thenRunAsync(
        () -> own.begin(isCopy), recorded.isDone() ? Runnable::run : context.timer().executor());
  }

  private void preferOwn(boolean isCopy, Deadline deadline) {
    long hedgeNanos = trial.hedgeNanos(deadline);
    StableQueueEstimator.Estimate estimate =
        trial.beginCall(own.version.times, context.scope().nowNanos());
    own.outcome.thenAccept(outcome -> {
      boolean isMissed =
          outcome.nanos() >= hedgeNanos
              || outcome.verdict() == Verdict.REFUSED
              || outcome.verdict() == Verdict.TIMED_OUT;
      trial.endCall(
          estimate, outcome.nanos(), isMissed ? OptionalLong.of(hedgeNanos) : OptionalLong.empty());
    });
    Runnable rescue =
        () -> {
          stable.begin(isCopy);
          stable.result.thenAccept(answer::complete);
        };
    Runnable cancelHedge = context.timer().schedule(hedgeNanos, rescue);
    own.result.whenComplete((value, failure) -> {
      cancelHedge.run();
      if (failure == null && trial.isUnusual(own.nonFinite)) {
        stable.begin(true);
        stable.result.whenComplete((other, second) ->
            answer.complete(
                second == null && own.nonFinite.excessOver(stable.nonFinite).isPresent()
                    ? other
                    : value));
      } else if (failure == null) {
        answer.complete(value);
      } else if (!answer.isDone()) {
        rescue.run();
        stable.result.whenComplete((answered, second) -> {
          if (second != null) {
            answer.completeExceptionally(
                Verdict.of(stable.result) == Verdict.INVALID ? failure : second);
          }
        });
      }
    });
  }

  private void abandonWithCaller() {
    answer.whenComplete((value, failure) -> {
      if (!own.result.isDone() || (stable.isBegun.get() && !stable.result.isDone())) {
        abandon(
            failure != null
                ? failure
                : new CancellationException("the other version has answered"));
      }
    });
  }

  private void abandon(Throwable reason) {
    own.abandon(reason);
    stable.abandon(reason);
  }
}
