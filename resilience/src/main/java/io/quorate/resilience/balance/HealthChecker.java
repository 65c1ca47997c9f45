package io.quorate.resilience.balance;

import io.quorate.resilience.Figure;
import io.quorate.resilience.Measured;
import io.quorate.resilience.RealTime;
import io.quorate.resilience.Timer;
import java.time.Duration;
import java.util.Collection;
import java.util.LinkedHashMap;
import java.util.LinkedHashSet;
import java.util.List;
import java.util.Map;
import java.util.Objects;
import java.util.Set;
import java.util.SplittableRandom;
import java.util.concurrent.CompletableFuture;
import java.util.concurrent.CompletionStage;
import java.util.concurrent.ConcurrentHashMap;
import java.util.concurrent.Executor;
import java.util.concurrent.locks.ReentrantLock;
import java.util.function.BooleanSupplier;
import java.util.function.LongSupplier;
import java.util.function.Predicate;

/**
 * Probes targets at intervals and says when one has become healthy or unhealthy. Safe for use by
 * many threads.
 *
 * <p>Each target has a rhythm of its own, jittered from the start, so that probes come spread out
 * and one that hangs delays no other: it times out, its late answer counts for nothing, and the
 * next one goes out in time. The first answer decides at once; after it, it takes {@code rise} good
 * ones or {@code fall} bad ones in a row. A target that fails again soon after it recovered needs
 * twice as many good ones each time, up to eight times as many: a target that flaps stays out.
 *
 * @param <T> a target
 */
public final class HealthChecker<T> implements AutoCloseable {
  /**
   * Checks the health of a target.
   *
   * @param <T> a target
   */
  @FunctionalInterface
  public interface Probe<T> {
    /**
     * Begins one probe. Anything but {@code true} in time is a bad answer: {@code false}, null, a
     * failure, whatever is thrown, or none. A probe that blocks delays no other target. When its
     * time is up, its thread is interrupted; it is called again once it has returned. Give probes
     * that block an executor of their own by {@link #blocking}.
     *
     * @param timeoutNanos when the answer is given up; the stage is then cancelled
     */
    CompletionStage<Boolean> check(T target, long timeoutNanos);
  }

  /**
   * A health check that blocks until it has the answer. An exception counts as {@code false}. A
   * check that outlasts its timeout is interrupted, and is called again once it has returned.
   *
   * @param <T> a target
   * @since 0.5.0
   */
  @FunctionalInterface
  public interface BlockingProbe<T> {
    boolean isHealthy(T target) throws Exception;
  }

  /**
   * Told what the probes find. Calls about one target come one at a time and in order, on the
   * checker's executor; one that blocks delays what is told about its target, and nothing else.
   * What is thrown is logged and goes no further.
   *
   * @param <T> a target
   */
  @FunctionalInterface
  public interface Listener<T> {
    /** The target's health has changed, or is known for the first time. */
    void onHealth(T target, boolean healthy);

    /** One probe has ended; {@code tookNanos} is the timeout if there was no answer. */
    default void onProbe(T target, boolean passed, long tookNanos) {}
  }

  /**
   * Options of the probes.
   *
   * @param interval from the start of one probe to the next
   * @param timeout how long to wait for an answer; at most {@code interval * (1 - jitter)}
   * @param jitter how much each interval varies either way, as a share of it; 0 to below 1
   * @param rise good answers in a row that make an unhealthy target healthy; at least 1
   * @param fall bad answers in a row that make a healthy target unhealthy; at least 1
   */
  public record Options(Duration interval, Duration timeout, double jitter, int rise, int fall) {
    public Options {
      Check.positive("interval", interval);
      Check.positive("timeout", timeout);
      if (!(jitter >= 0 && jitter < 1)) {
        throw new IllegalArgumentException("jitter must be 0 to below 1, was " + jitter);
      }
      if (timeout.toNanos() > interval.toNanos() * (1 - jitter)) {
        throw new IllegalArgumentException(
            "timeout must be at most interval * (1 - jitter), was " + timeout + " with interval "
                + interval + " and jitter " + jitter);
      }
      Check.atLeast("rise", 1, rise);
      Check.atLeast("fall", 1, fall);
    }

    /** Every 2 s with 10 % jitter, 500 ms to answer, 2 good or 3 bad answers to change. */
    public static Options defaults() {
      return new Options(Duration.ofSeconds(2), Duration.ofMillis(500), 0.1, 2, 3);
    }

    public Options withInterval(Duration interval, Duration timeout) {
      return new Options(interval, timeout, jitter, rise, fall);
    }
  }

