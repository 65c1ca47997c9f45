package io.quorate.resilience.serving;

import static org.assertj.core.api.Assertions.assertThat;

import io.quorate.resilience.Deadline;
import io.quorate.resilience.RejectedException;
import java.util.ArrayList;
import java.util.List;
import java.util.SplittableRandom;
import java.util.concurrent.CompletableFuture;
import java.util.concurrent.TimeoutException;
import java.util.stream.LongStream;
import org.junit.jupiter.api.Tag;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.params.ParameterizedTest;
import org.junit.jupiter.params.provider.ValueSource;

/**
 * Runs a model server on a {@link SimulatedGpu}. Goodput is the rate of answers within 100 ms, as a
 * share of the rows that the device could compute without any cost for a batch.
 */
@Tag("slow")
class SimulatedGpuTest {
  private static final long MILLI = 1_000_000;
  private static final long SECOND = 1_000 * MILLI;
  private static final long STATED = 90 * MILLI;

  /** The deadline of an HTTP request that states none. */
  private static final long UNSTATED = 60 * SECOND;

  private final SimulatedGpu gpu = new SimulatedGpu();
  private final SplittableRandom random = new SplittableRandom(2);
  private final List<Long> failedAt = new ArrayList<>();
  private ModelServer<Long, Long> server = open(BatchOptions.defaults());
  private double invalidShare;
  private long prompt;
  private long longestNanos;
  private long validFailures;

  private ModelServer<Long, Long> open(BatchOptions batches) {
    return ModelServer.open(
        (_, _) -> gpu, ServingOptions.memory(1).withBatches(batches), () -> gpu.nowNanos, gpu);
  }

  private CompletableFuture<Long> call(long input, long timeoutNanos) {
    long beganNanos = gpu.nowNanos;
    CompletableFuture<Long> answer =
        server.predict("m", "1", input, Deadline.afterNanos(timeoutNanos, () -> gpu.nowNanos));
    answer.whenComplete((value, failure) -> {
      long tookNanos = gpu.nowNanos - beganNanos;
      longestNanos = Math.max(longestNanos, tookNanos);
      if (failure == null) {
        prompt += value == input && beganNanos >= SECOND && tookNanos < 100 * MILLI ? 1 : 0;
      } else if (!(failure instanceof RejectedException.LimitExceeded)) {
        failedAt.add(gpu.nowNanos);
        validFailures += input == SimulatedGpu.INVALID ? 0 : 1;
      }
    });
    return answer;
  }

  /** Sends requests at random times, and returns the goodput after the first second. */
  private double offer(double load, long timeoutNanos, int seconds) {
    long endNanos = seconds * SECOND;
    for (long at = 0;
        at < endNanos;
        at += (long) (random.nextExponential() * SimulatedGpu.ROW_NANOS / load)) {
      gpu.runUntil(at);
      call(random.nextDouble() < invalidShare ? SimulatedGpu.INVALID : at, timeoutNanos);
    }
    gpu.runUntil(endNanos + SECOND);
    return goodput(seconds);
  }

  private double goodput(int seconds) {
    return (double) prompt * SimulatedGpu.ROW_NANOS / ((seconds - 1) * SECOND);
  }

  /** Starts a worker that calls again when its call has ended, or after its patience. */
  private void work(long timeoutNanos, long patienceNanos) {
    CompletableFuture<Long> answer = call(1, timeoutNanos);
    Runnable stay = gpu.schedule(patienceNanos, () -> answer.cancel(false));
    answer.whenComplete((_, _) -> {
      stay.run();
      gpu.schedule(MILLI, () -> work(timeoutNanos, patienceNanos));
    });
  }

  private void runWorkers(int count, long timeoutNanos, long patienceNanos, int seconds) {
    for (int i = 0; i < count; i++) {
      work(timeoutNanos, patienceNanos);
    }
    gpu.runUntil(seconds * SECOND);
  }

  @Test
  void goodput_stays_at_twice_the_capacity() {
    assertThat(offer(2, STATED, 3)).isGreaterThan(0.85);
  }

  @Test
  void without_a_deadline_each_admitted_request_is_answered_but_late() {
    assertThat(offer(2, UNSTATED, 3)).isZero();
    assertThat(failedAt).isEmpty();
    assertThat(longestNanos).isLessThan(250 * MILLI);
  }

  @Test
  void goodput_stays_without_a_deadline_if_the_queue_is_short() {
    server = open(BatchOptions.defaults().withMaxWaiting(1_000));

    assertThat(offer(2, UNSTATED, 3)).isGreaterThan(0.85);
  }

  @ParameterizedTest
  @ValueSource(ints = {400, 1_000})
  void a_backlog_of_workers_is_served_within_their_deadlines(int millis) {
    runWorkers(4_000, millis * MILLI, UNSTATED, 3);

    assertThat(failedAt).isEmpty();
  }

