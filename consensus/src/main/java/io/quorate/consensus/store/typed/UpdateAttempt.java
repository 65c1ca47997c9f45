package io.quorate.consensus.store.typed;

import static java.util.concurrent.TimeUnit.SECONDS;

import io.quorate.consensus.store.typed.PendingUpdate.Step;
import io.quorate.consensus.store.typed.UpdatedKey.Stored;
import io.quorate.core.EventLoop;
import io.quorate.core.IndeterminateException;
import io.quorate.core.RefusedException;
import io.quorate.core.callback.ReplyFuture;
import io.quorate.core.future.FailureInspector;
import io.quorate.core.future.FutureCombinators;
import io.quorate.core.lifecycle.Scope;
import java.time.Duration;
import java.time.temporal.ChronoUnit;
import java.util.ArrayList;
import java.util.List;
import java.util.Optional;
import java.util.concurrent.CompletableFuture;
import java.util.function.BiConsumer;
import java.util.function.Consumer;
import java.util.function.Supplier;

/**
 * Applies the functions of several updates to one read of their key, and writes the results. The
 * last result has a write of its own, and all others share the write before it. No caller can
 * therefore use a shared version to replace a value that it has not seen. Owned by the scope.
 */
final class UpdateAttempt {
  /** No further function begins after this time, so that slow ones do not delay the first. */
  private static final long COMPUTING_NANOS = 100_000_000;

  /** A function that takes longer may be waiting for another update. */
  private static final long SLOW_SECONDS = 1;

  private static final long BLOCKED_SECONDS = 30;

  private final Scope scope;
  private final List<PendingUpdate<?>> updates;
  private final UpdatedKey key;
  private final Runnable whenSlow;
  private final List<Step<?>> steps = new ArrayList<>();

  /** Completes with true if another write came first. Updates without a result stay open. */
  private final CompletableFuture<Boolean> ended = new CompletableFuture<>();

  private long readNanos;
  private boolean mayExpire;

  /** Limits the time of the functions; null until the read has ended. */
  private EventLoop.Timer limit;

  /**
   * Creates an attempt. Updates that it leaves open have had no effect.
   *
   * @param whenSlow runs if the attempt spends its time in a function, and not in the store
   */
  UpdateAttempt(Scope scope, List<PendingUpdate<?>> updates, Runnable whenSlow) {
    this.scope = scope;
    this.updates = updates;
    this.key = updates.getFirst().key;
    this.whenSlow = whenSlow;
  }

  CompletableFuture<Boolean> run() {
    then(
        key::read,
        (found, failure) -> {
          if (failure != null) {
            fail(updates, failure);
          } else {
            readNanos = scope.nowNanos();
            mayExpire = found.filter(Stored::mayExpire).isPresent();
            long version = found.map(Stored::version).orElse(0L);
            limit = scope.later(SECONDS.toNanos(SLOW_SECONDS), () -> noteSlowFunction(version));
            compute(version, found.map(Stored::value));
          }
        });
    return ended;
  }

  private void noteSlowFunction(long version) {
    whenSlow.run();
    long leftNanos = SECONDS.toNanos(BLOCKED_SECONDS - SLOW_SECONDS);
    limit = scope.later(leftNanos, () -> abandonFunction(version));
  }

  /** Refuses the update whose function is running, and writes the results before it. */
  private void abandonFunction(long version) {
    String reason = "the function of the update has blocked for " + BLOCKED_SECONDS + " seconds";
    updates.get(steps.size()).fail(new RefusedException(reason));
    askTimeLeft(version);
  }

  private <T> void then(Supplier<CompletableFuture<T>> call, BiConsumer<T, Throwable> next) {
    scope.then(ReplyFuture.direct(FutureCombinators.begun(call)), next);
  }

  private void compute(long version, Optional<byte[]> value) {
    if (steps.size() == updates.size()
        || (!steps.isEmpty() && scope.nowNanos() - readNanos > COMPUTING_NANOS)) {
      limit.cancel();
      askTimeLeft(version);
      return;
    }
    PendingUpdate<?> update = updates.get(steps.size());
    scope.then(
        update.apply(value),
        (step, never) -> {
          if (!update.ended.isDone()) {
            steps.add(step);
            compute(version, step.writes() ? Optional.of(step.change().encoded()) : value);
          }
        });
  }