  /**
   * The results of the probes so far.
   *
   * @param healthy targets that are healthy now
   * @param failed probes that were not passed, those without an answer included
   * @param unanswered probes without an answer in time
   */
  public record Stats(int targets, int healthy, long probes, long failed, long unanswered) {
    private Stats with(HealthWatch<?> watch) {
      return new Stats(
          targets,
          healthy,
          probes + watch.probes(),
          failed + watch.failed(),
          unanswered + watch.unanswered());
    }
  }

  private final HealthWatch.Parts<T> parts;
  private final SplittableRandom random;

  private final ReentrantLock lock = new ReentrantLock();
  // Guarded by the lock.
  private final Map<T, HealthWatch<T>> watches = new LinkedHashMap<>();
  /** Results of the probes of targets that are no longer watched. */
  private Stats past = new Stats(0, 0, 0, 0, 0);
  private boolean closed;

  private HealthChecker(Builder<T> builder) {
    parts =
        new HealthWatch.Parts<>(
            builder.probe,
            builder.options,
            builder.clock,
            builder.timer,
            CallbackExecutorSelector.executor(builder.executor, builder.timer, builder.clock),
            builder.listener,
            builder.credit);
    random = new SplittableRandom(builder.seed);
  }

  /** Begins a checker that asks by {@code probe}; all else has a default. */
  public static <T> Builder<T> builder(Probe<T> probe) {
    return new Builder<>(probe);
  }

  /**
   * A probe that blocks, run on {@code executor}. A check that hangs is interrupted when its time is
   * up. If it ignores that, further checks of its target fail without being started: at most one
   * thread for each target is ever stuck.
   */
  public static <T> Probe<T> blocking(Predicate<? super T> check, Executor executor) {
    Set<T> running = ConcurrentHashMap.newKeySet();
    return (target, timeoutNanos) -> {
      if (!running.add(target)) {
        return CompletableFuture.completedFuture(false);
      }
      CompletableFuture<Boolean> answer = new CompletableFuture<>();
      InterruptibleCall call = new InterruptibleCall();
      answer.whenComplete(
          (good, failure) -> {
            if (answer.isCancelled()) {
              HealthWatch.interrupt(call, target, timeoutNanos);
            }
          });
      try {
        executor.execute(
            () -> {
              try {
                // Checked within the run: a cancellation after this interrupts the check.
                answer.complete(call.run(() -> !answer.isCancelled() && check.test(target)));
              } catch (Exception | Error e) {
                answer.completeExceptionally(e);
              } finally {
                running.remove(target);
              }
            });
      } catch (RuntimeException e) {
        running.remove(target);
        answer.completeExceptionally(e);
      }
      return answer;
    };
  }

  /** A probe that runs {@code check} on the checker's own executor. */
  static <T> Probe<T> probeOf(BlockingProbe<? super T> check) {
    Objects.requireNonNull(check, "check");
    return (target, timeoutNanos) -> {
      try {
        return CompletableFuture.completedFuture(check.isHealthy(target));
      } catch (Exception e) {
        return CompletableFuture.failedFuture(e);
      }
    };
  }

  /** Begins to probe {@code target}; does nothing if it is watched already. */
  public void watch(T target) {
    Objects.requireNonNull(target, "target");
    lock.lock();
    try {
      if (closed) {
        throw new IllegalStateException("the health checker is closed");
      }
      if (!watches.containsKey(target)) {
        HealthWatch<T> watch = new HealthWatch<>(target, parts, random.split());
        watches.put(target, watch);
        watch.start();
      }
    } finally {
      lock.unlock();
    }
  }

  /**
   * Stops probing {@code target}: no listener is told of it once this has returned, unless a
   * listener of this checker itself has called it.
   */
  public void unwatch(T target) {
    unwatch(target, !isTelling());
  }

  private void unwatch(T target, boolean waitForListener) {
    HealthWatch<T> watch;
    lock.lock();
    try {
      watch = watches.remove(target);
    } finally {
      lock.unlock();
    }
    if (watch != null) {
      watch.stop(waitForListener);
      lock.lock();
      try {
        past = past.with(watch);
      } finally {
        lock.unlock();
      }
    }
  }

  /** Two listeners that both stop the checker must not wait for each other. */
  private boolean isTelling() {
    lock.lock();
    try {
      return watches.values().stream().anyMatch(HealthWatch::isTelling);
    } finally {
      lock.unlock();
    }
  }

