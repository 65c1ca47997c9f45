package io.quorate.resilience.serving;

import static org.assertj.core.api.Assertions.assertThat;

import io.quorate.resilience.Deadline;
import java.util.ArrayList;
import java.util.List;
import java.util.Random;
import java.util.concurrent.CompletableFuture;
import java.util.function.DoubleSupplier;
import java.util.stream.IntStream;
import java.util.stream.Stream;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.params.ParameterizedTest;
import org.junit.jupiter.params.provider.Arguments;
import org.junit.jupiter.params.provider.MethodSource;
import org.junit.jupiter.params.provider.ValueSource;

/** Simulates one batcher with default options past its capacity. Times are in seconds. */
class OverloadedQueueTest {
  private final EventTime time = new EventTime();
  private final Random random = new Random(7);
  private final List<Integer> computed = new ArrayList<>();
  private final Batcher<Integer, Integer> batcher =
      Batcher.of("ranker", this::compute, BatchOptions.defaults(), time, time);

  private double rowSeconds = 0.01;
  private double pauseSeconds;
  private int submitted;

  private List<Integer> compute(List<Integer> inputs) {
    double seconds = pauseSeconds + inputs.size() * rowSeconds * random.nextDouble(0.9, 1.1);
    pauseSeconds = 0;
    computed.addAll(inputs);
    time.pass(seconds);
    return inputs;
  }

  private void after(double seconds, Runnable task) {
    time.schedule((long) (seconds * 1e9), task);
  }

  /** Callers that cancel at their timeout, or state it as a deadline from 80 ms away. */
  private final class Callers {
    final List<Double> answeredAt = new ArrayList<>();
    final List<Double> failedAt = new ArrayList<>();
    final DoubleSupplier timeouts;
    final boolean areDistant;

    Callers(double timeout) {
      this(() -> timeout, false);
    }

    Callers(DoubleSupplier timeouts, boolean areDistant) {
      this.timeouts = timeouts;
      this.areDistant = areDistant;
    }

    CompletableFuture<Boolean> call() {
      double began = time.seconds();
      double timeout = timeouts.getAsDouble();
      Deadline deadline = Deadline.afterNanos((long) ((areDistant ? timeout : 60) * 1e9), time);
      CompletableFuture<Integer> answer = batcher.submit(submitted++, deadline);
      after(timeout, () -> answer.cancel(false));
      return answer.handle((value, failure) -> {
        double took = time.seconds() - began + (areDistant ? 0.08 : 0);
        return (failure == null && took <= timeout ? answeredAt : failedAt).add(began);
      });
    }

    Callers offer(double rate, double until) {
      time.repeat(
          rate,
          random,
          () -> {
            if (time.seconds() < until) {
              call();
            }
          });
      return this;
    }

    /** Starts workers that each call again when their call has ended. */
    Callers work(int workers) {
      for (int i = 0; i < workers; i++) {
        call().thenRun(() -> after(0, () -> work(1)));
      }
      return this;
    }

    double goodput(double from, double to) {
      return answeredAt.stream().filter(at -> at >= from && at < to).count() / (to - from);
    }
  }

  static Stream<Arguments> overloads() {
    List<Arguments> cases = new ArrayList<>();
    for (double load : new double[] {1.2, 2, 5}) {
      for (boolean areDistant : new boolean[] {false, true}) {
        cases.add(Arguments.of(load, areDistant, 100, 1));
        cases.add(Arguments.of(load, areDistant, 100, 0.3));
        cases.add(Arguments.of(load, areDistant, 20, 1));
        cases.add(Arguments.of(load, areDistant, 2, 10));
      }
    }
    return cases.stream();
  }

  @ParameterizedTest(name = "load {0}, distant {1}, capacity {2}, timeout {3}")
  @MethodSource("overloads")
  void nine_tenths_of_the_capacity_reach_their_callers(
      double load, boolean areDistant, int capacity, double timeout) {
    rowSeconds = 1.0 / capacity;
    double end = 4_000 * rowSeconds;
    Callers callers = new Callers(() -> timeout, areDistant).offer(load * capacity, end);
    time.pass(end + timeout);

    assertThat(callers.goodput(end / 10, end - timeout)).isGreaterThan(0.9 * capacity);
  }

