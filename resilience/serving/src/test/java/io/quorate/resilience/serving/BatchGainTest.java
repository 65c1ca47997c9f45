package io.quorate.resilience.serving;

import static org.assertj.core.api.Assertions.assertThat;

import io.quorate.resilience.Deadline;
import java.util.List;
import java.util.Random;
import java.util.function.IntToDoubleFunction;
import java.util.function.IntUnaryOperator;
import java.util.stream.IntStream;
import org.junit.jupiter.api.Test;

/**
 * Requests are joined only while that lowers the time for a row. An input is its number of rows.
 */
class BatchGainTest {
  private static final int REQUESTS = 4_000;

  private final ManualTime time = new ManualTime();
  private final Random random = new Random(1);
  private IntToDoubleFunction millisOfRows;
  private int batches;

  private final Batcher<Integer, Integer> batcher =
      Batcher.of(
          "ranker",
          new Model<>() {
            @Override
            public List<Integer> predict(List<Integer> inputs) {
              int rows = inputs.stream().mapToInt(each -> each).sum();
              batches++;
              double noise = 0.8 + 0.4 * random.nextDouble();
              time.pass((long) (noise * millisOfRows.applyAsDouble(rows) * ManualTime.MILLI));
              return inputs;
            }

            @Override
            public int rows(Integer input) {
              return input;
            }
          },
          BatchOptions.defaults(),
          time,
          time);

  /** The mean milliseconds for a request of a long queue. */
  private double millisOfRequest(IntUnaryOperator rowsOfRequest) {
    long beganNanos = time.getAsLong();
    IntStream.range(0, REQUESTS)
        .forEach(i -> batcher.submit(rowsOfRequest.applyAsInt(i), Deadline.none()));
    time.run();
    return (double) (time.getAsLong() - beganNanos) / ManualTime.MILLI / REQUESTS;
  }

  /** More than five rows outgrow the cache. */
  private static double ranker(int rows) {
    return rows * (rows <= 5 ? 1 : 1.3);
  }

  @Test
  void a_model_that_loses_by_batches_computes_its_requests_one_by_one() {
    millisOfRows = BatchGainTest::ranker;

    assertThat(millisOfRequest(i -> 5)).isLessThan(1.08 * 5);
  }

  @Test
  void a_slow_first_call_and_a_drifting_machine_do_not_hide_that_loss() {
    millisOfRows =
        rows ->
            time.getAsLong() == 0
                ? 500
                : ranker(rows) * (batcher.computed() / 200 % 2 == 0 ? 1.5 : 0.5);

    assertThat(millisOfRequest(i -> 5)).isLessThan(1.12 * 5);
  }

  @Test
  void batches_return_once_they_gain_again() {
    millisOfRows = BatchGainTest::ranker;
    millisOfRequest(i -> 5);
    millisOfRows = rows -> 5 + 0.01 * rows;

    assertThat(millisOfRequest(i -> 5)).as("with the change").isLessThan(0.25 * 5);
    assertThat(millisOfRequest(i -> 5)).as("full batches of twelve").isLessThan(0.1 * 5);
  }

  @Test
  void the_next_trial_follows_the_time_of_single_requests_and_not_their_number() {
    BatchGainMeter meter = new BatchGainMeter();
    for (int i = 0; i < 5; i++) {
      meter.computed(1, 1, ManualTime.MILLI);
      meter.computed(40, 40, 60 * ManualTime.MILLI);
    }
    meter.computed(1, 1, ManualTime.MILLI);
    assertThat(meter.mayJoin()).isFalse();

    for (int i = 0; i < 10; i++) {
      meter.computed(1, 1, 100 * ManualTime.MILLI);
    }

    assertThat(meter.mayJoin()).isTrue();
  }

  @Test
  void a_new_model_does_not_inherit_the_loss_of_the_former_one() {
    millisOfRows = rows -> rows == 1 ? 100 : 150 * rows;
    millisOfRequest(i -> 1);
    batcher.replace(inputs -> {
      time.pass(2 * ManualTime.MILLI);
      return inputs;
    });

    assertThat(millisOfRequest(i -> 1)).isLessThan(0.1);
  }

  @Test
  void a_clear_gain_is_not_interrupted_by_single_requests() {
    millisOfRows = rows -> 200;
    millisOfRequest(i -> 8);
    batches = 0;
    for (int round = 0; round < 3; round++) {
      millisOfRequest(i -> 8);
    }

    assertThat(batches).as("full batches of eight").isEqualTo(3 * REQUESTS / 8);
  }

  @Test
  void a_pause_in_one_batch_does_not_end_a_small_gain() {
    BatchGainMeter meter = new BatchGainMeter();
    for (int i = 0; i < 20; i++) {
      meter.computed(2, 2, 12 * ManualTime.MILLI);
      meter.computed(1, 1, 7 * ManualTime.MILLI);
    }

    meter.computed(2, 2, 200 * ManualTime.MILLI);
    meter.computed(1, 1, 7 * ManualTime.MILLI);

    assertThat(meter.mayJoin()).isTrue();
  }

  @Test
  void the_first_batch_of_each_larger_size_may_be_slow() {
    BatchGainMeter meter = new BatchGainMeter();
    for (int rows = 2; rows < 10; rows++) {
      meter.computed(rows, rows, 200 * ManualTime.MILLI);
      meter.computed(1, 1, 10 * ManualTime.MILLI);
    }

    assertThat(meter.mayJoin()).isTrue();
  }

  @Test
  void a_moderate_gain_keeps_the_batches() {
    millisOfRows = rows -> 1 + 3 * rows;

    assertThat(millisOfRequest(i -> 1)).isLessThan(3.3);
  }

  @Test
  void bulk_requests_do_not_end_the_batches_of_small_ones() {
    millisOfRows = rows -> 0.5 + 0.002 * rows;

    assertThat(millisOfRequest(i -> i % 50 == 0 ? 1_000 : 1)).isLessThan(0.1);
  }
}
