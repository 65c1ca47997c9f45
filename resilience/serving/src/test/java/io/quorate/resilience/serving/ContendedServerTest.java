package io.quorate.resilience.serving;

import static org.assertj.core.api.Assertions.assertThat;

import io.quorate.resilience.Deadline;
import java.time.Duration;
import java.util.List;
import java.util.concurrent.CompletableFuture;
import java.util.concurrent.atomic.AtomicInteger;
import java.util.stream.IntStream;
import org.junit.jupiter.api.Test;

/** Races the paths of a request that take no lock against reloads and unloads. */
class ContendedServerTest {
  private static final Duration MINUTE = Duration.ofMinutes(1);

  private final AtomicInteger open = new AtomicInteger();
  private final ModelServer<Integer, Integer> server =
      ModelServer.open((_, _) -> new Echo(), ServingOptions.memory(1_000));

  private final class Echo implements Model<Integer, Integer> {
    private volatile boolean isClosed;

    Echo() {
      open.incrementAndGet();
    }

    @Override
    public List<Integer> predict(List<Integer> inputs) {
      assertThat(isClosed).isFalse();
      return inputs;
    }

    @Override
    public int concurrency() {
      return 2;
    }

    @Override
    public long bytes() {
      return 1;
    }

    @Override
    public void close() {
      isClosed = true;
      open.decrementAndGet();
    }
  }

  private void call(int caller) {
    for (int round = 0; round < 100; round++) {
      List<Integer> inputs = IntStream.range(0, 50).mapToObj(i -> caller * 50 + i).toList();
      List<CompletableFuture<Integer>> answers =
          inputs.stream()
              .map(each -> server.predict("m", "1", each, Deadline.after(MINUTE)))
              .toList();
      assertThat(answers.stream().map(CompletableFuture::join)).isEqualTo(inputs);
    }
  }

  @Test
  void each_caller_gets_its_answer_and_each_copy_is_closed_after_its_last_request() {
    CompletableFuture<Void> callers =
        CompletableFuture.allOf(
            IntStream.range(0, 8)
                .mapToObj(caller ->
                    CompletableFuture.runAsync(() -> call(caller), Thread.ofPlatform()::start))
                .toArray(CompletableFuture<?>[]::new));
    do {
      assertThat(server.reload("m", "1")).succeedsWithin(MINUTE);
      assertThat(server.unload("m", "1")).succeedsWithin(MINUTE);
    } while (!callers.isDone());
    callers.join();

    assertThat(server.unload("m", "1")).succeedsWithin(MINUTE);
    assertThat(open).hasValue(0);
    server.close();
  }
}