  @Test
  void callers_with_different_timeouts_get_nine_tenths_too() {
    Callers callers = new Callers(() -> random.nextDouble(0.5, 2), true).offer(500, 30);
    time.pass(32);

    assertThat(callers.goodput(3, 28)).isGreaterThan(90);
  }

  @ParameterizedTest
  @ValueSource(doubles = {1, 5})
  void no_call_fails_from_three_seconds_after_a_spike(double timeout) {
    Callers callers = new Callers(timeout).offer(80, 40).offer(420, 10);
    time.pass(45);

    assertThat(callers.failedAt).isNotEmpty().allMatch(at -> at < 13);
  }

  @Test
  void a_flood_of_impatient_calls_does_not_starve_patient_ones() {
    Callers impatient = new Callers(1).offer(300, 30);
    Callers patient = new Callers(2).offer(20, 30);
    time.pass(32);

    assertThat(patient.failedAt).isEmpty();
    assertThat(patient.goodput(3, 29) + impatient.goodput(3, 29)).isGreaterThan(90);
  }

  @ParameterizedTest
  @ValueSource(doubles = {0.05, 1, 2, 2.1})
  void an_impatient_caller_costs_patient_workers_no_answer(double timeout) {
    Callers workers = new Callers(3).work(200);
    Callers impatient = new Callers(timeout).offer(10, 30);
    time.pass(30);

    assertThat(impatient.failedAt).isNotEmpty();
    assertThat(workers.failedAt).isEmpty();
  }

  @Test
  void a_few_users_who_cancel_rarely_change_the_order_of_a_slow_model() {
    rowSeconds = 2;
    new Callers(40).work(8);
    Callers users = new Callers(() -> random.nextDouble(10, 25), false).offer(0.1, 3_000);
    time.pass(3_000);

    assertThat(users.failedAt).hasSizeGreaterThan(100);
    long overtaken =
        IntStream.range(1, computed.size())
            .filter(i -> computed.get(i) < computed.get(i - 1))
            .count();
    assertThat(overtaken).isLessThan(computed.size() / 10);
  }

  @Test
  void workers_stop_overtaking_each_other_after_a_pause_of_the_model() {
    Callers workers = new Callers(3).work(200);
    after(10, () -> pauseSeconds = 2);
    time.pass(60);

    assertThat(workers.failedAt).isNotEmpty().allMatch(at -> at < 16);
  }

  @Test
  void a_second_pause_is_no_relapse_if_the_queue_has_stopped_growing() {
    Callers workers = new Callers(3).work(200);
    after(10, () -> pauseSeconds = 1.3);
    after(40, () -> pauseSeconds = 1.3);
    time.pass(70);

    assertThat(workers.failedAt).anyMatch(at -> at > 37).allMatch(at -> at < 46);
  }

  @Test
  void workers_stop_overtaking_each_other_within_three_seconds_after_a_spike() {
    Callers workers = new Callers(3).work(200);
    new Callers(3).offer(200, 15);
    time.pass(40);

    assertThat(workers.failedAt).isNotEmpty().allMatch(at -> at < 18);
  }

  @Test
  void a_burst_that_loses_nothing_keeps_its_order_even_after_an_overload() {
    new Callers(1).offer(300, 10);
    time.pass(14);
    assertThat(computed).isNotEqualTo(computed.stream().sorted().toList());
    computed.clear();

    Callers burst = new Callers(30);
    for (int i = 0; i < 2_000; i++) {
      burst.call();
    }
    time.pass(30);

    assertThat(computed).hasSize(2_000).isSorted();
  }

  @Test
  void no_request_overtakes_a_replacement_of_the_model() {
    Callers callers = new Callers(1).offer(300, 20);
    time.pass(10);
    int firstOfNext = submitted;
    List<Integer> byNext = new ArrayList<>();
    CompletableFuture<Void> replaced =
        batcher.replace(inputs -> {
          byNext.addAll(inputs);
          time.pass(inputs.size() * rowSeconds);
          return inputs;
        });
    time.pass(1.1);
    assertThat(replaced).isCompleted();
    time.pass(10);

    assertThat(computed).allMatch(input -> input < firstOfNext);
    assertThat(byNext).allMatch(input -> input >= firstOfNext);
    assertThat(callers.goodput(5, 15)).isGreaterThan(90);
  }
}
