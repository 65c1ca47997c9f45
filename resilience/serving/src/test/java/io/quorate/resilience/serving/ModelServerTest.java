package io.quorate.resilience.serving;

import static org.assertj.core.api.Assertions.assertThat;
import static org.assertj.core.api.Assertions.assertThatThrownBy;

import io.quorate.resilience.Deadline;
import io.quorate.resilience.Figure;
import io.quorate.resilience.RejectedException;
import io.quorate.resilience.serving.ModelServer.Loaded;
import java.io.IOException;
import java.time.Duration;
import java.util.ArrayList;
import java.util.List;
import java.util.Map;
import java.util.Random;
import java.util.concurrent.CompletableFuture;
import java.util.stream.Collectors;
import java.util.stream.IntStream;
import org.junit.jupiter.api.Test;

class ModelServerTest {
  private final ManualTime time = new ManualTime();
  private final List<String> events = new ArrayList<>();
  private long openBytes;
  private long mostBytes;
  private boolean broken;
  private boolean statesSize = true;
  private Runnable duringBatch = () -> {};
  private Runnable duringLoad = () -> {};
  private Runnable duringClose = () -> {};
  private CompletableFuture<String> other;

  private final ModelServer<String, String> server =
      ModelServer.open(
          new ModelServer.Loader<>() {
            @Override
            public Model<String, String> load(String name, String version) throws IOException {
              events.add("load " + name + " " + version);
              if (broken) {
                throw new IOException("no such file");
              }
              duringLoad.run();
              return new Named(name + " " + version, bytes(name, version));
            }

            @Override
            public long bytes(String name, String version) {
              return name.equals("huge") ? 1_000 : name.equals("big") ? 95 : 10;
            }
          },
          ServingOptions.memory(100),
          time,
          time);

  /** Returns its name. */
  private final class Named implements Model<String, String> {
    private final String name;
    private final long bytes;

    Named(String name, long bytes) {
      this.name = name;
      this.bytes = bytes;
      openBytes += bytes;
      mostBytes = Math.max(mostBytes, openBytes);
    }

    @Override
    public List<String> predict(List<String> inputs) {
      duringBatch.run();
      return inputs.stream().map(input -> name).toList();
    }

    @Override
    public long bytes() {
      return statesSize ? bytes : 0;
    }

    @Override
    public void close() {
      duringClose.run();
      openBytes -= bytes;
      events.add("close " + name);
    }
  }

  private String predict(String name, String version) {
    CompletableFuture<String> answer = server.predict(name, version, "x", Deadline.none());
    time.run();
    return answer.join();
  }

  @Test
  void a_thousand_models_share_the_room_of_ten() {
    Random random = new Random(5);
    for (int i = 0; i < 3_000; i++) {
      String name = "m" + random.nextInt(1_000);
      assertThat(predict(name, "1")).isEqualTo(name + " 1");
    }

    assertThat(server.loaded()).hasSize(10);
    assertThat(mostBytes).isEqualTo(100);
  }

  @Test
  void loading_one_model_evicts_no_more_than_it_needs_and_the_longest_idle_first() {
    for (int i = 0; i < 10; i++) {
      predict("m" + i, "1");
    }
    predict("m0", "1");
    events.clear();

    predict("new", "1");

    assertThat(events).containsExactly("close m1 1", "load new 1");
  }

  @Test
  void a_model_waits_until_another_one_is_idle() {
    for (int i = 0; i < 10; i++) {
      predict("m" + i, "1");
    }
    events.clear();
    List<CompletableFuture<String>> answers = new ArrayList<>();
    for (int i = 0; i < 10; i++) {
      answers.add(server.predict("m" + i, "1", "x", Deadline.none()));
    }
    answers.add(server.predict("new", "1", "x", Deadline.none()));
    time.run();

    assertThat(answers).allMatch(answer -> answer.isDone() && !answer.isCompletedExceptionally());
    assertThat(events).containsExactly("close m0 1", "load new 1");
  }

  @Test
  void a_model_in_use_is_never_closed_and_others_are_refused_after_10_s() {
    duringBatch =
        () -> {
          duringBatch = () -> {};
          other = server.predict("new", "1", "x", Deadline.none());
          time.run();
          assertThat(other).isNotDone();
          time.pass(Duration.ofSeconds(10).toNanos());
        };
    assertThat(predict("big", "1")).isEqualTo("big 1");

    assertThatThrownBy(other::join)
        .hasMessageContaining(
            "model new 1 needs 10 bytes, but models that are in use or closing leave 5 of 100");
    assertThat(predict("new", "1")).isEqualTo("new 1");
  }