  @Test
  void a_backlog_of_workers_with_their_own_timeouts_loses_no_request() {
    Model<Long, Long> model =
        inputs -> {
          gpu.nowNanos += 8 * MILLI * inputs.size() / 64;
          return inputs;
        };
    var batcher = Batcher.of("m", model, BatchOptions.defaults(), () -> gpu.nowNanos, gpu);
    for (int i = 0; i < 4_000; i++) {
      workWithOwnTimeout(batcher);
    }
    gpu.runUntil(8 * SECOND);

    assertThat(failedAt).isEmpty();
    assertThat(longestNanos).isBetween(450 * MILLI, 800 * MILLI);
  }

  /** Starts a worker that states no deadline, and ends each call after 2 s as orTimeout does. */
  private void workWithOwnTimeout(Batcher<Long, Long> batcher) {
    long beganNanos = gpu.nowNanos;
    CompletableFuture<Long> answer = batcher.submit(1L, Deadline.none());
    Runnable stay =
        gpu.schedule(2 * SECOND, () -> answer.completeExceptionally(new TimeoutException()));
    answer.whenComplete((_, failure) -> {
      stay.run();
      longestNanos = Math.max(longestNanos, gpu.nowNanos - beganNanos);
      if (failure != null) {
        failedAt.add(gpu.nowNanos);
      }
      gpu.schedule(0, () -> workWithOwnTimeout(batcher));
    });
  }

  @Test
  void one_percent_of_invalid_requests_cost_no_other_answer() {
    invalidShare = 0.01;

    assertThat(offer(0.8, STATED, 3)).isGreaterThan(0.95 * 0.8);
    assertThat(failedAt).hasSizeGreaterThan(400);
    assertThat(validFailures).isZero();
  }

  @Test
  void control_halving_the_batches_of_invalid_requests_loses_most_answers() {
    invalidShare = 0.01;
    gpu.failsBatches = true;

    assertThat(offer(0.8, STATED, 3)).isLessThan(0.4);
  }

  @Test
  void slow_first_batches_of_a_few_sizes_leave_no_lasting_loss() {
    gpu.planNanos = 100 * MILLI;
    gpu.padding = rows -> rows == 1 ? 1 : rows <= 16 ? 16 : rows <= 64 ? 64 : 256;

    assertThat(offer(0.9, STATED, 3)).isGreaterThan(0.85);
  }

  @Test
  void control_slow_first_batches_of_every_size_lose_most_answers() {
    gpu.planNanos = 100 * MILLI;

    assertThat(offer(0.9, STATED, 3)).isLessThan(0.45);
  }

  /** Lets all batches fail after a warm-up, and sends a burst. */
  private void burstWith(RuntimeException failure) {
    offer(0.9, STATED, 1);
    assertThat(server.isServing()).isCompletedWithValue(true);
    gpu.failure = failure;
    gpu.batches = 0;
    var answers = LongStream.range(0, 200).mapToObj(input -> call(input, UNSTATED)).toList();
    gpu.runUntil(gpu.nowNanos + SECOND);
    assertThat(answers).allSatisfy(answer -> assertThat(answer.exceptionNow()).isSameAs(failure));
  }

  @Test
  void a_broken_device_fails_whole_batches_and_the_probe_but_closes_nothing() {
    BrokenDeviceException broken = new BrokenDeviceException("device-side assert", null);
    burstWith(broken);

    assertThat(gpu.batches).isLessThan(20);
    assertThat(server.isDeviceBroken()).isTrue();
    assertThat(server.isServing()).isCompletedWithValue(false);
    assertThat(server.deviceFailure())
        .isCompletedWithValue(new ModelServer.DeviceFailure("m", "1", broken));
    assertThat(server.isClosed()).isFalse();
  }

  @Test
  void control_other_failures_are_halved_and_leave_the_probe_alone() {
    burstWith(new IllegalStateException("out of memory"));

    assertThat(gpu.batches).isGreaterThan(300);
    assertThat(server.isDeviceBroken()).isFalse();
    assertThat(server.isServing()).isCompletedWithValue(true);
  }

  @Test
  void a_device_that_breaks_during_a_load_is_reported_too() {
    BrokenDeviceException broken = new BrokenDeviceException("illegal address", null);
    server =
        ModelServer.open(
            (_, _) -> {
              throw broken;
            },
            ServingOptions.memory(1),
            () -> gpu.nowNanos,
            gpu);
    CompletableFuture<Long> answer = call(1, UNSTATED);
    gpu.runUntil(SECOND);

    assertThat(answer.exceptionNow()).isSameAs(broken);
    assertThat(server.isDeviceBroken()).isTrue();
  }
}
