package io.quorate.resilience.serving;

import static org.assertj.core.api.Assertions.assertThat;

import io.quorate.resilience.Deadline;
import java.time.Duration;
import java.util.ArrayList;
import java.util.List;
import java.util.concurrent.CompletableFuture;
import java.util.concurrent.Semaphore;
import java.util.concurrent.TimeUnit;
import java.util.concurrent.atomic.AtomicInteger;
import org.junit.jupiter.api.Test;

/** Tests a model that computes several batches at once, on real threads. */
class ConcurrentBatchesTest {
  private static final Duration MINUTE = Duration.ofMinutes(1);

  private final Semaphore begun = new Semaphore(0);
  private final CompletableFuture<Void> proceed = new CompletableFuture<>();
  private final AtomicInteger running = new AtomicInteger();
  private final AtomicInteger most = new AtomicInteger();
  private final AtomicInteger runningAtClose = new AtomicInteger(-1);

  private final ModelServer<Integer, Integer> server =
      ModelServer.open((name, version) -> new Negation(), ServingOptions.memory(1));

  private final class Negation implements Model<Integer, Integer> {
    @Override
    public List<Integer> predict(List<Integer> inputs) {
      most.accumulateAndGet(running.incrementAndGet(), Math::max);
      begun.release();
      proceed.join();
      running.decrementAndGet();
      return inputs.stream().map(input -> -input).toList();
    }

    @Override
    public int concurrency() {
      return 3;
    }

    @Override
    public void close() {
      runningAtClose.set(running.get());
    }
  }

  private List<CompletableFuture<Integer>> submit(int count) throws InterruptedException {
    List<CompletableFuture<Integer>> answers = new ArrayList<>();
    for (int i = 0; i < count; i++) {
      answers.add(server.predict("model", "1", i, Deadline.none()));
    }
    assertThat(begun.tryAcquire(3, 1, TimeUnit.MINUTES)).as("three batches at once").isTrue();
    return answers;
  }

  @Test
  void a_busy_model_computes_as_many_batches_at_once_as_it_allows() throws Exception {
    List<CompletableFuture<Integer>> answers = submit(2_000);
    proceed.complete(null);

    for (int i = 0; i < answers.size(); i++) {
      assertThat(answers.get(i)).succeedsWithin(MINUTE).isEqualTo(-i);
    }
    assertThat(most).hasValue(3);
    server.close();
  }

  @Test
  void a_model_is_closed_after_the_last_of_its_batches() throws Exception {
    List<CompletableFuture<Integer>> answers = submit(3);
    CompletableFuture<Void> ended = server.shutdown();
    proceed.complete(null);

    assertThat(ended).succeedsWithin(MINUTE);
    assertThat(runningAtClose).hasValue(0);
    assertThat(answers).allSatisfy(answer -> assertThat(answer).succeedsWithin(MINUTE));
  }
}
