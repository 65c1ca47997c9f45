package io.quorate.resilience.balance;

import io.quorate.resilience.Timer;
import io.quorate.resilience.balance.HealthChecker.Listener;
import io.quorate.resilience.balance.HealthChecker.Options;
import io.quorate.resilience.balance.HealthChecker.Probe;
import io.quorate.resilience.judge.TargetName;
import io.quorate.resilience.judge.TimeoutClassifier;
import java.util.Objects;
import java.util.SplittableRandom;
import java.util.concurrent.CompletionStage;
import java.util.concurrent.Executor;
import java.util.concurrent.TimeUnit;
import java.util.concurrent.TimeoutException;
import java.util.concurrent.locks.ReentrantLock;
import java.util.function.Consumer;
import java.util.function.LongSupplier;
import org.slf4j.Logger;
import org.slf4j.LoggerFactory;

/**
 * The probes of one target. No lock is held while the probe runs; that which is held while the
 * listener is told serves only to have {@link #stop} wait for it.
 */
final class HealthWatch<T> {
  /** Parts shared by the watches of one checker. */
  record Parts<T>(
      Probe<T> probe,
      Options options,
      LongSupplier clock,
      Timer timer,
      Executor executor,
      Listener<? super T> listener,
      boolean credit) {}

  private static final Logger log = LoggerFactory.getLogger(HealthWatch.class);
  private static final Runnable NOTHING = () -> {};
  private static final CallbackFailureLog HUNG = new CallbackFailureLog("health probe");

  private final T target;
  private final Parts<T> parts;
  private final long intervalNanos;
  private final long timeoutNanos;
  private final SplittableRandom random;
  private final Notices<Listener<? super T>> notices;
  private final ReentrantLock telling = new ReentrantLock();
  private final InterruptibleCall call = new InterruptibleCall();

  private final ReentrantLock lock = new ReentrantLock();
  // Guarded by the lock.
  private final Hysteresis hysteresis;
  private boolean waiting;
  /** True if the log says that the target is unhealthy. */
  private boolean reported;
  /** True if a call of the probe has not returned: there is never a second one beside it. */
  private boolean asking;
  private long round;
  private long lastPassedRound;
  private long startNanos;
  private CompletionStage<Boolean> answer;
  private Runnable cancelNext = NOTHING;
  private Runnable cancelTimeout = NOTHING;
  private long failed;
  private long unanswered;

  /** Written under the lock. */
  private volatile boolean stopped;

  HealthWatch(T target, Parts<T> parts, SplittableRandom random) {
    this.target = target;
    this.parts = parts;
    this.random = random;
    intervalNanos = parts.options().interval().toNanos();
    timeoutNanos = parts.options().timeout().toNanos();
    hysteresis = new Hysteresis(parts.options().rise(), parts.options().fall(), parts.credit());
    notices = new Notices<>(parts.listener(), parts.executor());
  }

  void start() {
    lock.lock();
    try {
      // Anywhere in the first interval: targets that are added together are not probed together.
      cancelNext =
          parts.timer().schedule((long) (random.nextDouble() * intervalNanos), this::begin);
    } finally {
      lock.unlock();
    }
  }

  private void begin() {
    // The timer may run this before the timeout of the previous round.
    timeOut(probes());
    long current;
    boolean busy;
    lock.lock();
    try {
      if (stopped) {
        return;
      }
      current = ++round;
      waiting = true;
      startNanos = parts.clock().getAsLong();
      double factor = 1 + parts.options().jitter() * (2 * random.nextDouble() - 1);
      cancelNext = parts.timer().schedule((long) (intervalNanos * factor), this::begin);
      cancelTimeout = parts.timer().schedule(timeoutNanos, () -> timeOut(current));
      busy = asking;
      asking = true;
    } finally {
      lock.unlock();
    }
    if (!busy) {
      elsewhere(() -> ask(current), () -> asked(current, null));
    }
  }

  /** Runs users' code where it delays nobody; {@code refused} if the executor does not take it. */
  private void elsewhere(Runnable task, Runnable refused) {
    try {
      parts.executor().execute(task);
    } catch (RuntimeException e) {
      log.debug("executor refused a health probe's task target={}", TargetName.of(target), e);
      refused.run();
    }
  }

  private void ask(long current) {
    CompletionStage<Boolean> stage = null;
    Throwable thrown = null;
    try {
      stage =
          Objects.requireNonNull(
              call.run(() -> parts.probe().check(target, timeoutNanos)), "probe's stage");
    } catch (Exception | Error e) {
      // An exception from a probe concerns its target, as does a null stage; probing goes on.
      log.debug("health probe failed target={}", TargetName.of(target), e);
      thrown = e;
    }
    if (!asked(current, stage)) {
      cancel(stage);
    } else if (stage == null) {
      end(current, false, false, thrown);
    } else {
      listen(current, stage);
    }
  }

