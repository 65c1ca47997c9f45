package io.quorate.replication.calls;

import io.quorate.core.Clock;
import io.quorate.core.Environment;
import io.quorate.core.MemoryBudget;
import io.quorate.core.RefusedException;
import io.quorate.core.future.FailureInspector;
import java.util.concurrent.CompletableFuture;
import java.util.function.Function;
import java.util.function.IntConsumer;
import java.util.function.LongSupplier;
import java.util.function.Supplier;

/**
 * Starts the operations of one {@link BulkOperationRunner} as fast as the node's budget takes them,
 * so that their timeouts do not run out in a queue. Thread-safe.
 */
public final class BulkOperationPacer {
  private static final int MAX_OPERATIONS = 8_192;
  private static final int OPERATION_BYTES = 256;
  private static final int MIN_BYTES = 128 << 10;
  private static final long MAX_BYTES = 64 << 20;
  private static final int PART_OF_MEMORY = 4;

  /** The limits for reads that start and end together. */
  private static final int PAGE_READS = 128;

  private static final int PAGE_BYTES = MIN_BYTES / 4;

  /** A queue of this length in front of the budget keeps the link busy. */
  private static final long QUEUE_NANOS = 50_000_000;

  private final Clock clock;
  private final LongSupplier delayNanos;
  private final long timeoutNanos;
  private final int most;
  private final long maxBytes;

  /** The values read so far. A first guess keeps a few small ones from causing a flood. */
  private long readValues = 8;

  private long readBytes = MIN_BYTES;

  private long allowedBytes = MIN_BYTES;
  private long startedBytes;

  /** The reads of the pages in flight. */
  private int pagedReads;

  private long fastestNanos = Long.MAX_VALUE;

  /**
   * Creates a pace that leaves half of a store's {@code maxOperations} to other calls.
   *
   * @param timeoutNanos the timeout of each operation
   * @param delayNanos returns the time for which operations wait for the budget at present
   */
  public BulkOperationPacer(
      Environment environment, int maxOperations, long timeoutNanos, LongSupplier delayNanos) {
    this.most = Math.min(MAX_OPERATIONS, maxOperations / 2);
    this.clock = environment.clock();
    this.timeoutNanos = timeoutNanos;
    this.delayNanos = delayNanos;
    this.maxBytes = Math.min(MAX_BYTES, MemoryBudget.of(environment).limitBytes() / PART_OF_MEMORY);
  }

  synchronized boolean hasRoom(int operations) {
    return Math.max(operations, pagedReads) < most && startedBytes < allowedBytes;
  }

  /** The bytes that a caller may gather before it passes them on. */
  public long batchBytes() {
    return maxBytes / 2;
  }

  /** Starts and counts an operation that carries {@code bytes}. */
  public <T> CompletableFuture<T> write(int bytes, Supplier<CompletableFuture<T>> operation) {
    long startNanos = clock.monotonicNanos();
    started(OPERATION_BYTES + bytes);
    return operation
        .get()
        .whenComplete((value, failure) -> ended(OPERATION_BYTES + bytes, startNanos));
  }

  /** Starts and counts an operation, which reports the size of the value that it has read. */
  public <T> CompletableFuture<T> read(Function<IntConsumer, CompletableFuture<T>> operation) {
    return write(expectedBytes(), () -> operation.apply(this::saw));
  }

  /** The number of values for the next call of {@link #readPatiently}. */
  public synchronized int pageSize() {
    int fitting = PAGE_BYTES / (OPERATION_BYTES + expectedBytes());
    int room = Math.min(most / 8, most - pagedReads);
    return Math.max(1, Math.min(fitting, Math.min(PAGE_READS, room)));
  }

  /**
   * Starts and counts the reads of {@code values} values, which report their sizes. Repeats {@code
   * page} if it has failed while other values kept arriving. No guess of their sizes can rule out
   * that they have delayed it beyond its timeout.
   */
  public <T> CompletableFuture<T> readPatiently(
      int values, Function<IntConsumer, CompletableFuture<T>> page) {
    long beforeBytes = readBytes();
    int bytes = values * (OPERATION_BYTES + expectedBytes()) - OPERATION_BYTES;
    addPagedReads(values);
    return write(bytes, () -> page.apply(this::saw))
        .whenComplete((result, failure) -> addPagedReads(-values))
        .exceptionallyCompose(failure ->
            readBytes() - beforeBytes >= MIN_BYTES
                    && FailureInspector.cause(failure) instanceof RefusedException
                ? readPatiently(values, page)
                : CompletableFuture.failedFuture(failure));
  }

  private synchronized void addPagedReads(int count) {
    pagedReads += count;
  }

  private synchronized long readBytes() {
    return readBytes;
  }

  private synchronized int expectedBytes() {
    return (int) (readBytes / readValues);
  }

  private synchronized void saw(int bytes) {
    readValues++;
    readBytes += bytes;
  }

  private synchronized void started(int bytes) {
    startedBytes += bytes;
  }

  private synchronized void ended(int bytes, long startNanos) {
    long tookNanos = clock.monotonicNanos() - startNanos;
    fastestNanos = Math.min(fastestNanos, tookNanos);
    // Disks and processors have queues too, which the budget does not see.
    boolean isSlow = tookNanos - fastestNanos > (timeoutNanos - fastestNanos) / 4;
    if (isSlow || delayNanos.getAsLong() > QUEUE_NANOS) {
      allowedBytes = Math.max(MIN_BYTES, allowedBytes - bytes / 2);
    } else if (2 * startedBytes >= allowedBytes) {
      boolean isQuick = tookNanos - fastestNanos < QUEUE_NANOS;
      allowedBytes = Math.min(maxBytes, allowedBytes + (isQuick ? bytes : bytes / 3));
    }
    startedBytes -= bytes;
  }
}
