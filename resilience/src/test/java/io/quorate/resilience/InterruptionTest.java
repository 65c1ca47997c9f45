package io.quorate.resilience;

import static io.quorate.resilience.Breakers.MILLI;
import static org.assertj.core.api.Assertions.assertThat;
import static org.assertj.core.api.Assertions.assertThatThrownBy;

import java.time.Duration;
import java.util.ArrayList;
import java.util.List;
import java.util.concurrent.CancellationException;
import java.util.concurrent.CompletableFuture;
import java.util.concurrent.CountDownLatch;
import java.util.concurrent.Executor;
import java.util.concurrent.ExecutorService;
import java.util.concurrent.Executors;
import java.util.concurrent.atomic.AtomicBoolean;
import java.util.concurrent.atomic.AtomicInteger;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.api.Timeout;
import org.junit.jupiter.params.ParameterizedTest;
import org.junit.jupiter.params.provider.ValueSource;

/** Cancellation and interruption affect only the intended work. */
class InterruptionTest {
  private final VirtualTime time = new VirtualTime();

  private Guard.Builder guard() {
    return Guard.named("g").time(time, time).seed(1);
  }

  @Test
  void an_interrupt_from_outside_survives_a_timeout() {
    Guard guard = guard().timeout(Duration.ofMillis(10)).build();
    try {
      assertThatThrownBy(() ->
              guard.run(() -> {
                Thread.currentThread().interrupt();
                time.advance(10 * MILLI);
              }))
          .isInstanceOf(TimedOutException.class);

      assertThat(Thread.currentThread().isInterrupted()).isTrue();
    } finally {
      Thread.interrupted();
    }
  }

  @Test
  void work_may_be_left_running_and_is_then_neither_interrupted_nor_cancelled() {
    Guard guard = guard().timeout(Duration.ofMillis(10)).leaveRunning().build();
    AtomicBoolean interrupted = new AtomicBoolean();

    assertThatThrownBy(() ->
            guard.run(() -> {
              time.advance(10 * MILLI);
              interrupted.set(Thread.currentThread().isInterrupted());
            }))
        .isInstanceOf(TimedOutException.class);
    CompletableFuture<String> work = new CompletableFuture<>();
    CompletableFuture<String> call = guard.callAsync(attempt -> work);
    time.advance(10 * MILLI);

    assertThat(interrupted).isFalse();
    assertThat(call).isCompletedExceptionally();
    assertThat(work).isNotDone();
  }

  @ParameterizedTest
  @ValueSource(booleans = {false, true})
  void what_the_work_asked_for_is_run_when_it_is_given_up_and_never_later(boolean inTime) {
    Guard guard = guard().timeout(Duration.ofMillis(10)).build();
    List<String> done = new ArrayList<>();
    Guard.AttemptWork<String, RuntimeException> statement =
        attempt -> {
          attempt.onCancel(() -> done.add("cancel"));
          attempt.onCancel(() -> {
            throw new IllegalStateException("contained");
          });
          attempt.onCancel(() -> done.add("close"));
          time.advance(inTime ? 9 * MILLI : 10 * MILLI);
          done.add("returned");
          return "rows";
        };

    if (inTime) {
      assertThat(guard.call(statement)).isEqualTo("rows");
      time.advance(10 * MILLI);
      assertThat(done).containsExactly("returned");
    } else {
      assertThatThrownBy(() -> guard.call(statement)).isInstanceOf(TimedOutException.class);
      assertThat(done).containsExactly("cancel", "close", "returned");
    }
  }

  @Test
  void the_same_holds_for_asynchronous_work() {
    Guard guard = guard().timeout(Duration.ofMillis(10)).build();
    AtomicInteger aborted = new AtomicInteger();
    List<CompletableFuture<String>> works = new ArrayList<>();
    Guard.AsyncWork<String> request =
        attempt -> {
          attempt.onCancel(aborted::incrementAndGet);
          works.add(new CompletableFuture<>());
          return works.get(works.size() - 1);
        };

    guard.callAsync(request);
    time.advance(10 * MILLI);
    assertThat(aborted).hasValue(1);
    guard.callAsync(request).cancel(true);
    assertThat(aborted).hasValue(2);
    guard.callAsync(request);
    works.get(2).complete("in time");
    time.advance(10 * MILLI);

    assertThat(aborted).hasValue(2);
  }

  @Test
  void one_callers_timeout_or_cancellation_does_not_end_what_another_waits_for() {
    CompletableFuture<String> shared = new CompletableFuture<>();
    Guard hurried = guard().timeout(Duration.ofMillis(10)).build();
    Guard patient = guard().timeout(Duration.ofSeconds(1)).retry(Retry.idempotent(3)).build();
    CompletableFuture<String> answer = patient.callAsync(attempt -> shared);
    CompletableFuture<String> cancelled = patient.callAsync(attempt -> shared);
    CompletableFuture<String> late = hurried.callAsync(attempt -> shared);
    CompletableFuture<String> own = shared.thenApply(value -> "own " + value);

    time.advance(10 * MILLI);
    cancelled.cancel(true);
    shared.complete("value");

    assertThat(late).isCompletedExceptionally();
    assertThat(answer).isCompletedWithValue("value");
    assertThat(own).isCompletedWithValue("own value");
  }

