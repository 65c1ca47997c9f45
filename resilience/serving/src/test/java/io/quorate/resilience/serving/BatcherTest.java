package io.quorate.resilience.serving;

import static org.assertj.core.api.Assertions.assertThat;
import static org.assertj.core.api.Assertions.assertThatThrownBy;

import io.quorate.resilience.Deadline;
import io.quorate.resilience.RejectedException;
import java.io.IOException;
import java.time.Duration;
import java.util.ArrayList;
import java.util.List;
import java.util.Random;
import java.util.concurrent.CompletableFuture;
import java.util.concurrent.TimeoutException;
import java.util.concurrent.atomic.AtomicReference;
import java.util.stream.IntStream;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.api.Timeout;

class BatcherTest {
  private final ManualTime time = new ManualTime();
  private final Lengths model = new Lengths();
  private final Batcher<String, Integer> batcher =
      Batcher.of("lengths", model, BatchOptions.defaults(), time, time);

  private Runnable closeNow = () -> {};

  /** Returns the length of a text, takes a millisecond for each, and fails for "bad". */
  private class Lengths implements Model<String, Integer> {
    final List<List<String>> batches = new ArrayList<>();
    int maxRows = 64;
    long nanosPerInput = ManualTime.MILLI;
    long fixedNanos;

    @Override
    public List<Integer> predict(List<String> inputs) {
      batches.add(inputs);
      time.pass(fixedNanos + inputs.size() * nanosPerInput);
      if (inputs.contains("bad")) {
        throw new IllegalStateException("cannot compute bad");
      }
      return inputs.stream().map(String::length).toList();
    }

    @Override
    public void check(String input) {
      if (input.isEmpty()) {
        throw new IllegalArgumentException("input must not be empty");
      }
    }

    @Override
    public int rows(String input) {
      return input.length() - input.replace("+", "").length() + 1;
    }

    @Override
    public int maxRows() {
      return maxRows;
    }
  }

  private List<CompletableFuture<Integer>> submit(int count, Deadline deadline) {
    return IntStream.range(0, count).mapToObj(i -> batcher.submit("x" + i, deadline)).toList();
  }

  private Deadline in(long millis) {
    return Deadline.after(Duration.ofMillis(millis), time);
  }

  @Test
  void requests_that_wait_are_computed_together() {
    List<CompletableFuture<Integer>> answers = submit(100, Deadline.none());
    time.run();

    assertThat(answers).allMatch(answer -> answer.isDone() && !answer.isCompletedExceptionally());
    assertThat(model.batches).hasSizeLessThan(20);
    assertThat(batcher.computed()).isEqualTo(100);
  }

  @Test
  void batches_stay_within_the_target_time() {
    model.nanosPerInput = 4 * ManualTime.MILLI;
    model.fixedNanos = 4 * ManualTime.MILLI;
    submit(1_000, Deadline.none());
    time.run();

    List<List<String>> later = model.batches.subList(50, model.batches.size());
    assertThat(later).allMatch(batch -> batch.size() <= 5);
    assertThat(later).anyMatch(batch -> batch.size() >= 3);
  }

  /** As on a GPU, where one row takes as long as many. */
  @Test
  void a_model_that_needs_longer_than_the_target_for_one_row_gets_large_batches_too() {
    Batcher<String, Integer> slow =
        Batcher.of(
            "slow",
            inputs -> {
              time.pass(50 * ManualTime.MILLI);
              return inputs.stream().map(String::length).toList();
            },
            BatchOptions.defaults(),
            time,
            time);
    IntStream.range(0, 6_000).forEach(i -> slow.submit("x", Deadline.none()));
    time.run();

    assertThat(slow.computed()).isEqualTo(4_096);
    assertThat(time.getAsLong()).isLessThan(Duration.ofSeconds(6).toNanos());
  }

  @Test
  void a_request_past_its_deadline_is_not_computed() {
    CompletableFuture<Integer> late = batcher.submit("late", in(5));
    CompletableFuture<Integer> patient = batcher.submit("patient", in(50));
    time.pass(10 * ManualTime.MILLI);
    time.run();

    assertThatThrownBy(late::join).hasCauseInstanceOf(RejectedException.DeadlineExceeded.class);
    assertThat(patient).isCompletedWithValue(7);
    assertThat(model.batches).containsExactly(List.of("patient"));
    assertThat(batcher.late()).isZero();
  }

  @Test
  void a_request_whose_caller_has_gone_is_not_computed() {
    submit(1, Deadline.none()).get(0).cancel(true);
    time.run();

    assertThat(model.batches).isEmpty();
    assertThat(batcher.dropped()).isEqualTo(1);
  }

