package io.quorate.resilience.balance;

import io.quorate.resilience.Timer;
import io.quorate.resilience.judge.TargetName;
import java.time.Duration;
import java.util.Collection;
import java.util.Collections;
import java.util.LinkedHashMap;
import java.util.LinkedHashSet;
import java.util.List;
import java.util.Map;
import java.util.Objects;
import java.util.Set;
import java.util.SplittableRandom;
import java.util.concurrent.CancellationException;
import java.util.concurrent.CompletableFuture;
import java.util.concurrent.Executor;
import java.util.concurrent.locks.ReentrantLock;
import java.util.function.Consumer;
import java.util.function.LongSupplier;
import java.util.stream.Collectors;
import org.slf4j.Logger;
import org.slf4j.LoggerFactory;

/**
 * Calls a resolver at intervals and on request, and passes on the replicas that it returns. Only
 * one call runs at a time; all requests made meanwhile lead to one further call.
 */
final class ResolverPoller<T> {
  private static final Logger log = LoggerFactory.getLogger(ResolverPoller.class);

  private static final double JITTER = 0.1;
  private static final long FIRST_RETRY_NANOS = 1_000_000_000;

  /**
   * The number of consecutive results without a common target after which the targets seem to lack
   * {@code equals}.
   */
  private static final int SUSPICIOUS = 3;

  /** A resolver that takes longer than this and the interval is interrupted and called again. */
  private static final long TIMEOUT_NANOS = 30_000_000_000L;

  private final Resolver<T> resolver;
  private final long intervalNanos;
  private final Consumer<Collection<Replica<T>>> members;
  private final LongSupplier clock;
  private final Timer timer;
  private final Executor executor;

  private final ReentrantLock lock = new ReentrantLock();
  // Guarded by the lock.
  private final SplittableRandom random;
  private CompletableFuture<Void> current;
  private CompletableFuture<Void> next;
  private Runnable cancelNext = () -> {};
  private int failuresInRow;
  private int callsSinceHurry = Integer.MAX_VALUE;

  // Used by one call of the resolver at a time.
  private Set<T> lastTargets = Set.of();
  private int allNewInRow;

  /** Written under the lock. */
  private volatile boolean closed;

  private volatile long failures;
  private volatile long resolvedAtNanos;

  ResolverPoller(
      Resolver<T> resolver,
      Duration interval,
      Consumer<Collection<Replica<T>>> members,
      LongSupplier clock,
      Timer timer,
      Executor executor,
      long seed) {
    this.resolver = resolver;
    this.intervalNanos = interval.toNanos();
    this.members = members;
    this.clock = clock;
    this.timer = timer;
    this.executor = executor;
    this.random = new SplittableRandom(seed);
    this.resolvedAtNanos = clock.getAsLong();
  }

  /** Calls the resolver now, or once more if a call is running: its result may be outdated. */
  CompletableFuture<Void> refresh() {
    CompletableFuture<Void> answer;
    lock.lock();
    try {
      if (closed) {
        return CompletableFuture.failedFuture(new CancellationException("the balancer is closed"));
      }
      if (current != null) {
        next = next == null ? new CompletableFuture<>() : next;
        return next.copy();
      }
      cancelNext.run();
      current = new CompletableFuture<>();
      answer = current;
    } finally {
      lock.unlock();
    }
    CompletableFuture<Void> copy = answer.copy();
    begin();
    return copy;
  }

  private void begin() {
    try {
      executor.execute(this::ask);
    } catch (RuntimeException e) {
      end(e);
    }
  }

  private void ask() {
    Throwable failure = null;
    InterruptibleCall call = new InterruptibleCall();
    Runnable cancelInterrupt =
        timer.schedule(Math.max(intervalNanos, TIMEOUT_NANOS), call::interrupt);
    try {
      Collection<Replica<T>> named =
          Objects.requireNonNull(call.run(resolver::resolve), "replicas");
      if (named.isEmpty()) {
        throw new IllegalStateException("the resolver returned no replica");
      }
      members.accept(distinct(named));
      compare(named);
    } catch (Exception | Error e) {
      // Failed user code: the replicas stay, and the resolver is called again.
      failure = e;
    } finally {
      cancelInterrupt.run();
    }
    end(failure);
  }

