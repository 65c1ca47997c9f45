package io.quorate.resilience.serving;

import io.quorate.resilience.Timer;
import java.util.Comparator;
import java.util.HashSet;
import java.util.List;
import java.util.PriorityQueue;
import java.util.Set;
import java.util.SplittableRandom;
import java.util.concurrent.Executor;
import java.util.concurrent.atomic.AtomicReference;
import java.util.function.IntUnaryOperator;

/**
 * A GPU with two lanes in virtual time, with assumed costs near those of BERT-base. The host's part
 * of a batch overlaps with the other lane, and the device computes one batch at a time.
 *
 * <p>A task's own time passes while it computes, and the next task begins at its planned time.
 */
final class SimulatedGpu implements Timer, Model<Long, Long> {
  static final long INVALID = -1;
  static final long ROW_NANOS = 45_000;

  private static final long HOST_NANOS = 300_000;
  private static final long BATCH_NANOS = 500_000;

  private record Event(long atNanos, long order, AtomicReference<Runnable> task) {}

  private final PriorityQueue<Event> events =
      new PriorityQueue<>(Comparator.comparingLong(Event::atNanos).thenComparingLong(Event::order));
  private final SplittableRandom random = new SplittableRandom(1);
  private final Set<Integer> planned = new HashSet<>();
  private long order;
  private long freeNanos;

  long nowNanos;
  int batches;

  /** True if an invalid input fails its batch, instead of its own answer. */
  boolean failsBatches;

  /** Thrown by each batch; null while the device works. */
  RuntimeException failure;

  /** The extra time of the first batch of each padded size. */
  long planNanos;

  IntUnaryOperator padding = rows -> rows;

  @Override
  public List<Long> predict(List<Long> inputs) {
    batches++;
    if (failure != null) {
      throw failure;
    }
    long hostNanos = HOST_NANOS + (planned.add(padding.applyAsInt(inputs.size())) ? planNanos : 0);
    double deviceNanos = (BATCH_NANOS + ROW_NANOS * inputs.size()) * random.nextDouble(0.97, 1.03);
    freeNanos = Math.max(freeNanos, nowNanos + hostNanos) + (long) deviceNanos;
    nowNanos = freeNanos;
    if (failsBatches) {
      inputs.forEach(this::checkAnswer);
    }
    return inputs;
  }

  @Override
  public void checkAnswer(Long answer) {
    if (answer == INVALID) {
      throw new IllegalArgumentException("an index is outside its embedding table");
    }
  }

  @Override
  public int chooseBatchRows(int configured) {
    return 256;
  }

  @Override
  public int concurrency() {
    return 2;
  }

  @Override
  public long bytes() {
    return 1;
  }

  void runUntil(long endNanos) {
    while (!events.isEmpty() && events.peek().atNanos <= endNanos) {
      Event event = events.poll();
      nowNanos = event.atNanos;
      event.task.get().run();
    }
    nowNanos = endNanos;
  }

  @Override
  public Runnable schedule(long delayNanos, Runnable task) {
    Event event = new Event(nowNanos + delayNanos, order++, new AtomicReference<>(task));
    events.add(event);
    return () -> event.task.set(() -> {});
  }

  @Override
  public Executor executor() {
    return task -> schedule(0, task);
  }
}