  @Test
  void a_slow_first_batch_does_not_keep_short_deadlines_out() {
    model.nanosPerInput = 3_000 * ManualTime.MILLI;
    submit(1, Deadline.none());
    time.run();
    model.nanosPerInput = ManualTime.MILLI;

    for (int i = 0; i < 20; i++) {
      List<CompletableFuture<Integer>> answers = submit(2, in(20));
      time.run();
      assertThat(answers).allMatch(answer -> answer.getNow(0) == 2);
    }
  }

  @Test
  void a_request_that_waits_alone_is_computed_however_slow_the_model_was() {
    model.nanosPerInput = 3_000 * ManualTime.MILLI;
    for (int i = 0; i < 20; i++) {
      submit(1, Deadline.none());
      time.run();
    }
    model.nanosPerInput = ManualTime.MILLI;
    CompletableFuture<Integer> answer = batcher.submit("x", in(20));
    time.run();

    assertThat(answer).isCompletedWithValue(1);
  }

  @Test
  void a_request_fails_at_its_deadline_even_if_the_model_hangs() {
    List<CompletableFuture<Integer>> answers = new ArrayList<>();
    AtomicReference<Batcher<String, Integer>> itself = new AtomicReference<>();
    Batcher<String, Integer> hanging =
        Batcher.of(
            "hanging",
            inputs -> {
              answers.add(itself.get().submit("waits", in(10)));
              time.pass(10 * ManualTime.MILLI);
              assertThat(answers).allMatch(CompletableFuture::isCompletedExceptionally);
              return List.of(1);
            },
            BatchOptions.defaults(),
            time,
            time);
    itself.set(hanging);
    answers.add(hanging.submit("computed", in(10)));
    time.run();

    assertThatThrownBy(answers.get(0)::join)
        .hasCauseInstanceOf(TimeoutException.class)
        .hasMessageContaining("deadline passed while hanging was computing");
    assertThatThrownBy(answers.get(1)::join)
        .hasCauseInstanceOf(RejectedException.DeadlineExceeded.class);
  }

  @Test
  void closing_refuses_waiting_requests_even_if_the_model_hangs() {
    List<CompletableFuture<Integer>> waiting = new ArrayList<>();
    List<Boolean> refused = new ArrayList<>();
    Batcher<String, Integer> hanging =
        Batcher.of(
            "hanging",
            inputs -> {
              waiting.get(1).whenComplete((value, failure) -> refused.add(failure != null));
              waiting.get(2).cancel(false);
              closeNow.run();
              assertThat(refused).containsExactly(true); // while the model is still computing
              return List.of(1);
            },
            BatchOptions.defaults(),
            time,
            time);
    closeNow = hanging::close;
    IntStream.range(0, 3).forEach(i -> waiting.add(hanging.submit("x", Deadline.none())));
    time.run();

    assertThat(waiting.get(0)).isCompletedWithValue(1);
    assertThat(hanging.ended()).isCompleted();
  }

  @Test
  void one_bad_input_fails_alone() {
    List<CompletableFuture<Integer>> good = new ArrayList<>(submit(20, Deadline.none()));
    CompletableFuture<Integer> bad = batcher.submit("bad", Deadline.none());
    good.addAll(submit(20, Deadline.none()));
    time.run();

    assertThat(good).allMatch(answer -> !answer.isCompletedExceptionally());
    assertThatThrownBy(bad::join).hasMessageContaining("cannot compute bad");
    assertThatThrownBy(() -> batcher.submit("", Deadline.none()).join())
        .hasCauseInstanceOf(IllegalArgumentException.class);
  }

  @Test
  void one_bad_input_among_64_costs_12_more_calls() {
    submit(2_000, Deadline.none());
    time.run();
    model.batches.clear();

    submit(40, Deadline.none());
    batcher.submit("bad", Deadline.none());
    submit(23, Deadline.none());
    time.run();
    assertThat(model.batches).hasSizeLessThanOrEqualTo(1 + 12 + 64 / 18);
  }

  @Test
  void batches_that_are_too_large_for_the_model_become_rare() {
    int[] calls = new int[2];
    Batcher<Integer, Integer> small =
        Batcher.of(
            "small",
            inputs -> {
              calls[inputs.size() > 16 ? 1 : 0]++;
              if (inputs.size() > 16) {
                throw new IllegalStateException("out of memory");
              }
              return inputs;
            },
            BatchOptions.defaults(),
            time,
            time);
    List<CompletableFuture<Integer>> answers =
        IntStream.range(0, 4_000).mapToObj(i -> small.submit(i, Deadline.none())).toList();
    time.run();

    assertThat(answers).noneMatch(CompletableFuture::isCompletedExceptionally);
    assertThat(calls[0]).isLessThan(300);
    assertThat(calls[1]).isLessThan(10);
  }