  /** Notes that the probe has returned; false if nobody waits for its answer any more. */
  private boolean asked(long current, CompletionStage<Boolean> stage) {
    lock.lock();
    try {
      asking = false;
      boolean inTime = !stopped && current == round && waiting;
      if (inTime) {
        answer = stage;
      }
      return inTime;
    } finally {
      lock.unlock();
    }
  }

  private void listen(long current, CompletionStage<Boolean> stage) {
    try {
      stage.whenComplete((good, failure) -> end(current, Boolean.TRUE.equals(good), false, failure));
    } catch (RuntimeException | Error e) {
      log.debug("health probe's stage failed target={}", TargetName.of(target), e);
      end(current, false, false, e);
    }
  }

  private void timeOut(long current) {
    end(current, false, true, null);
  }

  /** Interrupts a probe that has not returned in time, and logs the cause. */
  static void interrupt(InterruptibleCall call, Object target, long timeoutNanos) {
    if (call.interrupt()) {
      long millis = TimeUnit.NANOSECONDS.toMillis(timeoutNanos);
      HUNG.add(
          new TimeoutException(
              "interrupted, since it had not returned after " + millis + " ms target=" + TargetName.of(target)));
    }
  }

  private void cancel(CompletionStage<Boolean> late) {
    if (late != null) {
      try {
        late.toCompletableFuture().cancel(true);
      } catch (RuntimeException | Error e) {
        // Not every stage can be cancelled; its answer is not waited for in any case.
        log.debug("health probe not cancelled target={}", TargetName.of(target), e);
      }
    }
  }

  /** {@code failure} is null unless the probe has thrown. */
  private void end(long current, boolean passed, boolean timedOut, Throwable failure) {
    CompletionStage<Boolean> stage;
    lock.lock();
    try {
      if (stopped || current != round || !waiting) {
        return;
      }
      waiting = false;
      stage = answer;
      answer = null;
      cancelTimeout.run();
      lastPassedRound = passed ? current : lastPassedRound;
      failed += passed ? 0 : 1;
      unanswered += timedOut ? 1 : 0;
      boolean changed =
          hysteresis.accept(passed, timedOut || TimeoutClassifier.isTimeout(failure));
      boolean healthy = hysteresis.healthy();
      long tookNanos =
          timedOut ? timeoutNanos : Math.max(0, parts.clock().getAsLong() - startNanos);
      tell(listener -> listener.onProbe(target, passed, tookNanos));
      // Not tied to a change, since a new target that fails its probes has never been healthy.
      if (healthy ? reported : !passed && !reported) {
        reported = !healthy;
        notices.add(listener -> logHealth(healthy, timedOut, failure));
      }
      if (changed) {
        tell(listener -> listener.onHealth(target, healthy));
      }
    } finally {
      lock.unlock();
    }
    notices.deliver();
    if (timedOut) {
      interrupt(call, target, timeoutNanos);
      if (stage != null) {
        elsewhere(() -> cancel(stage), () -> cancel(stage));
      }
    }
  }

  private void logHealth(boolean healthy, boolean timedOut, Throwable failure) {
    if (healthy) {
      log.info("replica is healthy again target={}", TargetName.of(target));
    } else if (failure != null) {
      log.warn("replica is unhealthy target={} reason={}", TargetName.of(target), failure.toString(), failure);
    } else {
      String reason =
          timedOut
              ? "the probe did not answer within " + parts.options().timeout()
              : "the probe did not return true";
      log.warn("replica is unhealthy target={} reason={}", TargetName.of(target), reason);
    }
  }

  private void tell(Consumer<Listener<? super T>> notice) {
    notices.add(
        listener -> {
          telling.lock();
          try {
            if (!stopped) {
              notice.accept(listener);
            }
          } finally {
            telling.unlock();
          }
        });
  }

  /** Returns whether the calling thread is the listener's, being told by this watch. */
  boolean isTelling() {
    return telling.isHeldByCurrentThread();
  }

  /**
   * Ends the probes.
   *
   * @param waitForListener whether to wait for a listener that is being told
   */
  void stop(boolean waitForListener) {
    CompletionStage<Boolean> late;
    lock.lock();
    try {
      stopped = true;
      cancelNext.run();
      cancelTimeout.run();
      late = answer;
      answer = null;
    } finally {
      lock.unlock();
    }
    cancel(late);
    if (waitForListener) {
      telling.lock();
      telling.unlock();
    }
  }

  boolean healthy() {
    lock.lock();
    try {
      return hysteresis.healthy();
    } finally {
      lock.unlock();
    }
  }

  /** Returns true if no later probe than {@code formerRound} has yet found the target healthy. */
  boolean awaitsProbeAfter(long formerRound) {
    lock.lock();
    try {
      return !stopped && (lastPassedRound <= formerRound || !hysteresis.healthy());
    } finally {
      lock.unlock();
    }
  }

  long probes() {
    lock.lock();
    try {
      return round;
    } finally {
      lock.unlock();
    }
  }

  long failed() {
    lock.lock();
    try {
      return failed;
    } finally {
      lock.unlock();
    }
  }

  long unanswered() {
    lock.lock();
    try {
      return unanswered;
    } finally {
      lock.unlock();
    }
  }
}
