package io.quorate.resilience.serving;

import static org.assertj.core.api.Assertions.assertThat;
import static org.assertj.core.api.Assertions.assertThatThrownBy;

import io.quorate.resilience.Deadline;
import io.quorate.resilience.Verdict;
import java.util.ArrayList;
import java.util.Collections;
import java.util.List;
import java.util.Random;
import java.util.concurrent.CompletableFuture;
import java.util.concurrent.atomic.AtomicInteger;
import java.util.function.DoubleSupplier;
import org.junit.jupiter.api.Test;

/** Simulates batches and the memory of models under steady traffic. */
class ServingUnderLoadTest {
  private final EventTime time = new EventTime();
  private final Random random = new Random(5);
  private final AtomicInteger failures = new AtomicInteger();

  private Deadline in(double seconds) {
    return Deadline.afterNanos((long) (seconds * 1e9), time);
  }

  private void count(CompletableFuture<Integer> request) {
    request.exceptionally(failure -> failures.incrementAndGet());
  }

  private void runBatches(double rate, DoubleSupplier seconds) {
    Batcher<Integer, Integer> batcher =
        Batcher.of(
            "ranker",
            inputs -> {
              time.pass(seconds.getAsDouble());
              return inputs;
            },
            BatchOptions.defaults(),
            time,
            time);
    time.repeat(
        rate,
        random,
        () -> {
          if (time.seconds() < 30) {
            count(batcher.submit(1, in(1)));
          }
        });
    time.pass(32);
    assertThat(batcher.computed()).isGreaterThan((long) (25 * rate));
    assertThat(failures).hasValue(0);
  }

  @Test
  void a_slow_model_at_40_percent_load_misses_no_deadline_from_its_first_second() {
    runBatches(128, () -> 0.2 * Math.exp(0.1 * random.nextGaussian()));
  }

  @Test
  void widely_varying_batch_times_miss_no_deadline() {
    runBatches(470, () -> 0.05 * Math.exp(0.4 * random.nextGaussian()));
  }

  @Test
  void a_model_that_becomes_slower_for_every_size_keeps_its_batches() {
    runBatches(400, () -> time.seconds() < 10 ? 0.015 : 0.06);
  }

  @Test
  void only_the_model_limits_the_rows_of_one_request() {
    Model<Integer, Integer> model =
        new Model<>() {
          @Override
          public List<Integer> predict(List<Integer> inputs) {
            return inputs;
          }

          @Override
          public int rows(Integer input) {
            return input;
          }

          @Override
          public int maxRows() {
            return 16;
          }
        };
    Batcher<Integer, Integer> batcher =
        Batcher.of("ranker", model, BatchOptions.defaults().withMaxRows(8), time, time);
    CompletableFuture<Integer> largerThanABatch = batcher.submit(9, in(1));
    time.pass(0.5);
    assertThat(largerThanABatch).isCompletedWithValue(9);
    assertThatThrownBy(() -> batcher.submit(17, in(1)).getNow(0))
        .hasMessageContaining("1 to 16 rows, had 17");
  }

  private final List<String> loads = new ArrayList<>();
  private final List<Integer> closed = new ArrayList<>();
  private boolean isBroken;

  /** A server for three models, each of which answers with the number of its load. */
  private final ModelServer<Integer, Integer> server =
      ModelServer.open(
          (name, version) -> {
            if (isBroken) {
              throw new IllegalArgumentException("damaged file");
            }
            loads.add(name);
            int number = loads.size();
            time.pass(0.05);
            return new Model<Integer, Integer>() {
              @Override
              public List<Integer> predict(List<Integer> inputs) {
                return Collections.nCopies(inputs.size(), number);
              }

              @Override
              public long bytes() {
                return 1;
              }

              @Override
              public void close() {
                closed.add(number);
              }
            };
          },
          ServingOptions.memory(3),
          time,
          time);

  @Test
  void a_scan_of_rare_models_evicts_no_popular_one() {
    for (String name : List.of("first", "second")) {
      time.repeat(1, random, () -> count(server.predict(name, "1", 0, in(1))));
    }
    time.pass(30);
    for (int i = 0; i < 100; i++) {
      count(server.predict("rare" + i, "1", 0, in(10)));
      time.pass(0.2);
    }
    assertThat(loads).containsOnlyOnce("first", "second").hasSize(102);
    assertThat(failures).hasValue(0);
  }

  @Test
  void a_reload_fails_no_request_and_a_failed_one_keeps_the_model() {
    server.load("ranker", "1");
    time.pass(1);
    time.repeat(500, random, () -> count(server.predict("ranker", "1", 0, in(0.01))));
    CompletableFuture<Void> reloaded = server.reload("ranker", "1");
    time.pass(1);
    isBroken = true;
    CompletableFuture<Void> refused = server.reload("ranker", "1");
    time.pass(1);
    CompletableFuture<Integer> answer = server.predict("ranker", "1", 0, in(1));
    time.pass(1);

    assertThat(reloaded).isCompleted();
    assertThat(refused).isCompletedExceptionally();
    assertThat(answer).isCompletedWithValue(2);
    assertThat(closed).containsExactly(1);
    assertThat(server.loaded()).hasSize(1);
    assertThat(failures).hasValue(0);
  }

  @Test
  void a_cancelled_reload_closes_the_former_copy_all_the_same() {
    server.load("ranker", "1");
    time.pass(1);

    server.reload("ranker", "1").cancel(true);
    time.pass(1);

    assertThat(closed).containsExactly(1);
  }

  @Test
  void a_model_that_cannot_be_loaded_is_no_invalid_request() {
    isBroken = true;
    CompletableFuture<Integer> answer = server.predict("ranker", "1", 0, in(1));
    time.pass(1);
    assertThat(Verdict.of(answer)).isEqualTo(Verdict.FAILED);
  }
}