  @Test
  void a_busy_model_is_not_closed_for_a_rare_one() {
    duringLoad = () -> time.pass(300 * ManualTime.MILLI);
    predict("big", "1");
    CompletableFuture<String> rare = server.predict("new", "1", "x", Deadline.none());
    for (int i = 0; i < 900; i++) {
      assertThat(predict("big", "1")).isEqualTo("big 1");
      time.pass(10 * ManualTime.MILLI);
    }
    assertThat(events).containsExactly("load big 1");

    time.pass(300 * ManualTime.MILLI);
    time.run();
    assertThat(rare).isCompletedWithValue("new 1");
  }

  @Test
  void requests_for_unknown_models_are_forgotten() {
    broken = true;
    for (int i = 0; i < 1_001; i++) {
      server.predict("unknown" + i, "1", "x", Deadline.none());
      time.run();
    }
    broken = false;

    assertThat(predict("unknown0", "1")).isEqualTo("unknown0 1");
    assertThatThrownBy(() -> predict("unknown1000", "1")).hasCauseInstanceOf(IOException.class);
  }

  @Test
  void a_model_that_cannot_fit_is_refused_and_evicts_nothing() {
    predict("small", "1");

    assertThatThrownBy(() -> predict("huge", "1")).hasMessageContaining("needs 1000 bytes");
    assertThat(server.loaded()).containsExactly(new Loaded("small", "1", 10));
  }

  @Test
  void the_old_version_answers_while_the_new_one_is_loaded_or_refused() {
    predict("ranker", "v1");
    broken = true;
    CompletableFuture<Void> next = server.load("ranker", "v2");
    time.run();

    assertThatThrownBy(next::join).hasCauseInstanceOf(IOException.class);
    assertThat(predict("ranker", "v1")).isEqualTo("ranker v1");
  }

  @Test
  void a_failed_load_is_repeated_after_a_pause_and_not_by_each_request() {
    broken = true;
    for (int i = 0; i < 5; i++) {
      assertThatThrownBy(() -> predict("ranker", "v1")).hasCauseInstanceOf(IOException.class);
    }
    assertThat(events).containsExactly("load ranker v1");

    broken = false;
    time.pass(Duration.ofSeconds(5).toNanos());
    assertThat(predict("ranker", "v1")).isEqualTo("ranker v1");
  }

  @Test
  void a_failed_load_is_repeated_at_once_if_an_operator_asks_for_it() {
    broken = true;
    assertThatThrownBy(() -> predict("ranker", "v1")).hasCauseInstanceOf(IOException.class);
    broken = false;
    CompletableFuture<Void> loaded = server.load("ranker", "v1");
    time.run();

    assertThat(loaded).isCompleted();
    assertThat(predict("ranker", "v1")).isEqualTo("ranker v1");
  }

  @Test
  void the_size_that_the_loader_states_counts_if_the_model_states_none() {
    statesSize = false;
    predict("ranker", "v1");

    assertThat(server.loaded()).containsExactly(new Loaded("ranker", "v1", 10));
  }

  @Test
  void a_bounded_number_of_requests_wait_for_a_model_that_is_loaded() {
    List<CompletableFuture<String>> answers = new ArrayList<>();
    for (int i = 0; i < 5_000; i++) {
      answers.add(server.predict("ranker", "v1", "x", Deadline.none()));
    }
    assertThat(answers).filteredOn(CompletableFuture::isDone).hasSize(5_000 - 4_096);
    assertThatThrownBy(answers.get(4_999)::join)
        .hasMessageContaining("4096 requests wait until model ranker v1 is loaded");
    time.run();

    assertThat(answers.subList(0, 4_096)).allMatch(answer -> answer.join().equals("ranker v1"));
  }

  @Test
  void a_loader_that_hangs_is_given_up_and_its_late_model_closed() {
    duringLoad =
        () -> {
          duringLoad = () -> {};
          time.pass(Duration.ofMinutes(10).toNanos());
        };
    assertThatThrownBy(() -> predict("ranker", "v1"))
        .hasMessageContaining("model ranker v1 was not loaded within 600 s");
    assertThat(openBytes).isZero();

    time.pass(Duration.ofSeconds(5).toNanos());
    assertThat(predict("ranker", "v1")).isEqualTo("ranker v1");
    assertThat(server.loaded()).containsExactly(new Loaded("ranker", "v1", 10));
  }

