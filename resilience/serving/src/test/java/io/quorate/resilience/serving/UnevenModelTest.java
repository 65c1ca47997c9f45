package io.quorate.resilience.serving;

import static org.assertj.core.api.Assertions.assertThat;

import io.quorate.resilience.Deadline;
import java.util.List;
import java.util.Random;
import java.util.concurrent.CancellationException;
import java.util.concurrent.CompletableFuture;
import java.util.concurrent.CompletionStage;
import java.util.function.DoubleSupplier;
import java.util.function.IntToDoubleFunction;
import java.util.stream.DoubleStream;
import org.junit.jupiter.api.Tag;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.params.ParameterizedTest;
import org.junit.jupiter.params.provider.CsvSource;
import org.junit.jupiter.params.provider.ValueSource;

/**
 * Simulates a model whose times vary, and that stops a batch once all its callers have left. The
 * callers state no deadline. Times are in seconds.
 */
@Tag("slow")
class UnevenModelTest {
  private final EventTime time = new EventTime();
  private final Random random = new Random(1);

  private DoubleSupplier fixedSeconds = () -> 0;
  private IntToDoubleFunction extraSeconds = requests -> 0;
  private double rowSeconds;
  private double noise;
  private double settled = 10;
  private double end = 130;
  private int answered;

  /** An input is the time at which its caller leaves. */
  private final class UnevenModel implements Model<Double, Double> {
    @Override
    public List<Double> predict(List<Double> inputs) {
      return predict(inputs, new CompletableFuture<>());
    }

    @Override
    public List<Double> predict(List<Double> inputs, CompletionStage<Void> abandoned) {
      double seconds =
          fixedSeconds.getAsDouble() * spread() + extraSeconds.applyAsDouble(inputs.size());
      for (int i = 0; i < inputs.size(); i++) {
        seconds += rowSeconds * spread();
      }
      double lastLeaves = inputs.stream().mapToDouble(at -> at).max().orElseThrow();
      time.pass(Math.min(seconds, lastLeaves - time.seconds() + 1e-6));
      if (abandoned.toCompletableFuture().isDone()) {
        throw new CancellationException("no caller awaits the batch");
      }
      return inputs;
    }

    /** A log-normal factor with a mean of 1. */
    private double spread() {
      return Math.exp(noise * random.nextGaussian() - noise * noise / 2);
    }
  }

  /** The answers a second that reach their callers in time. */
  private double goodput(double rate, double timeout, BatchOptions options) {
    Batcher<Double, Double> batcher = Batcher.of("ranker", new UnevenModel(), options, time, time);
    time.repeat(
        rate,
        random,
        () -> {
          if (time.seconds() < end) {
            CompletableFuture<Double> answer =
                batcher.submit(time.seconds() + timeout, Deadline.none());
            time.schedule((long) (timeout * 1e9), () -> answer.cancel(false));
            answer.thenRun(() -> answered += time.seconds() >= settled ? 1 : 0);
          }
        });
    time.pass(end);
    return answered / (end - settled);
  }

  private double goodput(double rate, double timeout) {
    return goodput(rate, timeout, BatchOptions.defaults());
  }

  /** The largest of {@code count} log-normal factors with a median of 1. */
  private double largest(int count, double sigma) {
    return DoubleStream.generate(() -> Math.exp(sigma * random.nextGaussian()))
        .limit(count)
        .max()
        .orElseThrow();
  }

  @ParameterizedTest(name = "noise {0}, load {1}")
  @CsvSource({"0.3, 2", "0.3, 5", "0.8, 2", "0.8, 5"})
  void requests_of_unequal_cost_keep_nine_tenths_of_the_capacity(double sigma, double load) {
    rowSeconds = 0.025;
    noise = sigma;

    assertThat(goodput(load * 40, 1)).isGreaterThan(0.9 * 40);
  }

  /** Full batches carry 360 requests a second. */
  @Test
  void a_noisy_model_below_its_capacity_answers_nearly_all_calls() {
    extraSeconds = requests -> 0.002 * requests;
    fixedSeconds = () -> 0.05;
    noise = 0.3;
    end = 610;

    assertThat(goodput(280, 0.5)).isGreaterThan(0.98 * 280);
  }

  @Test
  void a_model_that_waits_for_its_slowest_request_keeps_its_batches() {
    extraSeconds = requests -> 0.04 * largest(requests, 0.6);
    end = 610;

    assertThat(goodput(250, 1)).isGreaterThan(0.98 * 250);
  }

  @Test
  void a_model_that_pads_its_texts_to_the_longest_keeps_its_batches() {
    extraSeconds = requests -> 0.03 + 0.001 * requests * largest(requests, 0.5);
    end = 610;

    assertThat(goodput(240, 1)).isGreaterThan(0.98 * 240);
  }

  @Test
  void a_model_that_slows_down_for_any_size_keeps_its_batches() {
    fixedSeconds = () -> time.seconds() % 60 >= 45 ? 0.15 : 0.02;
    rowSeconds = 0.0001;
    noise = 0.05;

    assertThat(goodput(300, 1)).isGreaterThan(0.97 * 300);
  }

  @ParameterizedTest
  @ValueSource(doubles = {0.6, 0.7, 0.8})
  void goodput_returns_after_a_slowness_of_more_than_half_the_timeout(double slowSeconds) {
    fixedSeconds = () -> time.seconds() >= 30 && time.seconds() < 90 ? slowSeconds : 0;
    rowSeconds = 0.025;
    noise = 0.02;
    settled = 120;
    end = 240;

    assertThat(goodput(80, 1)).isGreaterThan(0.9 * 40);
  }

  /** Full batches carry 360 requests a second, and those of twice the fixed time carry 250. */
  @Test
  void an_overloaded_model_with_a_fixed_cost_gets_longer_batches() {
    fixedSeconds = () -> 0.05;
    rowSeconds = 0.002;
    noise = 0.15;

    assertThat(goodput(400, 1)).isGreaterThan(320);
  }

  /** Batches of a fifth of the timeout carry 250 requests a second, and those of a third 350. */
  @Test
  void an_overload_extends_batches_to_a_third_of_the_timeout() {
    extraSeconds = requests -> 0.002 * requests;
    fixedSeconds = () -> 0.05;
    noise = 0.15;

    assertThat(goodput(500, 0.5)).isGreaterThan(310);
  }

  /** Batches of twice the fixed time carry 100 requests a second; longer ones would be late. */
  @Test
  void an_overload_does_not_extend_batches_if_the_timeout_is_short() {
    fixedSeconds = () -> 0.1;
    rowSeconds = 0.005;
    noise = 0.1;

    assertThat(goodput(200, 0.5)).isGreaterThan(90);
  }

  /** The manual has these figures. */
  @ParameterizedTest(name = "{0} s, batch size {1}")
  @CsvSource({
    "0.05, 64, 90, 101",
    "0.1, 64, 90, 101",
    "0.2, 64, 80, 95",
    "0.3, 64, 65, 80",
    "0.3, 1, 80, 101"
  })
  void a_timeout_of_a_few_model_times_needs_a_batch_size_of_one(
      double seconds, int maxRows, double leastPercent, double mostPercent) {
    rowSeconds = seconds;
    end = 600;
    noise = 0.05;

    double percent =
        100 * seconds * goodput(1.2 / seconds, 1, BatchOptions.defaults().withMaxRows(maxRows));

    System.out.printf("%.2f s, batch size %d: %.0f %%%n", seconds, maxRows, percent);
    assertThat(percent).isBetween(leastPercent, mostPercent);
  }
}