  @Test
  void a_checked_exception_of_a_model_in_another_language_fails_its_request_only() {
    Batcher<String, String> batcher =
        Batcher.of(
            "kotlin",
            inputs -> {
              if (inputs.contains("bad")) {
                throw BatcherTest.<RuntimeException>unchecked(new IOException("no features"));
              }
              return inputs;
            },
            BatchOptions.defaults(),
            time,
            time);
    CompletableFuture<String> bad = batcher.submit("bad", Deadline.none());
    time.run();
    CompletableFuture<String> good = batcher.submit("good", Deadline.none());
    time.run();

    assertThatThrownBy(bad::join).hasCauseInstanceOf(IOException.class);
    assertThat(good).isCompletedWithValue("good");
  }

  @SuppressWarnings("unchecked") // As compilers of other languages do.
  private static <X extends Throwable> RuntimeException unchecked(Throwable thrown) throws X {
    throw (X) thrown;
  }

  @Test
  @Timeout(30)
  void a_continuation_may_wait_for_another_answer_of_the_same_model() {
    try (Batcher<String, String> batcher =
        Batcher.of(
            "stages",
            inputs -> inputs.stream().map(input -> input + "!").toList(),
            BatchOptions.defaults())) {
      CompletableFuture<String> answer =
          batcher
              .submit("a", Deadline.none())
              .thenApply(first -> batcher.submit(first, Deadline.none()).join());
      assertThat(answer.join()).isEqualTo("a!!");
    }
  }

  @Test
  void a_request_of_many_rows_counts_as_many() {
    model.maxRows = 4;
    batcher.replace(model); // A batcher reads the limit when it receives the model.
    List<CompletableFuture<Integer>> answers =
        IntStream.range(0, 40).mapToObj(i -> batcher.submit("a+b+c", Deadline.none())).toList();
    time.run();

    assertThat(answers).allMatch(answer -> answer.join() == 5);
    assertThat(model.batches).allMatch(batch -> batch.size() == 1);
    assertThatThrownBy(() -> batcher.submit("a+b+c+d+e", Deadline.none()).join())
        .hasMessageContaining("1 to 4 rows, had 5");
  }

  @Test
  void a_replaced_model_answers_the_requests_from_before() {
    CompletableFuture<Integer> before = batcher.submit("abc", Deadline.none());
    CompletableFuture<Void> replaced =
        batcher.replace(inputs -> inputs.stream().map(input -> -input.length()).toList());
    CompletableFuture<Integer> after = batcher.submit("abc", Deadline.none());
    assertThat(replaced).isNotDone();
    time.run();

    assertThat(replaced).isCompleted();
    assertThat(before).isCompletedWithValue(3);
    assertThat(after).isCompletedWithValue(-3);
  }

  @Test
  void inputs_are_checked_by_the_model_that_will_compute_them() {
    CompletableFuture<Void> replaced =
        batcher.replace(inputs -> inputs.stream().map(input -> 0).toList());
    CompletableFuture<Integer> answer = batcher.submit("", Deadline.none());
    time.run();

    assertThat(replaced).isCompleted();
    assertThat(answer).isCompletedWithValue(0);
  }

  @Test
  void a_model_that_fails_to_state_its_largest_batch_stops_nothing() {
    Lengths broken =
        new Lengths() {
          @Override
          public int maxRows() {
            throw new IllegalStateException("not loaded");
          }
        };

    assertThatThrownBy(() -> batcher.replace(broken)).hasMessage("not loaded");
    CompletableFuture<Integer> answer = batcher.submit("four", Deadline.none());
    time.run();

    assertThat(answer).isCompletedWithValue(4);
  }

  @Test
  void a_model_with_too_few_answers_is_named() {
    Batcher<String, Integer> broken =
        Batcher.of("broken", inputs -> List.of(), BatchOptions.defaults(), time, time);
    CompletableFuture<Integer> answer = broken.submit("x", Deadline.none());
    time.run();

    assertThatThrownBy(answer::join)
        .hasMessageContaining("the model of broken returned 0 answers for 1 inputs");
  }