  private void askTimeLeft(long version) {
    if (lastWriter(steps) < 0) {
      confirm(steps, version);
      ended.complete(false);
    } else if (!mayExpire) {
      writeAll(version, Duration.ZERO);
    } else {
      then(
          key::timeLeft,
          (left, failure) -> {
            if (failure == null) {
              writeAll(version, ttlOf(left));
            } else {
              fail(
                  updatesOf(steps),
                  new RefusedException(
                      "the time to live was not read: " + FailureInspector.reason(failure),
                      FailureInspector.cause(failure)));
            }
          });
    }
  }

  private static Duration ttlOf(Optional<Duration> left) {
    return left.filter(time -> !time.equals(ChronoUnit.FOREVER.getDuration()))
        .map(time -> time.isZero() ? Duration.ofMillis(1) : time)
        .orElse(Duration.ZERO);
  }

  private void writeAll(long version, Duration ttl) {
    List<Step<?>> shared = steps.subList(0, lastWriter(steps));
    List<Step<?>> last = steps.subList(shared.size(), steps.size());
    if (lastWriter(shared) < 0) {
      writeLast(List.of(), steps, version, ttl);
      return;
    }
    write(
        shared,
        version,
        ttl,
        written -> written.ifPresent(its -> writeLast(shared, last, its, ttl)),
        failure -> fail(updatesOf(shared), failure));
  }

  /** Writes {@code last}, which outdates the {@code version} that {@code shared} have written. */
  private void writeLast(List<Step<?>> shared, List<Step<?>> last, long version, Duration ttl) {
    write(
        last,
        version,
        ttl,
        written -> {
          confirm(shared, version);
          written.ifPresent(its -> confirm(last, its));
          ended.complete(written.isEmpty());
        },
        failure -> outdate(shared, version, ttl, () -> fail(updatesOf(last), failure)));
  }

  /**
   * Confirms {@code shared} although the write after it has failed, and then runs {@code next}. If
   * several callers get {@code version}, their value is written again, which outdates that version.
   */
  private void outdate(List<Step<?>> shared, long version, Duration ttl, Runnable next) {
    List<Step<?>> earlier = shared.subList(0, Math.max(0, lastWriter(shared)));
    if (lastWriter(earlier) < 0) {
      confirm(shared, version);
      next.run();
      return;
    }
    byte[] value = shared.get(earlier.size()).change().encoded();
    then(
        () -> key.write(version, value, ttl),
        (written, failure) -> {
          for (Step<?> step : earlier) {
            if (failure != null && step.writes()) {
              step.update().fail(new IndeterminateException("the update has no version", failure));
            } else {
              step.confirm(version);
            }
          }
          long newest = failure == null ? written.orElse(version) : version;
          confirm(shared.subList(earlier.size(), shared.size()), newest);
          next.run();
        });
  }

  private void write(
      List<Step<?>> group,
      long version,
      Duration ttl,
      Consumer<Optional<Long>> answered,
      Consumer<Throwable> failed) {
    byte[] value = group.get(lastWriter(group)).change().encoded();
    then(
        () -> key.write(version, value, ttl),
        (written, failure) -> {
          if (failure != null) {
            failed.accept(failure);
            return;
          }
          answered.accept(written);
          if (written.isEmpty()) {
            ended.complete(true);
          }
        });
  }

  private void fail(List<PendingUpdate<?>> failing, Throwable failure) {
    boolean isRejected = FailureInspector.cause(failure) instanceof IllegalArgumentException;
    for (PendingUpdate<?> update : failing) {
      if (isRejected && failing.size() > 1) {
        update.mustRunAlone = true;
      } else {
        update.fail(failure);
      }
    }
    ended.complete(false);
  }

  private static void confirm(List<Step<?>> group, long version) {
    group.forEach(step -> step.confirm(version));
  }

  private static List<PendingUpdate<?>> updatesOf(List<Step<?>> group) {
    return group.stream().<PendingUpdate<?>>map(Step::update).toList();
  }

  /** The index of the last step whose function has returned a value; -1 if there is none. */
  private static int lastWriter(List<Step<?>> group) {
    int index = group.size() - 1;
    while (index >= 0 && !group.get(index).writes()) {
      index--;
    }
    return index;
  }
}
