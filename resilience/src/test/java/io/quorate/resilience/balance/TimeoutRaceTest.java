package io.quorate.resilience.balance;

import static org.assertj.core.api.Assertions.assertThat;

import io.quorate.resilience.AdaptiveLimit;
import io.quorate.resilience.Bulkhead;
import io.quorate.resilience.Guard;
import io.quorate.resilience.Outcome;
import io.quorate.resilience.Picker;
import io.quorate.resilience.RealTime;
import io.quorate.resilience.Tried;
import io.quorate.resilience.Verdict;
import java.time.Duration;
import java.util.ArrayList;
import java.util.List;
import java.util.Set;
import java.util.concurrent.CompletableFuture;
import java.util.concurrent.ConcurrentHashMap;
import java.util.concurrent.TimeUnit;
import java.util.concurrent.atomic.LongAdder;
import java.util.function.BooleanSupplier;
import java.util.stream.Stream;
import org.junit.jupiter.api.Tag;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.params.ParameterizedTest;
import org.junit.jupiter.params.provider.ValueSource;

/** The end of an attempt's work races with its timeout or its cancellation. */
class TimeoutRaceTest {
  private static final int CALLS = 100_000;
  private static final int AT_ONCE = 200;

  /** Checks that each pick of a balancer ends exactly once. */
  private static final class CountingPicker implements Picker<String> {
    final LoadBalancer<String> replicas;
    final Set<Long> open = ConcurrentHashMap.newKeySet();
    final LongAdder abandoned = new LongAdder();
    final LongAdder repeatedEnds = new LongAdder();
    Runnable whileAbandoning = () -> {};

    CountingPicker(LoadBalancer<String> replicas) {
      this.replicas = replicas;
    }

    @Override
    public long pick(long affinity, Tried<String> tried, long nowNanos) {
      long token = replicas.pick(affinity, tried, nowNanos);
      if (token != NONE) {
        open.add(token);
      }
      return token;
    }

    @Override
    public String target(long token) {
      return replicas.target(token);
    }

    @Override
    public void done(long token, Outcome outcome, long nowNanos) {
      ended(token, Verdict.of(outcome), nowNanos);
    }

    @Override
    public void ended(long token, Verdict verdict, long nowNanos) {
      replicas.ended(token, verdict, nowNanos);
      if (!open.remove(token)) {
        repeatedEnds.increment();
      }
    }

    @Override
    public boolean abandoned(long token, Outcome outcome, long nowNanos) {
      abandoned.increment();
      whileAbandoning.run();
      return replicas.abandoned(token, outcome, nowNanos);
    }

    void assertAllEndedOnce() {
      assertThat(open.size()).as("picks without an end").isZero();
      assertThat(repeatedEnds.sum()).as("repeated ends").isZero();
      assertThat(replicas.stats().inFlight()).isZero();
    }
  }

  @ParameterizedTest
  @ValueSource(booleans = {false, true})
  void work_that_ends_while_its_attempt_is_being_abandoned_ends_the_pick(boolean isCancelled) {
    VirtualTime time = new VirtualTime();
    CountingPicker picker =
        new CountingPicker(
            LoadBalancer.<String>builder().time(time, time).build(List.of(Replica.of("a"))));
    CompletableFuture<String> work = new CompletableFuture<>();
    picker.whileAbandoning = () -> work.complete("late");
    Guard guard = Guard.named("ranker").timeout(Duration.ofSeconds(1)).time(time, time).build();

    CompletableFuture<String> call = guard.callAsync(picker, (replica, attempt) -> work);
    if (isCancelled) {
      call.cancel(false);
    }
    time.runFor(2_000_000_000L);

    assertThat(picker.abandoned.sum()).isOne();
    picker.assertAllEndedOnce();
  }

  /**
   * The work fails at the attempt's remaining time on another timer, as a client's timeout does.
   */
  @Test
  @Tag("slow")
  void a_hundred_thousand_races_on_real_threads_leave_no_pick_permit_or_slot() {
    Bulkhead slots = Bulkhead.of("slots", CALLS);
    AdaptiveLimit permits =
        AdaptiveLimit.of(
            "permits", AdaptiveLimit.Options.defaults().withLimits(5_000, 5_000, 5_000));
    List<Guard> guards =
        Stream.of(slots, permits)
            .map(limit -> Guard.named("ranker").timeout(Duration.ofMillis(2)).limit(limit).build())
            .toList();
    LongAdder begun = new LongAdder();
    try (LoadBalancer<String> replicas = LoadBalancer.of(List.of("a", "b", "c"))) {
      CountingPicker picker = new CountingPicker(replicas);
      // Gives the other timer a chance to run within the race, even on a single core.
      picker.whileAbandoning = Thread::yield;
      for (int round = 0; round < CALLS / AT_ONCE; round++) {
        List<CompletableFuture<String>> calls = new ArrayList<>();
        for (int i = 0; i < AT_ONCE; i++) {
          Guard guard = guards.get(i % 2);
          calls.add(
              guard.callAsync(
                  picker,
                  (replica, attempt) -> {
                    begun.increment();
                    return new CompletableFuture<String>()
                        .orTimeout(attempt.remainingNanos(), TimeUnit.NANOSECONDS);
                  }));
        }
        if (round % 4 == 0) {
          // Cancellations join the race, once the first call has timed out.
          calls.get(0).exceptionally(failure -> "").join();
          calls.forEach(call -> call.cancel(false));
        }
        calls.forEach(call -> call.exceptionally(failure -> "").join());
      }
      awaitAtMostAMinute(() ->
          picker.open.isEmpty()
              && permits.stats().inUse() + slots.stats(RealTime.clock()).inUse() == 0);

      assertThat(begun.sum()).isEqualTo(CALLS);
      assertThat(picker.abandoned.sum()).isPositive();
      picker.assertAllEndedOnce();
      assertThat(permits.stats().inUse()).isZero();
      assertThat(slots.stats(RealTime.clock())).isEqualTo(new Bulkhead.Stats(CALLS, 0, 0));
    }
  }

  private static void awaitAtMostAMinute(BooleanSupplier condition) {
    long endNanos = System.nanoTime() + TimeUnit.MINUTES.toNanos(1);
    while (!condition.getAsBoolean() && endNanos - System.nanoTime() > 0) {
      Thread.yield();
    }
  }
}
