package io.quorate.replication.training.node;

import io.quorate.core.Environment;
import io.quorate.replication.training.core.VectorBlockRunner;
import java.util.List;
import java.util.Optional;
import java.util.concurrent.CompletableFuture;
import java.util.concurrent.Executor;
import java.util.concurrent.atomic.AtomicInteger;
import java.util.stream.IntStream;

/**
 * Shares the blocks of a pass between the calling thread and assistant threads. The caller waits
 * only for blocks that are running, never for an assistant to start. A pass therefore also ends on
 * a single core, and in the simulator.
 */
final class ParallelBlockRunner implements VectorBlockRunner {
  /** Fewer blocks take too little time to wake a thread for them. */
  private static final int MIN_BLOCKS_OF_A_THREAD = 24;

  /** More threads would only compete for the bandwidth of the memory. */
  private static final int ASSISTANTS = 3;

  private final List<Executor> assistants;

  ParallelBlockRunner(List<Executor> assistants) {
    this.assistants = assistants;
  }

  static ParallelBlockRunner of(Environment environment, String job) {
    return new ParallelBlockRunner(
        IntStream.range(0, ASSISTANTS)
            .mapToObj(i -> environment.blockingExecutor("training-add" + i + "-" + job))
            .toList());
  }

  @Override
  public boolean all(int length, Pass pass) {
    int wanted =
        Math.min(assistants.size(), VectorBlockRunner.count(length) / MIN_BLOCKS_OF_A_THREAD - 1);
    if (wanted < 1) {
      return IN_ORDER.all(length, pass);
    }
    Run run = new Run(length, pass);
    assistants.subList(0, wanted).forEach(assistant -> assistant.execute(run::work));
    run.work();
    return run.ended.join();
  }

  private static final class Run {
    private final int length;
    private final Pass pass;
    private final AtomicInteger begun = new AtomicInteger();
    private final AtomicInteger done = new AtomicInteger();

    /** Completes only after the last block, since the caller then reuses the vectors. */
    private final CompletableFuture<Boolean> ended = new CompletableFuture<>();

    private volatile boolean good = true;
    private volatile Optional<Throwable> failure = Optional.empty();

    Run(int length, Pass pass) {
      this.length = length;
      this.pass = pass;
    }

    void work() {
      int count = VectorBlockRunner.count(length);
      for (int block = begun.getAndIncrement(); block < count; block = begun.getAndIncrement()) {
        try {
          if (!VectorBlockRunner.run(pass, block, length)) {
            good = false;
          }
        } catch (RuntimeException | Error e) {
          failure = Optional.of(e);
        }
        if (done.incrementAndGet() == count) {
          failure.ifPresentOrElse(ended::completeExceptionally, () -> ended.complete(good));
        }
      }
    }
  }
}
