package io.quorate.resilience;

import static io.quorate.resilience.Breakers.MILLI;
import static io.quorate.resilience.Breakers.SECOND;
import static org.assertj.core.api.Assertions.assertThat;
import static org.assertj.core.api.Assertions.assertThatThrownBy;

import java.time.Duration;
import java.util.ArrayList;
import java.util.List;
import java.util.SplittableRandom;
import java.util.concurrent.CompletableFuture;
import java.util.concurrent.atomic.AtomicReference;
import org.junit.jupiter.api.Test;

/** Waiting for a permit: in order, bounded, cancellable, while limits change. */
class PermitWaitTest {
  private final VirtualTime time = new VirtualTime();
  private final Bulkhead bulkhead = Bulkhead.of("db", 1);
  private final List<CompletableFuture<String>> works = new ArrayList<>();
  private final List<Integer> begun = new ArrayList<>();

  private Guard.Builder guard(Limiter limit, long timeoutMillis) {
    return Guard.named("g")
        .time(time, time)
        .limit(limit)
        .waitForPermit(Duration.ofMillis(timeoutMillis));
  }

  private CompletableFuture<String> begin(Guard guard, int number) {
    CompletableFuture<String> call =
        guard.callAsync(attempt -> {
          begun.add(number);
          works.add(new CompletableFuture<>());
          return works.get(works.size() - 1);
        });
    time.advance(0);
    return call;
  }

  private void endLatest() {
    works.get(works.size() - 1).complete("done");
    time.advance(0);
  }

  @Test
  void who_came_first_is_served_first_and_nobody_overtakes() {
    Guard guard = guard(bulkhead, 100).build();
    Guard impatient = Guard.named("i").time(time, time).limit(bulkhead).build();
    for (int i = 0; i < 4; i++) {
      begin(guard, i);
    }
    assertThat(begun).containsExactly(0);

    for (int i = 0; i < 3; i++) {
      endLatest();
      assertThat(impatient.callAsync(attempt -> new CompletableFuture<>()))
          .isCompletedExceptionally();
    }

    assertThat(begun).containsExactly(0, 1, 2, 3);
    endLatest();
    assertThat(bulkhead.stats(time).inUse()).isZero();
    assertThat(time.pendingCount()).isZero();
  }

  @Test
  void who_has_waited_for_the_longest_wait_is_refused_and_the_next_is_served() {
    begin(guard(bulkhead, 100).build(), 0);
    CompletableFuture<String> hurried = begin(guard(bulkhead, 10).build(), 1);
    CompletableFuture<String> patient = begin(guard(bulkhead, 100).build(), 2);

    time.advance(10 * MILLI);
    assertThatThrownBy(hurried::join).hasCauseInstanceOf(RejectedException.LimitExceeded.class);
    assertThat(patient).isNotDone();
    endLatest();
    endLatest();

    assertThat(begun).containsExactly(0, 2);
    assertThat(patient).isCompletedWithValue("done");
  }

  @Test
  void the_wait_ends_by_the_deadline_and_costs_the_attempt_none_of_its_own_time() {
    Guard guard = guard(bulkhead, 500).timeout(Duration.ofMillis(50)).build();
    CompletableFuture<String> first = begin(Guard.named("f").limit(bulkhead).build(), 0);
    CompletableFuture<String> waiting = begin(guard, 1);
    CompletableFuture<String> late =
        begin(guard.within(Deadline.after(Duration.ofMillis(20), time)), 2);

    time.advance(20 * MILLI);
    assertThat(late).isCompletedExceptionally();
    time.advance(80 * MILLI);
    works.get(0).complete("first");
    time.advance(49 * MILLI);
    assertThat(waiting).as("has had 49 of its 50 ms").isNotDone();
    works.get(1).complete("second");

    assertThat(first).isCompletedWithValue("first");
    assertThat(waiting).isCompletedWithValue("second");
    assertThat(begun).containsExactly(0, 1);
  }