  @Test
  void a_timeout_ends_a_blocking_call_that_ignores_interrupts_on_an_executor() {
    ExecutorService pool = Executors.newCachedThreadPool();
    CompletableFuture<Void> begun = new CompletableFuture<>();
    CompletableFuture<Integer> socket = new CompletableFuture<>();
    CompletableFuture<Void> closed = new CompletableFuture<>();
    // The waiting caller advances the virtual time, so the timeout follows the start of the work.
    Executor starting =
        task -> {
          pool.execute(task);
          assertThat(begun).succeedsWithin(Duration.ofMinutes(1));
        };
    Guard guard = guard().timeout(Duration.ofMillis(20)).runOn(starting).build();
    try {
      assertThatThrownBy(() ->
              guard.call(attempt -> {
                attempt.onCancel(() -> closed.complete(null));
                begun.complete(null);
                return socket.join();
              }))
          .isInstanceOf(TimedOutException.class);
      assertThat(closed).succeedsWithin(Duration.ofMinutes(1));
    } finally {
      socket.complete(1);
      pool.shutdown();
    }
  }

  @Test
  void who_is_interrupted_while_he_waits_for_an_executor_keeps_the_flag_and_ends_the_work()
      throws Exception {
    ExecutorService pool = Executors.newSingleThreadExecutor();
    CountDownLatch begun = new CountDownLatch(1);
    CompletableFuture<Object> workEnd = new CompletableFuture<>();
    CompletableFuture<Object> callerEnd = new CompletableFuture<>();
    Guard guard = Guard.named("g").runOn(pool).build();
    Thread caller =
        new Thread(() -> {
          try {
            guard.run(() -> {
              begun.countDown();
              try {
                new CountDownLatch(1).await();
              } catch (InterruptedException e) {
                workEnd.complete("interrupted");
                throw e;
              }
            });
          } catch (Exception e) {
            callerEnd.complete(e + ", flag " + Thread.currentThread().isInterrupted());
          }
        });
    caller.start();
    begun.await();

    caller.interrupt();

    assertThat(callerEnd.join().toString())
        .startsWith(CancellationException.class.getName())
        .endsWith("flag true");
    assertThat(workEnd.join()).isEqualTo("interrupted");
    CompletableFuture<Boolean> flag = new CompletableFuture<>();
    pool.execute(() -> flag.complete(Thread.currentThread().isInterrupted()));
    assertThat(flag.join()).as("left behind on the executor's thread").isFalse();
    pool.shutdown();
  }

  @Test
  void an_executor_that_is_full_refuses_the_call_and_is_no_failure_of_the_callee() {
    CircuitBreaker breaker = Breakers.small(time);
    Guard guard =
        guard()
            .breaker(breaker)
            .retry(Retry.idempotent(3))
            .runOn(task -> {
              throw new java.util.concurrent.RejectedExecutionException("full");
            })
            .build();

    assertThatThrownBy(() -> guard.run(() -> {}))
        .isInstanceOf(RejectedException.LimitExceeded.class);
    assertThat(breaker.stats().calls()).isZero();
  }

  @Test
  @Timeout(60)
  void an_action_on_cancellation_that_hangs_does_not_hold_the_caller() {
    CountDownLatch never = new CountDownLatch(1);
    CompletableFuture<String> ended = new CompletableFuture<>();
    // Long enough to register the action on a busy machine.
    Guard guard = Guard.named("g").timeout(Duration.ofMillis(500)).build();

    assertThatThrownBy(() ->
            guard.call(attempt -> {
              attempt.onCancel(() -> {
                never.await();
                ended.complete("after the call");
              });
              new CountDownLatch(1).await();
              return "never";
            }))
        .isInstanceOf(TimedOutException.class);

    assertThat(Thread.currentThread().isInterrupted()).isFalse();
    assertThat(ended).isNotDone();
    never.countDown();
    assertThat(ended.join()).isEqualTo("after the call");
  }

  @Test
  @Timeout(60)
  void an_action_registered_after_the_timeout_does_not_take_the_interrupt_from_the_work() {
    Guard guard = Guard.named("g").timeout(Duration.ofMillis(5)).build();

    assertThatThrownBy(() ->
            guard.call(attempt -> {
              CompletableFuture<Void> isOver = new CompletableFuture<>();
              attempt.onCancel(() -> isOver.complete(null));
              isOver.join();
              for (int i = 0; i < 100_000; i++) {
                Thread.onSpinWait(); // Until further actions run on this thread.
              }
              attempt.onCancel(Thread::interrupted);
              new CountDownLatch(1).await();
              return "never";
            }))
        .isInstanceOf(TimedOutException.class);
    assertThat(Thread.currentThread().isInterrupted()).isFalse();
  }

  @Test
  void an_executor_that_runs_the_work_on_the_callers_thread_keeps_the_timeout() {
    Guard guard = guard().timeout(Duration.ofMillis(10)).runOn(Runnable::run).build();

    assertThatThrownBy(() ->
            guard.run(() -> {
              time.advance(20 * MILLI);
              if (Thread.interrupted()) {
                throw new InterruptedException();
              }
            }))
        .isInstanceOf(TimedOutException.class);

    assertThat(guard.stats().timeouts()).isEqualTo(1);
    assertThat(time.pendingCount()).isZero();
  }
}
