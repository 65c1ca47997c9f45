package io.quorate.resilience;

import static io.quorate.resilience.Breakers.MILLI;
import static io.quorate.resilience.Breakers.SECOND;
import static org.assertj.core.api.Assertions.assertThat;

import java.time.Duration;
import java.util.ArrayList;
import java.util.List;
import java.util.concurrent.CompletableFuture;
import java.util.concurrent.CountDownLatch;
import java.util.concurrent.ExecutorService;
import java.util.concurrent.Executors;
import java.util.concurrent.atomic.AtomicInteger;
import org.junit.jupiter.api.Test;

/** Permits, counts and budgets belong to the work, even if the caller has stopped waiting. */
class PermitsFollowWorkTest {
  private final VirtualTime time = new VirtualTime();
  private final Bulkhead bulkhead = Bulkhead.of("db", 2);
  private final List<CompletableFuture<String>> works = new ArrayList<>();

  private Guard.Builder guard() {
    return Guard.named("g").time(time, time).seed(1);
  }

  private CompletableFuture<String> work(Attempt attempt) {
    works.add(new CompletableFuture<>());
    return works.get(works.size() - 1);
  }

  private int inUse() {
    return bulkhead.stats(time).inUse();
  }

  @Test
  void a_call_that_is_given_up_keeps_its_permit_until_its_work_has_ended() {
    Guard timed = guard().limit(bulkhead).timeout(Duration.ofMillis(10)).build();
    Guard bounded = guard().limit(bulkhead).deadline(Duration.ofMillis(10)).build();
    CompletableFuture<String> first = timed.callAsync(this::work);
    CompletableFuture<String> second = bounded.callAsync(this::work);

    time.advance(10 * MILLI);
    assertThat(first).isCompletedExceptionally();
    assertThat(second).isCompletedExceptionally();
    assertThat(inUse()).isEqualTo(2);
    assertThat(timed.callAsync(this::work)).isCompletedExceptionally();
    assertThat(works).as("what runs at once never exceeds the limit").hasSize(2);

    works.get(0).complete("late");
    works.get(1).completeExceptionally(new IllegalStateException("late"));
    assertThat(inUse()).isZero();
    assertThat(time.pendingCount()).isZero();
  }

  @Test
  void a_call_that_is_cancelled_keeps_it_as_well() {
    Guard guard = guard().limit(bulkhead).build();

    guard.callAsync(this::work).cancel(true);

    assertThat(inUse()).isEqualTo(1);
    works.get(0).complete("late");
    assertThat(inUse()).isZero();
  }

  @Test
  void the_loser_of_a_hedge_keeps_its_permit_until_it_has_ended() {
    Guard guard = guard().limit(bulkhead).hedge(Hedge.defaults().withRatio(1)).build();
    for (int i = 0; i < 20; i++) {
      guard.callAsync(attempt -> CompletableFuture.completedFuture("pays into the budget"));
    }
    CompletableFuture<String> call = guard.callAsync(this::work);
    time.advance(100 * MILLI);
    assertThat(works).hasSize(2);

    works.get(1).complete("hedge");

    assertThat(call).isCompletedWithValue("hedge");
    assertThat(inUse()).isEqualTo(1);
    works.get(0).complete("late");
    assertThat(inUse()).isZero();
  }

  @Test
  void a_limit_further_out_waits_for_the_attempts_further_in() {
    Guard outer = guard().limit(bulkhead).build();
    Guard inner =
        guard()
            .timeout(Duration.ofMillis(10))
            .retry(Retry.idempotent(2).withBackoff(Backoff.none()))
            .build();
    CompletableFuture<String> call = outer.around(inner).callAsync(this::work);

    time.advance(20 * MILLI);
    assertThat(call).isCompletedExceptionally();
    assertThat(works).hasSize(2);
    assertThat(inUse()).isEqualTo(1);
    works.get(0).complete("late");
    assertThat(inUse()).isEqualTo(1);
    works.get(1).complete("late");

    assertThat(inUse()).isZero();
  }

  @Test
  void work_that_never_says_that_it_has_ended_is_cancelled_after_a_grace() {
    Guard guard =
        guard().limit(bulkhead).timeout(Duration.ofMillis(10)).grace(Duration.ofSeconds(5)).build();
    guard.callAsync(this::work);

    time.advance(5 * SECOND);
    assertThat(works.get(0)).isNotDone();
    time.advance(10 * MILLI);

    assertThat(works.get(0)).isCancelled();
    assertThat(inUse()).isZero();
  }

  @Test
  void a_budget_is_paid_back_for_an_attempt_that_is_not_made() {
    RetryBudget budget = RetryBudget.of(0, 0, 5, 0);
    Guard guard =
        guard()
            .retry(Retry.idempotent(3).withBackoff(Backoff.fixed(Duration.ofSeconds(1))))
            .budget(budget)
            .build();
    CompletableFuture<String> call =
        guard.callAsync(attempt -> CompletableFuture.failedFuture(new IllegalStateException()));
    assertThat(budget.stats().balance()).isEqualTo(4);

    call.cancel(true);

    assertThat(budget.stats()).isEqualTo(new RetryBudget.Stats(5, 0, 0));
  }

  @Test
  void a_turn_of_a_rate_is_not_spent_on_a_call_that_is_refused_elsewhere() {
    RateLimiter rate = RateLimiter.of("r", 1, Duration.ofSeconds(1), 1, time);
    Throttle throttle = Throttle.of("t", Throttle.Options.defaults(), time, 1);
    Guard guard = guard().limit(rate).limit(throttle).limit(bulkhead).build();
    long one = bulkhead.tryAcquire(0);
    long two = bulkhead.tryAcquire(0);
    assertThat(guard.callAsync(this::work)).isCompletedExceptionally();
    bulkhead.release(one, Outcome.SUCCESS, 0);
    bulkhead.release(two, Outcome.SUCCESS, 0);

    guard.callAsync(this::work);

    assertThat(works).hasSize(1);
  }

  @Test
  void threads_that_ignore_a_timeout_never_outnumber_the_limit() {
    ExecutorService pool = Executors.newCachedThreadPool();
    CountDownLatch over = new CountDownLatch(1);
    AtomicInteger begun = new AtomicInteger();
    Guard blocking =
        Guard.named("g").limit(bulkhead).timeout(Duration.ofMillis(1)).runOn(pool).build();
    try {
      List<Class<?>> ends = new ArrayList<>();
      for (int i = 0; i < 10; i++) {
        try {
          blocking.run(() -> {
            begun.incrementAndGet();
            awaitUninterruptibly(over);
          });
        } catch (TimedOutException | RejectedException e) {
          ends.add(e.getClass());
        }
      }
      assertThat(begun.get()).isLessThanOrEqualTo(2);
      assertThat(ends)
          .hasSize(10)
          .containsOnly(TimedOutException.class, RejectedException.LimitExceeded.class);
    } finally {
      over.countDown();
      pool.shutdown();
    }
    long endNanos = System.nanoTime() + Duration.ofMinutes(1).toNanos();
    while (bulkhead.stats(RealTime.clock()).inUse() > 0) {
      assertThat(endNanos - System.nanoTime()).as("time left to wait").isPositive();
      Thread.onSpinWait();
    }
  }

  private static void awaitUninterruptibly(CountDownLatch latch) {
    while (true) {
      try {
        latch.await();
        return;
      } catch (InterruptedException e) {
        // Ignored, as by a driver that does not support interrupts.
      }
    }
  }
}
