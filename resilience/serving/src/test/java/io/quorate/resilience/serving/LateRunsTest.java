package io.quorate.resilience.serving;

import static org.assertj.core.api.Assertions.assertThat;
import static org.assertj.core.api.Assertions.assertThatThrownBy;

import io.quorate.resilience.Deadline;
import java.time.Duration;
import java.util.ArrayList;
import java.util.Collections;
import java.util.List;
import java.util.concurrent.CancellationException;
import java.util.concurrent.CompletableFuture;
import java.util.concurrent.CompletionStage;
import java.util.concurrent.TimeoutException;
import java.util.stream.IntStream;
import org.junit.jupiter.api.Test;

/** Tests the signal by which a model terminates a batch. */
class LateRunsTest {
  private final ManualTime time = new ManualTime();
  private final List<Long> spentMillis = new ArrayList<>();

  /** Takes as many milliseconds as its largest input, unless it is abandoned. */
  private final class Decoder implements Model<Integer, Integer> {
    @Override
    public List<Integer> predict(List<Integer> inputs) {
      return predict(inputs, new CompletableFuture<>());
    }

    @Override
    public List<Integer> predict(List<Integer> inputs, CompletionStage<Void> abandoned) {
      long millis = 0;
      for (; millis < Collections.max(inputs); millis++) {
        if (abandoned.toCompletableFuture().isDone()) {
          spentMillis.add(millis);
          throw new CancellationException();
        }
        time.pass(ManualTime.MILLI);
      }
      spentMillis.add(millis);
      return inputs;
    }
  }

  private final Batcher<Integer, Integer> batcher =
      Batcher.of("decoder", new Decoder(), BatchOptions.defaults(), time, time);

  private CompletableFuture<Integer> submit(int steps, int deadlineMillis) {
    return batcher.submit(steps, Deadline.after(Duration.ofMillis(deadlineMillis), time));
  }

  @Test
  void a_run_ends_at_its_deadline_and_the_next_request_is_answered() {
    CompletableFuture<Integer> late = submit(10_000, 30);
    time.run();
    CompletableFuture<Integer> next = submit(3, 30);
    time.run();

    assertThatThrownBy(late::join).hasCauseInstanceOf(TimeoutException.class);
    assertThat(next).isCompletedWithValue(3);
    assertThat(spentMillis).containsExactly(30L, 3L);
  }

  @Test
  void a_batch_continues_while_one_of_its_callers_waits() {
    // Quick requests let the batches grow.
    IntStream.range(0, 200).forEach(i -> assertThat(submit(1, 10_000)).isNotDone());
    time.run();
    spentMillis.clear();

    CompletableFuture<Integer> impatient = submit(100, 50);
    CompletableFuture<Integer> patient = submit(100, 500);
    time.run();

    assertThat(impatient).isCompletedExceptionally();
    assertThat(patient).isCompletedWithValue(100);
    assertThat(spentMillis).containsExactly(100L);
  }
}