  @Test
  void who_cancels_his_wait_leaves_no_permit_and_no_timer_behind() {
    Guard guard = guard(bulkhead, 100).build();
    begin(guard, 0);
    CompletableFuture<String> cancelled = begin(guard, 1);
    begin(guard, 2);

    cancelled.cancel(true);
    endLatest();
    endLatest();

    assertThat(begun).containsExactly(0, 2);
    assertThat(bulkhead.stats(time).inUse()).isZero();
    assertThat(time.pendingCount()).isZero();
  }

  @Test
  void a_permit_that_is_handed_over_to_one_who_cancels_meanwhile_goes_on_to_the_next() {
    Guard guard = guard(bulkhead, 100).build();
    begin(guard, 0);
    CompletableFuture<String> cancelled = begin(guard, 1);
    begin(guard, 2);

    works.get(0).complete("done");
    // The caller has the permit, but the call has not continued yet.
    cancelled.cancel(true);
    time.advance(0);

    assertThat(begun).containsExactly(0, 2);
    endLatest();
    assertThat(bulkhead.stats(time).inUse()).isZero();
  }

  @Test
  void synchronous_calls_wait_for_the_rate_and_are_refused_at_once_if_it_would_take_too_long() {
    RateLimiter rate = RateLimiter.of("partner", 10, Duration.ofSeconds(1), 1, time);
    Guard guard = guard(rate, 250).build();

    for (int i = 0; i < 5; i++) {
      long before = time.getAsLong();
      guard.run(() -> {});
      assertThat(time.getAsLong() - before).isEqualTo(i == 0 ? 0 : 100 * MILLI);
    }
    Guard hurried = guard(rate, 50).build();
    long before = time.getAsLong();
    assertThatThrownBy(() -> hurried.run(() -> {}))
        .isInstanceOf(RejectedException.LimitExceeded.class)
        .hasMessageContaining("one call per 100 ms");

    assertThat(time.getAsLong()).as("no wait that is in vain").isEqualTo(before);
  }

  @Test
  void a_higher_limit_lets_waiters_in_and_a_lower_one_holds_for_new_calls() {
    Guard guard = guard(bulkhead, 1000).build();
    for (int i = 0; i < 4; i++) {
      begin(guard, i);
    }

    bulkhead.setMaxConcurrent(3);
    time.advance(0);
    assertThat(begun).containsExactly(0, 1, 2);
    bulkhead.setMaxConcurrent(1);
    works.get(0).complete("done");
    works.get(1).complete("done");
    time.advance(0);
    assertThat(begun).as("one is still in").containsExactly(0, 1, 2);
    works.get(2).complete("done");
    time.advance(0);

    assertThat(begun).containsExactly(0, 1, 2, 3);
    assertThat(bulkhead.stats(time).maxConcurrent()).isEqualTo(1);
  }

  @Test
  void a_new_rate_holds_for_those_who_wait_already() {
    RateLimiter rate = RateLimiter.of("partner", 1, Duration.ofMinutes(1), 1, time);
    Guard guard = guard(rate, 300_000).build();
    for (int i = 0; i < 3; i++) {
      begin(guard, i);
    }
    assertThat(begun).containsExactly(0);

    rate.setRate(10, Duration.ofSeconds(1));
    time.advance(SECOND);
    assertThat(begun).containsExactly(0, 1, 2);
    rate.setBurst(5);
    time.advance(SECOND);

    long now = time.getAsLong();
    for (int i = 0; i < 5; i++) {
      assertThat(rate.tryAcquire(now)).isPositive();
    }
    assertThat(rate.tryAcquire(now)).isZero();
  }

  @Test
  void of_several_limits_none_keeps_a_permit_if_another_has_none() {
    RateLimiter rate = RateLimiter.of("partner", 1, Duration.ofSeconds(1), 1, time);
    Guard guard = guard(rate, 100).limit(bulkhead).build();
    begin(guard, 0);
    endLatest();

    assertThat(begin(guard, 1)).as("the next turn is in a second").isCompletedExceptionally();
    assertThat(bulkhead.stats(time).inUse()).isZero();
    time.advance(950 * MILLI);
    CompletableFuture<String> call = begin(guard, 2);
    time.advance(50 * MILLI);
    endLatest();

    assertThat(call).isCompletedWithValue("done");
    assertThat(rate.stats().admitted()).isEqualTo(2);
  }

