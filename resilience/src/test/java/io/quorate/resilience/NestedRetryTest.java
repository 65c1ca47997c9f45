package io.quorate.resilience;

import static org.assertj.core.api.Assertions.assertThat;

import java.io.IOException;
import java.time.Duration;
import java.util.ArrayList;
import java.util.List;
import java.util.concurrent.CompletableFuture;
import java.util.concurrent.CompletionException;
import java.util.concurrent.atomic.AtomicInteger;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.params.ParameterizedTest;
import org.junit.jupiter.params.provider.EnumSource;
import org.junit.jupiter.params.provider.ValueSource;

/**
 * Retries belong to one call: nested guards do not multiply them, and other calls do not use them
 * up.
 */
class NestedRetryTest {
  private static final IOException DOWN = new IOException("a constant of a client");

  /** The way in which a service reports that it is down. */
  private enum End {
    STATUS,
    FALSE,
    NULL,
    CONSTANT,
    NEW_EXCEPTION;

    Object of() {
      return switch (this) {
        case STATUS -> 503;
        case FALSE -> false;
        case NULL -> null;
        case CONSTANT -> DOWN;
        case NEW_EXCEPTION -> new IOException("down");
      };
    }
  }

  /** The way in which an outer guard calls an inner one. */
  private enum Nesting {
    AROUND,
    CALL_IN_CALL,
    CALL_IN_CALL_ON_EXECUTOR,
    JOIN_IN_CALL,
    ASYNC_IN_ASYNC,
    ASYNC_IN_ASYNC_WRAPPED,
    AROUND_ASYNC
  }

  private final VirtualTime time = new VirtualTime();
  private final AtomicInteger sent = new AtomicInteger();

  private Guard.Builder guard(String name) {
    return Guard.named(name)
        .time(time, time)
        .retry(Retry.idempotent(3).withBackoff(Backoff.fixed(Duration.ofMillis(1))))
        .budget(RetryBudget.of(1, 1000, 1_000_000, 0))
        .classify((result, error) -> error == null ? Outcome.FAILURE : standard(error));
  }

  private static Outcome standard(Throwable error) {
    return Outcome.Classifier.standard().of(null, error);
  }

  private static CompletableFuture<Object> stage(Object end) {
    return end instanceof Throwable failure
        ? CompletableFuture.failedFuture(failure)
        : CompletableFuture.completedFuture(end);
  }

  private CompletableFuture<Object> later(End end, long millis) {
    CompletableFuture<Object> stage = new CompletableFuture<>();
    time.schedule(
        millis * Breakers.MILLI,
        () -> stage(end.of()).whenComplete((result, failure) -> finish(stage, result, failure)));
    return stage;
  }

  private static void finish(CompletableFuture<Object> stage, Object result, Throwable failure) {
    if (failure == null) {
      stage.complete(result);
    } else {
      stage.completeExceptionally(failure);
    }
  }

  private Object send(End end) throws Exception {
    sent.incrementAndGet();
    Object answer = end.of();
    if (answer instanceof Exception failure) {
      throw failure;
    }
    return answer;
  }

  private void call(Nesting nesting, End end) throws Exception {
    Guard inner = guard("inner").build();
    Guard outer = guard("outer").build();
    Guard onExecutor = guard("outer").runOn(Runnable::run).build();
    Guard.AsyncWork<Object> work =
        attempt -> {
          sent.incrementAndGet();
          return later(end, 1);
        };
    Guard.Work<Object, Exception> blocking = () -> send(end);
    switch (nesting) {
      case AROUND -> outer.around(inner).call(blocking);
      case CALL_IN_CALL -> outer.<Object, Exception>call(() -> inner.call(blocking));
      case CALL_IN_CALL_ON_EXECUTOR ->
          onExecutor.<Object, Exception>call(() -> inner.call(blocking));
      case JOIN_IN_CALL ->
          outer.<Object, Exception>call(() -> {
            CompletableFuture<Object> call = inner.callAsync(work);
            time.await(call);
            return call.join();
          });
      case ASYNC_IN_ASYNC -> outer.callAsync(attempt -> inner.callAsync(work));
      case ASYNC_IN_ASYNC_WRAPPED ->
          outer.callAsync(attempt -> inner.callAsync(work).thenApply(same -> same));
      case AROUND_ASYNC -> outer.around(inner).callAsync(work);
      default -> throw new AssertionError(nesting);
    }
  }

  @ParameterizedTest
  @EnumSource
  void an_outer_guard_does_not_repeat_what_an_inner_one_has_retried(Nesting nesting) {
    for (End end : End.values()) {
      sent.set(0);
      try {
        call(nesting, end);
      } catch (Exception e) {
        assertThat(Failures.unwrapped(e)).isInstanceOf(IOException.class);
      }
      time.runAll();

      assertThat(sent).as("%s", end).hasValue(3);
    }
  }

  @ParameterizedTest
  @EnumSource
  void calls_that_fail_alike_on_one_event_loop_keep_their_retries(End end) {
    List<AtomicInteger> attempts = new ArrayList<>();
    for (int service = 0; service < 8; service++) {
      Guard guard = guard("service " + service).build();
      for (int call = 0; call < 20; call++) {
        AtomicInteger made = new AtomicInteger();
        attempts.add(made);
        long millis = 20 + 7 * service;
        long beginMillis = 3L * call;
        Guard.AsyncWork<Object> work =
            attempt -> {
              made.incrementAndGet();
              return later(end, millis);
            };
        time.schedule(beginMillis * Breakers.MILLI, () -> guard.callAsync(work));
      }
    }

    time.runAll();

    assertThat(attempts).allSatisfy(made -> assertThat(made).hasValue(3));
  }

  @ParameterizedTest
  @ValueSource(booleans = {false, true})
  void a_failure_of_another_nested_call_does_not_stop_retries(boolean async) {
    Guard inner = guard("inner").build();
    Guard outer = guard("outer").build();
    inner.callAsync(attempt -> stage(503));
    time.runAll();
    AtomicInteger attempts = new AtomicInteger();

    if (async) {
      outer.callAsync(attempt -> {
        attempts.incrementAndGet();
        return stage(503);
      });
      time.runAll();
    } else {
      outer.<Object, RuntimeException>call(() -> {
        attempts.incrementAndGet();
        return 503;
      });
    }

    assertThat(attempts).hasValue(3);
  }

  @Test
  void a_synchronous_guard_in_a_task_of_a_stage_is_seen_by_its_exception() {
    Guard inner = guard("inner").build();
    CompletableFuture<Object> call =
        guard("outer")
            .build()
            .callAsync(attempt -> {
              CompletableFuture<Object> task = new CompletableFuture<>();
              time.schedule(
                  1,
                  () -> {
                    try {
                      task.complete(inner.call(() -> send(End.NEW_EXCEPTION)));
                    } catch (Exception e) {
                      task.completeExceptionally(new CompletionException(e));
                    }
                  });
              return task;
            });
    time.runAll();

    assertThat(call).isCompletedExceptionally();
    assertThat(sent).hasValue(3);
  }
}