  @Test
  void a_request_waits_for_its_model_no_longer_than_its_deadline() {
    CompletableFuture<String> answer =
        server.predict("slow", "1", "x", Deadline.after(Duration.ofMillis(10), time));
    time.pass(11 * ManualTime.MILLI);

    assertThatThrownBy(answer::join)
        .hasCauseInstanceOf(RejectedException.DeadlineExceeded.class)
        .hasMessageContaining("model slow 1");
  }

  @Test
  void an_unloaded_model_serves_its_last_requests_and_is_loaded_again_by_the_next() {
    predict("ranker", "v1");
    events.clear();
    CompletableFuture<String> last = server.predict("ranker", "v1", "x", Deadline.none());

    CompletableFuture<Void> unloaded = server.unload("ranker", "v1");
    assertThat(server.loaded()).isEmpty();
    assertThat(unloaded).isNotDone();
    time.run();

    assertThat(last).isCompletedWithValue("ranker v1");
    assertThat(unloaded).isCompleted();
    assertThat(predict("ranker", "v1")).isEqualTo("ranker v1");
    assertThat(events).containsExactly("close ranker v1", "load ranker v1");
    assertThat(openBytes).isEqualTo(10);
  }

  @Test
  void a_model_can_be_unloaded_while_it_is_loaded_after_a_failure_and_when_it_is_unknown() {
    CompletableFuture<Void> loaded = server.load("ranker", "v1");
    CompletableFuture<Void> unloaded = server.unload("ranker", "v1");
    time.run();
    assertThat(loaded).isCompleted();
    assertThat(unloaded).isCompleted();
    assertThat(openBytes).isZero();

    broken = true;
    assertThatThrownBy(() -> predict("ranker", "v2")).hasCauseInstanceOf(IOException.class);
    broken = false;
    assertThat(server.unload("ranker", "v2")).isCompleted();
    assertThat(predict("ranker", "v2")).isEqualTo("ranker v2");

    assertThat(server.unload("unknown", "v1")).isCompleted();
  }

  @Test
  void metrics_show_the_models_and_their_batches() {
    for (int i = 0; i < 11; i++) {
      predict("m" + i, "1");
    }
    broken = true;
    assertThatThrownBy(() -> predict("n", "1")).hasCauseInstanceOf(IOException.class);

    Map<String, Double> figures =
        server.measuredAs("gpu").figures().stream()
            .filter(figure -> figure.tags().getOrDefault("model", "m5").equals("m5"))
            .collect(Collectors.toMap(Figure::name, Figure::read));
    assertThat(figures)
        .containsEntry("resilience.serving.models", 9.0)
        .containsEntry("resilience.serving.bytes", 90.0)
        .containsEntry("resilience.serving.loads", 11.0)
        .containsEntry("resilience.serving.loads.failed", 1.0)
        .containsEntry("resilience.serving.evictions", 2.0)
        .containsEntry("resilience.serving.model.computed", 1.0);
  }

  @Test
  void closing_the_server_refuses_requests_that_wait_for_a_model() {
    CompletableFuture<String> answer = server.predict("slow", "1", "x", Deadline.none());
    server.close();

    assertThat(answer).isCompletedExceptionally();
    assertThatThrownBy(answer::join).hasMessageContaining("the model server is closed");
    time.run();
    assertThat(openBytes).isZero();
  }

  @Test
  void closing_the_server_closes_all_models() {
    predict("a", "1");
    predict("b", "1");
    server.close();
    time.run();

    assertThat(openBytes).isZero();
    assertThatThrownBy(() -> predict("c", "1"))
        .hasCauseInstanceOf(RejectedException.class)
        .hasMessageContaining("closed");
  }

  @Test
  void a_model_that_hangs_while_it_closes_does_not_keep_others_out() {
    predict("big", "1");
    server.unload("big", "1");
    duringClose =
        () -> {
          // The thread of this model is still closing it.
          time.pass(61_000 * ManualTime.MILLI);
          assertThat(predict("new", "1")).isEqualTo("new 1");
          events.add("answered");
        };

    time.run();

    assertThat(events).contains("answered");
  }

  @Test
  void requests_that_wait_for_a_model_keep_their_order_and_end_with_their_callers() {
    List<Integer> answered = new ArrayList<>();
    List<CompletableFuture<String>> answers = new ArrayList<>();
    for (int i = 0; i < 4; i++) {
      int number = i;
      answers.add(server.predict("ranker", "v1", "x", Deadline.none()));
      answers.get(i).thenRun(() -> answered.add(number));
    }
    answers.get(1).cancel(true);
    time.run();

    assertThat(answered).containsExactly(0, 2, 3);
    assertThat(server.measuredAs("gpu").figures())
        .filteredOn(figure -> figure.name().equals("resilience.serving.model.computed"))
        .extracting(Figure::read)
        .containsExactly(3.0);
  }

