package io.quorate.core.lsm;

import java.util.concurrent.CompletableFuture;
import java.util.concurrent.Executor;
import java.util.function.Function;
import java.util.function.LongSupplier;

/**
 * Executors that read single blocks in parallel, since a disk serves many reads in little more time
 * than one. Belongs to the owner of the trees that use it.
 *
 * <p>A read from the page cache takes less time than waking a thread. The executors therefore take
 * turns by the expected duration of their work: each gets many quick reads in a row, or a slow one.
 */
public final class RunReaderPool {
  private static final int PARALLEL_READS = 16;

  /** The work that one executor gets in a row; about one read from a solid-state disk. */
  private static final long TURN_NANOS = 250_000;

  /** The number of reads over which the duration is smoothed. */
  private static final int SMOOTHING = 8;

  /** A lower bound for a read, in case the clock is too coarse to measure it. */
  private static final long MIN_READ_NANOS = 1_000;

  /** The buffer of a larger block is not kept. */
  private static final int MAX_KEPT_BYTES = 16 << 10;

  private final class Lane {
    private final Executor executor;
    private RunBlock block = new RunBlock();

    /** The usual duration of a read. Written by the executor. */
    private volatile long readNanos = TURN_NANOS;

    Lane(Executor executor) {
      this.executor = executor;
    }

    <V> V read(Function<RunBlock, V> read) {
      long beganNanos = clock.getAsLong();
      try {
        return read.apply(block);
      } finally {
        long tookNanos = Math.min(clock.getAsLong() - beganNanos, 2 * TURN_NANOS);
        long usualNanos = readNanos;
        readNanos = Math.max(MIN_READ_NANOS, usualNanos + (tookNanos - usualNanos) / SMOOTHING);
        if (block.capacity() > MAX_KEPT_BYTES) {
          block = new RunBlock();
        }
      }
    }
  }

  private final Function<String, Executor> executors;
  private final LongSupplier clock;
  private final Lane[] lanes = new Lane[PARALLEL_READS];
  private int current;

  /** The expected duration of the reads that the current lane has got in this turn. */
  private long assignedNanos;

  /**
   * @param executors returns the executor with a given name, which runs one task at a time
   * @param clock monotonic, in nanoseconds
   */
  public RunReaderPool(Function<String, Executor> executors, LongSupplier clock) {
    this.executors = executors;
    this.clock = clock;
  }

  /** Begins {@code read}, or throws if its executor is closed or full. */
  <V> CompletableFuture<V> submit(Function<RunBlock, V> read) {
    if (assignedNanos >= TURN_NANOS) {
      assignedNanos = 0;
      current = (current + 1) % lanes.length;
    }
    if (lanes[current] == null) {
      lanes[current] = new Lane(executors.apply("run-reads-" + current));
    }
    Lane lane = lanes[current];
    assignedNanos += lane.readNanos;
    return CompletableFuture.supplyAsync(() -> lane.read(read), lane.executor);
  }
}