  /** Watches all of {@code targets} and nothing else. */
  public void watchOnly(Collection<? extends T> targets) {
    Set<T> wanted = new LinkedHashSet<>(targets);
    boolean waitForListener = !isTelling();
    for (T target : watched()) {
      if (!wanted.contains(target)) {
        unwatch(target, waitForListener);
      }
    }
    wanted.forEach(this::watch);
  }

  private List<T> watched() {
    lock.lock();
    try {
      return List.copyOf(watches.keySet());
    } finally {
      lock.unlock();
    }
  }

  /** Returns whether {@code target} is watched and healthy as far as is known. */
  public boolean healthy(T target) {
    lock.lock();
    try {
      HealthWatch<T> watch = watches.get(target);
      return watch != null && watch.healthy();
    } finally {
      lock.unlock();
    }
  }

  /**
   * Returns a condition that holds once a probe that begins after this call has found {@code
   * target} healthy, or the target is not watched.
   */
  BooleanSupplier confirmation(T target) {
    lock.lock();
    try {
      HealthWatch<T> watch = watches.get(target);
      if (watch == null) {
        return () -> true;
      }
      long round = watch.probes();
      return () -> !watch.awaitsProbeAfter(round);
    } finally {
      lock.unlock();
    }
  }

  public Stats stats() {
    lock.lock();
    try {
      Stats stats = past;
      for (HealthWatch<T> watch : watches.values()) {
        stats = stats.with(watch);
      }
      int healthy = (int) watches.values().stream().filter(HealthWatch::healthy).count();
      return new Stats(
          watches.size(), healthy, stats.probes, stats.failed, stats.unanswered);
    } finally {
      lock.unlock();
    }
  }

  /** This checker's figures under {@code name}. */
  public Measured measuredAs(String name) {
    Objects.requireNonNull(name, "name");
    return () ->
        List.of(
            Figure.gauge("resilience.health.targets", () -> stats().targets, "name", name),
            Figure.gauge("resilience.health.healthy", () -> stats().healthy, "name", name),
            Figure.counter("resilience.health.probes", () -> stats().probes, "name", name),
            Figure.counter("resilience.health.failed", () -> stats().failed, "name", name),
            Figure.counter("resilience.health.unanswered", () -> stats().unanswered, "name", name));
  }

  /**
   * Stops probing, leaving no timer behind. Waits for a listener that is being told on another
   * thread, unless it is called by a listener itself; none is told once this has returned.
   */
  @Override
  public void close() {
    lock.lock();
    try {
      closed = true;
    } finally {
      lock.unlock();
    }
    boolean waitForListener = !isTelling();
    watched().forEach(target -> unwatch(target, waitForListener));
  }

  /** Builds a checker from its parts. */
  public static final class Builder<T> {
    private final Probe<T> probe;
    private Options options = Options.defaults();
    private LongSupplier clock = RealTime.clock();
    private Timer timer = RealTime.timer();
    private long seed = RealTime.seed();
    private Executor executor;
    private Listener<? super T> listener = (target, healthy) -> {};
    private boolean credit;

    private Builder(Probe<T> probe) {
      this.probe = Objects.requireNonNull(probe, "probe");
    }

    /** {@link Options#defaults} if not given. */
    public Builder<T> options(Options options) {
      this.options = Objects.requireNonNull(options, "options");
      return this;
    }

    /** Is told what the probes find. */
    public Builder<T> listener(Listener<? super T> listener) {
      this.listener = Objects.requireNonNull(listener, "listener");
      return this;
    }

    /**
     * Another clock and timer than the machine's. Probes and listeners then run on {@link
     * Timer#executor}, which may be in place.
     */
    public Builder<T> time(LongSupplier clock, Timer timer) {
      this.clock = Objects.requireNonNull(clock, "clock");
      this.timer = Objects.requireNonNull(timer, "timer");
      return this;
    }

    /** Runs the probe and the listener. */
    public Builder<T> executor(Executor executor) {
      this.executor = Objects.requireNonNull(executor, "executor");
      return this;
    }

    /** Makes the jitter come out the same each time. */
    public Builder<T> seed(long seed) {
      this.seed = seed;
      return this;
    }

    /**
     * Lets a new target time out {@code fall} times before it is unhealthy: the first probe of a
     * process that is just starting is often slow, and says little about its target.
     */
    Builder<T> credit() {
      credit = true;
      return this;
    }

    /** A checker that watches nothing yet. */
    public HealthChecker<T> build() {
      return new HealthChecker<>(this);
    }
  }
}