  @Test
  void a_request_without_an_input_does_not_keep_its_model_in_use() {
    predict("big", "1");

    assertThatThrownBy(() -> server.predict("big", "1", null, Deadline.none())).hasMessage("input");

    CompletableFuture<String> answer = server.predict("new", "1", "x", Deadline.none());
    time.run();
    assertThat(answer).isCompletedWithValue("new 1");
  }

  @Test
  void a_model_whose_requests_have_expired_during_its_load_makes_room() {
    server.predict("big", "1", "x", Deadline.after(Duration.ofMillis(10), time));
    duringLoad =
        () -> {
          duringLoad = () -> {};
          other = server.predict("new", "1", "x", Deadline.none());
          time.run();
          time.pass(100 * ManualTime.MILLI);
        };
    time.run();

    time.pass(100 * ManualTime.MILLI);
    time.run();

    assertThat(other).isCompletedWithValue("new 1");
  }

  @Test
  void a_model_that_hangs_in_a_batch_does_not_keep_others_out() {
    List<Boolean> answered = new ArrayList<>();
    duringBatch =
        () -> {
          duringBatch = () -> {};
          time.pass(10 * ManualTime.MILLI);
          for (int i = 0; i < 9; i++) {
            predict("m" + i, "1");
          }
          other = server.predict("new", "1", "x", Deadline.none());
          time.run();
          time.pass(Duration.ofSeconds(5).toNanos());
          time.run();
          answered.add(other.isDone() && !other.isCompletedExceptionally());
        };

    server.predict("hung", "1", "x", Deadline.after(Duration.ofMillis(10), time));
    time.run();

    assertThat(answered).containsExactly(true);
  }

  @Test
  void many_cold_models_of_unknown_size_exceed_the_memory_by_four_models_at_most() {
    ModelServer<String, String> plain =
        ModelServer.open(
            (name, version) -> new Named(name, 10), ServingOptions.memory(1_000), time, time);
    List<CompletableFuture<String>> answers =
        IntStream.range(0, 1_000)
            .mapToObj(i -> plain.predict("m" + i, "1", "x", Deadline.none()))
            .toList();
    for (int i = 0; i < 1_000; i++) {
      time.run();
      time.pass(ManualTime.MILLI);
    }

    assertThat(answers).allMatch(answer -> answer.isDone() && !answer.isCompletedExceptionally());
    assertThat(mostBytes).isLessThanOrEqualTo(1_040);
  }

  @Test
  void a_continuation_may_wait_for_a_model_that_needs_the_memory_of_the_first() {
    predict("big", "1");

    CompletableFuture<String> second =
        server
            .predict("big", "1", "x", Deadline.none())
            .thenApply(first -> {
              other = server.predict("new", "1", "x", Deadline.none());
              time.run();
              return other.getNow("not answered");
            });
    time.run();

    assertThat(second).isCompletedWithValue("new 1");
  }

  @Test
  void a_small_model_stays_if_a_large_one_has_to_go_anyway() {
    ModelServer<String, String> sized =
        ModelServer.open(
            (name, version) -> new Named(name, name.equals("small") ? 10 : 60),
            ServingOptions.memory(100),
            time,
            time);
    for (String name : List.of("small", "first", "second")) {
      sized.load(name, "1");
      time.run();
    }

    assertThat(events).containsExactly("close first");
  }

  @Test
  void models_that_are_larger_than_their_estimates_do_not_wait_for_each_other() {
    ModelServer<String, String> optimistic =
        ModelServer.open(
            new ModelServer.Loader<String, String>() {
              @Override
              public Model<String, String> load(String name, String version) {
                return new Named(name, 60);
              }

              @Override
              public long bytes(String name, String version) {
                return 50;
              }
            },
            ServingOptions.memory(100),
            time,
            time);

    CompletableFuture<String> first = optimistic.predict("a", "1", "x", Deadline.none());
    CompletableFuture<String> second = optimistic.predict("b", "1", "x", Deadline.none());
    time.run();

    assertThat(first).isCompletedWithValue("a");
    assertThat(second).isCompletedWithValue("b");
  }

  @Test
  void unloading_a_model_twice_waits_for_its_close_both_times() {
    predict("ranker", "v1");
    server.unload("ranker", "v1");

    CompletableFuture<Void> again = server.unload("ranker", "v1");
    assertThat(again).isNotDone();
    time.run();

    assertThat(again).isCompleted();
  }
}