  /** Registries may list an instance twice, even with different weights: the first one counts. */
  static <T> List<Replica<T>> distinct(Collection<Replica<T>> named) {
    Map<T, Replica<T>> byTarget = new LinkedHashMap<>();
    named.forEach(replica -> byTarget.putIfAbsent(replica.target(), replica));
    return List.copyOf(byTarget.values());
  }

  /** Warns if no target is ever recognised: the balancer then forgets latencies and ejections. */
  private void compare(Collection<Replica<T>> named) {
    Set<T> targets =
        named.stream().map(Replica::target).collect(Collectors.toCollection(LinkedHashSet::new));
    boolean isAllNew = !lastTargets.isEmpty() && Collections.disjoint(lastTargets, targets);
    lastTargets = targets;
    allNewInRow = isAllNew ? allNewInRow + 1 : 0;
    if (allNewInRow == SUSPICIOUS) {
      log.warn(
          "the resolver returns other targets each time, so that dead replicas are not recognised;"
              + " their class may lack equals and hashCode resolver={} class={}",
          TargetName.of(resolver),
          targets.iterator().next().getClass().getName());
    }
  }

  /**
   * Calls the resolver now, and then at growing intervals: calls are failing, so replicas may have
   * moved. Has no effect until the interval is back to normal.
   */
  void hurry() {
    lock.lock();
    try {
      if (closed || current != null || soonNanos(callsSinceHurry) < intervalNanos) {
        return;
      }
      callsSinceHurry = 0;
      cancelNext.run();
      cancelNext = timer.schedule(0, this::refresh);
    } finally {
      lock.unlock();
    }
  }

  private static long soonNanos(int calls) {
    return FIRST_RETRY_NANOS << Math.min(calls, 16);
  }

  private void end(Throwable failure) {
    CompletableFuture<Void> answered;
    boolean again;
    lock.lock();
    try {
      count(failure);
      answered = current;
      current = next;
      next = null;
      again = current != null && !closed;
      if (!again && !closed) {
        cancelNext = timer.schedule(delayNanos(), this::refresh);
      }
    } finally {
      lock.unlock();
    }
    if (again) {
      begin();
    }
    if (failure == null) {
      answered.complete(null);
    } else {
      answered.completeExceptionally(failure);
    }
  }

  private void count(Throwable failure) {
    if (failure == null) {
      failuresInRow = 0;
      resolvedAtNanos = clock.getAsLong();
      return;
    }
    failures++;
    if (failuresInRow++ == 0) {
      log.warn(
          "replicas not resolved, keeping the last known ones resolver={}",
          TargetName.of(resolver),
          failure);
    } else {
      log.debug(
          "replicas not resolved resolver={} failures={}",
          TargetName.of(resolver),
          failuresInRow,
          failure);
    }
  }

  /** The first delays after a failure are shorter: the service may be starting at the same time. */
  private long delayNanos() {
    int calls = failuresInRow > 0 ? failuresInRow - 1 : callsSinceHurry;
    callsSinceHurry = Math.min(callsSinceHurry, 16) + 1;
    long nanos = Math.min(intervalNanos, soonNanos(calls));
    return (long) (nanos * (1 + JITTER * (2 * random.nextDouble() - 1)));
  }

  /** The number of times that the resolver has failed or returned no replica. */
  long failures() {
    return failures;
  }

  /** Time since the replicas were last confirmed, or since the start. */
  long ageNanos() {
    return Math.max(0, clock.getAsLong() - resolvedAtNanos);
  }

  /** Stops. The result of a running call is still passed on: it may contain new clients. */
  void close() {
    CompletableFuture<Void> waiting;
    lock.lock();
    try {
      closed = true;
      cancelNext.run();
      waiting = next;
      next = null;
    } finally {
      lock.unlock();
    }
    if (waiting != null) {
      waiting.completeExceptionally(new CancellationException("the balancer is closed"));
    }
  }
}
