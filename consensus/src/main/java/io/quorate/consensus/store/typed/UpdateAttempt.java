package io.quorate.consensus.store.typed;

import io.quorate.consensus.store.typed.PendingUpdate.Step;
import io.quorate.consensus.store.typed.UpdatedKey.Stored;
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

  private final Scope scope;
  private final List<PendingUpdate<?>> updates;
  private final UpdatedKey key;
  private final Runnable whenFunctionReturns;
  private final List<Step<?>> steps = new ArrayList<>();

  /** Completes with true if another write came first. Updates without a result stay open. */
  private final CompletableFuture<Boolean> ended = new CompletableFuture<>();

  private long readNanos;
  private boolean mayExpire;
  private boolean isWriting;

  UpdateAttempt(Scope scope, List<PendingUpdate<?>> updates, Runnable whenFunctionReturns) {
    this.scope = scope;
    this.updates = updates;
    this.key = updates.getFirst().key;
    this.whenFunctionReturns = whenFunctionReturns;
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
            compute(found.map(Stored::version).orElse(0L), found.map(Stored::value));
          }
        });
    return ended;
  }

  /** Ends this attempt if it has {@code update}, whose time is up, and has not begun to write. */
  void withdraw(PendingUpdate<?> update) {
    if (!isWriting && updates.contains(update)) {
      ended.complete(false);
    }
  }

  private <T> void then(Supplier<CompletableFuture<T>> call, BiConsumer<T, Throwable> next) {
    scope.then(
        ReplyFuture.direct(FutureCombinators.begun(call)),
        (result, failure) -> {
          if (!ended.isDone()) {
            next.accept(result, failure);
          }
        });
  }

  private void compute(long version, Optional<byte[]> value) {
    if (steps.size() == updates.size()
        || (!steps.isEmpty() && scope.nowNanos() - readNanos > COMPUTING_NANOS)) {
      askTimeLeft(version);
      return;
    }
    PendingUpdate<?> update = updates.get(steps.size());
    update.isRunning = true;
    scope.then(
        update.apply(value),
        (step, never) -> {
          update.isRunning = false;
          if (ended.isDone()) {
            whenFunctionReturns.run();
          } else {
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
    isWriting = true;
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
        failure -> {
          int newest = Math.max(0, lastWriter(shared));
          for (Step<?> step : shared.subList(0, newest)) {
            if (step.writes()) {
              step.update().fail(new IndeterminateException("the update has no version", failure));
            }
          }
          confirm(shared, version);
          fail(updatesOf(last), failure);
        });
  }

  private void write(
      List<Step<?>> group,
      long version,
      Duration ttl,
      Consumer<Optional<Long>> answered,
      Consumer<Throwable> failed) {
    byte[] value = group.get(lastWriter(group)).change().encoded();
    group.forEach(step -> step.update().isWriting = true);
    then(
        () -> key.write(version, value, ttl),
        (written, failure) -> {
          if (failure != null) {
            failed.accept(failure);
            return;
          }
          group.forEach(step -> step.update().isWriting = written.isPresent());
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
        update.isWriting = false;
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
