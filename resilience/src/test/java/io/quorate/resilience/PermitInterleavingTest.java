package io.quorate.resilience;

import static org.assertj.core.api.Assertions.assertThatThrownBy;

import java.time.Duration;
import java.util.concurrent.CompletableFuture;
import java.util.concurrent.atomic.AtomicInteger;
import java.util.concurrent.atomic.AtomicReferenceArray;
import org.jetbrains.lincheck.datastructures.ModelCheckingOptions;
import org.jetbrains.lincheck.datastructures.Operation;
import org.jetbrains.lincheck.datastructures.Validate;
import org.junit.jupiter.api.Tag;
import org.junit.jupiter.api.Test;

/**
 * Permits while calls end, time out and are cancelled concurrently, in all orders: no permit is
 * lost or given out twice, and no caller waits for a free one.
 */
@Tag("slow")
class PermitInterleavingTest {
  private static final ModelCheckingOptions OPTIONS =
      new ModelCheckingOptions()
          .iterations(4)
          .invocationsPerIteration(40)
          .threads(2)
          .actorsPerThread(2)
          .actorsBefore(0)
          .actorsAfter(0);

  private static void require(boolean holds) {
    if (!holds) {
      throw new IllegalStateException("invariant does not hold");
    }
  }

  /** Runs tasks only on request, however soon they are due. */
  private static final class Tasks implements Timer {
    private final AtomicReferenceArray<Runnable> tasks = new AtomicReferenceArray<>(16);
    private final AtomicInteger count = new AtomicInteger();

    @Override
    public Runnable schedule(long delayNanos, Runnable task) {
      int number = count.getAndIncrement();
      tasks.set(number, task);
      return () -> tasks.set(number, null);
    }

    void run(int number) {
      Runnable task = tasks.getAndSet(number, null);
      if (task != null) {
        task.run();
      }
    }
  }

  /** One place that is taken, and two callers that wait for it. */
  public static class Waiting {
    private final Bulkhead bulkhead = Bulkhead.of("b", 1);
    private final long held = bulkhead.tryAcquire(0);
    private final Tasks timer = new Tasks();
    private final CompletableFuture<Long> first = bulkhead.queue().enter(1, 1, () -> 0, timer);
    private final CompletableFuture<Long> second = bulkhead.queue().enter(1, 1, () -> 0, timer);
    private final AtomicInteger released = new AtomicInteger();
    private final AtomicInteger taken = new AtomicInteger();

    @Operation
    public void release() {
      bulkhead.release(held, Outcome.SUCCESS, 0);
      released.set(1);
    }

    @Operation
    public void firstIsOutOfTime() {
      timer.run(0);
    }

    @Operation
    public void firstIsCancelled() {
      first.cancel(false);
    }

    @Operation
    public void secondIsOutOfTime() {
      timer.run(1);
    }

    @Operation
    public void anotherAsks() {
      if (bulkhead.tryAcquire(0) > 0) {
        taken.incrementAndGet();
      }
    }

    private static int holds(CompletableFuture<Long> waiter) {
      return waiter.isDone() && !waiter.isCancelled() && waiter.join() > 0 ? 1 : 0;
    }

    @Validate
    public void noPermitIsLostOrDoubled() {
      int holders = 1 - released.get() + taken.get() + holds(first) + holds(second);
      require(holders <= 1 && bulkhead.stats(() -> 0).inUse() == holders);
      require(holders == 1 || first.isDone() && second.isDone());
    }
  }

  /** A call with a time-out whose work ends, or is abandoned, at any moment. */
  public static class Call {
    private final Bulkhead bulkhead = Bulkhead.of("b", 1);
    private final Tasks timer = new Tasks();
    private final CompletableFuture<String> work = new CompletableFuture<>();
    private final CompletableFuture<String> call =
        Guard.named("g")
            .time(() -> 0, timer)
            .seed(1)
            .timeout(Duration.ofSeconds(1))
            .limit(bulkhead)
            .build()
            .callAsync(attempt -> work);

    @Operation
    public void end() {
      work.complete("done");
    }

    @Operation
    public void timeOut() {
      timer.run(0);
    }

    @Operation
    public void cancel() {
      call.cancel(true);
    }

    @Validate
    public void thePermitIsHeldAsLongAsTheWorkRuns() {
      require(bulkhead.stats(() -> 0).inUse() == (work.isDone() ? 0 : 1));
      require(!work.isDone() || call.isDone());
    }
  }

  /** A former bug: the permit was returned when the call ended, not the work. */
  public static class GivesBackWithTheCall {
    private final Bulkhead bulkhead = Bulkhead.of("b", 1);
    private final long permit = bulkhead.tryAcquire(0);
    private volatile boolean isWorking = true;
    private volatile boolean wasFreeTooSoon;

    @Operation
    public void end() {
      isWorking = false;
      bulkhead.release(permit, Outcome.SUCCESS, 0);
    }

    @Operation
    public void timeOut() {
      bulkhead.release(permit, Outcome.FAILURE, 0);
      wasFreeTooSoon |= isWorking;
    }

    @Validate
    public void thePermitIsHeldAsLongAsTheWorkRuns() {
      require(!wasFreeTooSoon);
    }
  }

  @Test
  void whoever_gives_up_waiting_takes_no_permit_with_him() {
    OPTIONS.check(Waiting.class);
  }

  @Test
  void a_permit_is_held_as_long_as_the_work_runs_and_no_longer() {
    OPTIONS.check(Call.class);
  }

  @Test
  void control_a_permit_that_follows_the_call_is_found() {
    assertThatThrownBy(() -> OPTIONS.check(GivesBackWithTheCall.class))
        .hasMessageContaining("invariant does not hold");
  }
}
