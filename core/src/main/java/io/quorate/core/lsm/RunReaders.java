package io.quorate.core.lsm;

import java.util.concurrent.CompletableFuture;
import java.util.concurrent.Executor;
import java.util.function.Function;

/**
 * Executors that read single blocks in parallel, since a disk serves many reads in little more time
 * than one. Belongs to the owner of the trees that use it.
 */
public final class RunReaders {
  private static final int PARALLEL_READS = 16;

  /** The buffer of a larger block is not kept. */
  private static final int MAX_KEPT_BYTES = 16 << 10;

  private static final class Lane {
    private final Executor executor;
    private RunBlock block = new RunBlock();

    Lane(Executor executor) {
      this.executor = executor;
    }

    <V> V read(Function<RunBlock, V> read) {
      try {
        return read.apply(block);
      } finally {
        if (block.capacity() > MAX_KEPT_BYTES) {
          block = new RunBlock();
        }
      }
    }
  }

  private final Function<String, Executor> executors;
  private final Lane[] lanes = new Lane[PARALLEL_READS];
  private int next;

  /**
   * @param executors returns the executor with a given name, which runs one task at a time
   */
  public RunReaders(Function<String, Executor> executors) {
    this.executors = executors;
  }

  <V> CompletableFuture<V> submit(Function<RunBlock, V> read) {
    next = (next + 1) % lanes.length;
    if (lanes[next] == null) {
      lanes[next] = new Lane(executors.apply("run-reads-" + next));
    }
    Lane lane = lanes[next];
    return CompletableFuture.supplyAsync(() -> lane.read(read), lane.executor);
  }
}