  @Test
  void one_request_too_many_is_refused_and_so_is_all_that_waits_at_the_end() {
    Batcher<String, Integer> small =
        Batcher.of("small", model, BatchOptions.defaults().withMaxWaiting(2), time, time);
    CompletableFuture<Integer> first = small.submit("a", Deadline.none());
    small.submit("b", Deadline.none());
    CompletableFuture<Integer> refused = small.submit("c", Deadline.none());
    assertThatThrownBy(refused::join).hasCauseInstanceOf(RejectedException.LimitExceeded.class);

    small.close();
    time.run();
    assertThatThrownBy(first::join).hasMessageContaining("small is closed");
    assertThat(small.ended()).isCompleted();
    assertThatThrownBy(() -> small.submit("d", Deadline.none()).join())
        .hasMessageContaining("small is closed");
  }

  @Test
  void requests_of_several_rows_are_computed_together() {
    IntStream.range(0, 100).forEach(i -> batcher.submit("a+b+c+d+e+f+g+h", Deadline.none()));
    time.run();

    assertThat(model.batches).hasSizeLessThan(20).allMatch(batch -> batch.size() <= 8);
  }

  @Test
  void batches_grow_again_after_a_transient_failure() {
    List<Integer> sizes = new ArrayList<>();
    Batcher<Integer, Integer> flaky =
        Batcher.of(
            "flaky",
            inputs -> {
              sizes.add(inputs.size());
              if (sizes.size() == 2) {
                throw new IllegalStateException("device busy");
              }
              return inputs;
            },
            BatchOptions.defaults(),
            time,
            time);
    IntStream.range(0, 4_000).forEach(i -> flaky.submit(i, Deadline.none()));
    time.run();

    assertThat(sizes).hasSizeLessThan(250).contains(64);
  }

  @Test
  void requests_whose_callers_have_gone_make_room_while_the_model_is_busy() {
    Batcher<String, Integer> small =
        Batcher.of("small", model, BatchOptions.defaults().withMaxWaiting(2), time, time);
    small.submit("expires", in(5));
    small.submit("cancelled", Deadline.none()).cancel(true);
    time.pass(10 * ManualTime.MILLI);

    small.submit("a", Deadline.none());
    small.submit("b", Deadline.none());
    time.run();

    assertThat(small.computed()).isEqualTo(2);
    assertThat(small.dropped()).isEqualTo(2);
  }

  @Test
  void at_five_times_the_capacity_nine_tenths_of_it_are_answered_in_time() {
    Random random = new Random(1);
    List<CompletableFuture<Integer>> answers = new ArrayList<>();
    AtomicReference<Batcher<Integer, Integer>> itself = new AtomicReference<>();
    long endNanos = 5_000 * ManualTime.MILLI;
    // One input takes 1 ms, give or take 30 %. Five requests arrive in each millisecond.
    Model<Integer, Integer> varying =
        inputs -> {
          long fifths = Math.round(5 * inputs.size() * (0.7 + 0.6 * random.nextDouble()));
          for (long i = 0; i < fifths; i++) {
            time.pass(ManualTime.MILLI / 5);
            if (time.getAsLong() < endNanos) {
              answers.add(itself.get().submit(1, in(100)));
            }
          }
          return inputs;
        };
    itself.set(Batcher.of("varying", varying, BatchOptions.defaults(), time, time));
    itself.get().submit(1, in(100));
    time.run();

    assertThat(answers.stream().filter(answer -> !answer.isCompletedExceptionally()).count())
        .isGreaterThan(4_500);
    assertThat(itself.get().late()).isZero();
  }

  @Test
  void a_continuation_that_blocks_delays_the_other_answers_of_its_batch_for_a_moment() {
    submit(100, Deadline.none());
    time.run();
    List<CompletableFuture<Integer>> answers = submit(2, Deadline.none());

    CompletableFuture<Boolean> isOtherAnswered =
        answers
            .get(0)
            .thenApply(first -> {
              time.pass(5 * ManualTime.MILLI);
              time.run();
              return answers.get(1).isDone();
            });
    time.run();

    assertThat(isOtherAnswered).isCompletedWithValue(true);
  }

  @Test
  void inputs_that_fail_only_together_do_not_shrink_batches_of_a_proven_size() {
    List<Integer> sizes = new ArrayList<>();
    Batcher<Integer, Integer> picky =
        Batcher.of(
            "picky",
            inputs -> {
              sizes.add(inputs.size());
              if (inputs.stream().distinct().count() > 1) {
                throw new IllegalArgumentException("rows must be alike");
              }
              return inputs;
            },
            BatchOptions.defaults(),
            time,
            time);
    IntStream.range(0, 2_200).forEach(i -> picky.submit(0, Deadline.none()));
    time.run();
    sizes.clear();

    IntStream.range(0, 128).forEach(i -> picky.submit(i < 32 ? 1 : 0, Deadline.none()));
    time.run();

    assertThat(sizes).containsExactly(64, 32, 32, 64);
  }
}
