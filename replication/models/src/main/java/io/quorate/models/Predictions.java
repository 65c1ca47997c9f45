package io.quorate.models;

import io.quorate.core.callback.Failures;
import io.quorate.resilience.Deadline;
import io.quorate.resilience.Verdict;
import io.quorate.resilience.serving.ModelServer;
import java.util.Map;
import java.util.concurrent.CompletableFuture;
import java.util.concurrent.TimeoutException;
import java.util.concurrent.atomic.AtomicReference;
import java.util.function.LongSupplier;
import java.util.function.Predicate;

/** Takes each call to the version of its user, and checks and counts the answer. Thread-safe. */
final class Predictions<I, O> {
  private final ModelServer<I, O> server;
  private final Predicate<? super O> check;
  private final NodeTimer timer;
  private final LongSupplier clock;

  Predictions(
      ModelServer<I, O> server, Predicate<? super O> check, NodeTimer timer, LongSupplier clock) {
    this.server = server;
    this.check = check;
    this.timer = timer;
    this.clock = clock;
  }

  /** Calls a route that has a serving version. */
  CompletableFuture<ModelRegistry.Answer<O>> answer(
      Route route, String user, I input, Deadline deadline) {
    if (route.trial().isEmpty()) {
      return attempt(route, route.status().serving().orElseThrow(), input, deadline);
    }
    Trial trial = route.trial().get();
    long beganNanos = clock.getAsLong();
    // The router calls the user's version at once, and later the main version if that fails.
    AtomicReference<Map.Entry<String, CompletableFuture<?>>> first = new AtomicReference<>();
    CompletableFuture<ModelRegistry.Answer<O>> answer =
        trial
            .router()
            .call(
                user,
                version -> {
                  CompletableFuture<ModelRegistry.Answer<O>> attempt =
                      attempt(route, version, input, deadline);
                  first.compareAndSet(null, Map.entry(version, attempt));
                  return version.equals(trial.candidate())
                      ? within(trial.limitNanos(deadline), attempt)
                      : attempt;
                });
    answer.whenComplete(
        (value, failure) -> {
          String version = first.get().getKey();
          CompletableFuture<?> attempt = first.get().getValue();
          long nowNanos = clock.getAsLong();
          if (failure == null && value.version().equals(version)) {
            trial.answered(version, nowNanos - beganNanos);
          } else if (failure == null || attempt.isDone() && Verdict.of(attempt).isAgainstTarget()) {
            trial.failed(version, nowNanos);
          }
        });
    return answer;
  }

  private <T> CompletableFuture<T> within(long nanos, CompletableFuture<T> attempt) {
    Runnable cancel =
        timer.schedule(
            nanos,
            () -> attempt.completeExceptionally(new TimeoutException("the candidate is too slow")));
    attempt.whenComplete((value, failure) -> cancel.run());
    return attempt;
  }

  private CompletableFuture<ModelRegistry.Answer<O>> attempt(
      Route route, String version, I input, Deadline deadline) {
    String name = route.status().name();
    long beganNanos = clock.getAsLong();
    CompletableFuture<O> request = server.predict(name, version, input, deadline);
    CompletableFuture<ModelRegistry.Answer<O>> attempt = new CompletableFuture<>();
    attempt.whenComplete(
        (value, failure) -> {
          request.cancel(false);
          route.loaded().get(version).record(Verdict.of(attempt), clock.getAsLong() - beganNanos);
        });
    request
        .thenApply(value -> checked(name, version, value))
        .whenComplete(
            (value, failure) -> {
              if (failure == null) {
                attempt.complete(value);
              } else {
                attempt.completeExceptionally(Failures.cause(failure));
              }
            });
    return attempt;
  }

  private ModelRegistry.Answer<O> checked(String name, String version, O value) {
    RuntimeException thrown = null;
    try {
      if (check.test(value)) {
        return new ModelRegistry.Answer<>(version, value);
      }
    } catch (RuntimeException e) {
      thrown = e;
    }
    throw new IllegalStateException(
        "the check has rejected an answer of version " + version + " of " + name, thrown);
  }
}