  @Test
  void a_timer_that_refuses_leaves_nobody_in_the_queue() {
    long held = bulkhead.tryAcquire(0);
    Timer broken =
        (delay, task) -> {
          throw new IllegalStateException("closed");
        };
    Guard guard =
        Guard.named("g")
            .time(time, broken)
            .limit(bulkhead)
            .waitForPermit(Duration.ofSeconds(1))
            .build();

    assertThat(guard.callAsync(attempt -> new CompletableFuture<>())).isCompletedExceptionally();
    bulkhead.release(held, Outcome.SUCCESS, 0);

    assertThat(bulkhead.stats(time).inUse()).isZero();
    assertThat(bulkhead.tryAcquire(0)).isPositive();
  }

  @Test
  void more_than_four_thousand_calls_may_run_at_once() {
    Bulkhead wide = Bulkhead.of("wide", 50_000);
    long[] held = new long[50_000];
    for (int i = 0; i < held.length; i++) {
      held[i] = wide.tryAcquire(i);
      assertThat(held[i]).isPositive();
    }
    assertThat(wide.tryAcquire(0)).isZero();
    for (long each : held) {
      wide.release(each, Outcome.SUCCESS, 0);
    }

    assertThat(wide.stats(time).inUse()).isZero();
  }

  @Test
  void a_thread_without_a_guard_can_wait_as_well_and_be_interrupted() throws Exception {
    long held = bulkhead.acquire(Duration.ZERO);
    assertThatThrownBy(() -> bulkhead.acquire(Duration.ZERO))
        .isInstanceOf(RejectedException.LimitExceeded.class);
    AtomicReference<Object> end = new AtomicReference<>();
    Thread waiter =
        new Thread(() -> {
          try {
            end.set(bulkhead.acquire(Duration.ofHours(1)));
          } catch (InterruptedException e) {
            end.set(e);
          }
        });
    waiter.start();
    long endNanos = System.nanoTime() + Duration.ofMinutes(1).toNanos();
    while (!bulkhead.queue().isOccupied()) {
      assertThat(endNanos - System.nanoTime()).as("time left to wait").isPositive();
      Thread.onSpinWait();
    }
    waiter.interrupt();
    waiter.join();
    assertThat(end.get()).isInstanceOf(InterruptedException.class);
    bulkhead.release(held, Outcome.SUCCESS, 0);

    assertThat(bulkhead.queue().isOccupied()).isFalse();
    assertThat(bulkhead.acquire(Duration.ofHours(1))).isPositive();
  }

  @Test
  void under_overload_permits_go_to_calls_that_have_time_left_for_an_answer() {
    Guard guard = guard(Bulkhead.of("db", 10), 100).deadline(Duration.ofMillis(100)).build();
    SplittableRandom random = new SplittableRandom(1);
    List<CompletableFuture<String>> calls = new ArrayList<>();
    for (int i = 0; i < 4_000; i++) {
      long latencyNanos = (long) (20 * MILLI * random.nextExponential());
      calls.add(
          guard.callAsync(attempt -> {
            CompletableFuture<String> answer = new CompletableFuture<>();
            time.schedule(latencyNanos, () -> answer.complete("row"));
            return answer;
          }));
      time.advance(MILLI);
    }

    assertThat(calls.stream().filter(call -> !call.isCompletedExceptionally()).count())
        .as("answers, of the 2,000 that the callee can give")
        .isGreaterThan(1_700);
  }

  @Test
  void one_long_call_does_not_shorten_the_wait_of_quick_ones() {
    Guard guard = guard(bulkhead, 5_000).build();
    begin(guard, 0);
    time.advance(60 * SECOND);
    works.get(0).complete("report");
    begin(guard, 1);

    CompletableFuture<String> quick =
        begin(guard.within(Deadline.after(Duration.ofSeconds(1), time)), 2);
    time.advance(900 * MILLI);

    assertThat(quick).isNotDone();
  }
}
