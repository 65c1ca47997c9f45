package io.quorate.spark;

import io.quorate.replication.training.BatchSource;
import java.lang.ref.SoftReference;
import java.util.ArrayList;
import java.util.HashMap;
import java.util.LinkedHashMap;
import java.util.List;
import java.util.Map;
import java.util.Random;
import java.util.concurrent.BlockingQueue;
import java.util.concurrent.CompletableFuture;
import java.util.concurrent.LinkedBlockingQueue;
import java.util.concurrent.TimeUnit;
import java.util.function.BooleanSupplier;
import java.util.function.IntFunction;

/**
 * Batches from the partitions of a data set, one for each shard. A partition is read through Spark
 * when the worker first needs it, and stays in memory while the heap has room.
 *
 * @param <E> the type of examples
 */
final class PartitionBatchSource<E> implements BatchSource<List<E>> {
  /** The partitions used last are never dropped, so that a full heap cannot stop the work. */
  private static final int HELD = 2;

  private record Wanted<E>(int partition, CompletableFuture<List<E>> rows) {}

  /** The order of a partition's rows in one epoch. */
  private record Order(long epoch, int[] rows) {}

  /** A partition, with the last requested order. */
  private static final class Kept<E> {
    final CompletableFuture<List<E>> rows = new CompletableFuture<>();
    volatile Order order = new Order(-1, new int[0]);
  }

  private final long seed;
  private final int batchSize;
  private final long stepsPerEpoch;

  /**
   * Requests for the thread of the task, since Spark requires that thread to read its iterators.
   */
  private final BlockingQueue<Wanted<E>> wanted = new LinkedBlockingQueue<>();

  /** The partitions used last, in the order of their use. Guarded by this. */
  private final Map<Integer, Kept<E>> held = new LinkedHashMap<>(8, 1, true);

  /**
   * All partitions that this worker has read. It may work on many in turn, for example if there are
   * more partitions than task slots. The garbage collector drops them before the heap is full.
   * Guarded by this.
   */
  private final Map<Integer, SoftReference<Kept<E>>> read = new HashMap<>();

  PartitionBatchSource(long seed, int batchSize, long stepsPerEpoch) {
    this.seed = seed;
    this.batchSize = batchSize;
    this.stepsPerEpoch = stepsPerEpoch;
  }

  /** Reads the requested partitions until {@code done}; runs on the thread of the task. */
  void serve(IntFunction<List<E>> read, BooleanSupplier done) throws InterruptedException {
    while (!done.getAsBoolean()) {
      Wanted<E> next = wanted.poll(50, TimeUnit.MILLISECONDS);
      if (next != null) {
        try {
          next.rows.complete(read.apply(next.partition));
        } catch (RuntimeException | Error e) {
          next.rows.completeExceptionally(e);
          throw e;
        }
      }
    }
  }

  @Override
  public List<E> batch(long epoch, long step, int shard, int shards) {
    Kept<E> partition = partition(shard);
    List<E> rows = partition.rows.join();
    long from = step * batchSize;
    if (from >= rows.size()) {
      return List.of();
    }
    Order order = partition.order;
    if (order.epoch != epoch) {
      order = new Order(epoch, order(rows.size(), epoch, shard));
      partition.order = order;
    }
    List<E> batch = new ArrayList<>(Math.min(batchSize, rows.size()));
    for (int i = (int) from; i < Math.min(from + batchSize, rows.size()); i++) {
      batch.add(rows.get(order.rows[i]));
    }
    return batch;
  }

  @Override
  public long stepsPerEpoch() {
    return stepsPerEpoch;
  }

  private synchronized Kept<E> partition(int index) {
    Kept<E> partition = held.get(index);
    if (partition != null) {
      return partition;
    }
    SoftReference<Kept<E>> earlier = read.get(index);
    partition = earlier == null ? null : earlier.get();
    if (partition == null) {
      partition = new Kept<>();
      read.put(index, new SoftReference<>(partition));
      wanted.add(new Wanted<>(index, partition.rows));
    }
    held.put(index, partition);
    if (held.size() > HELD) {
      held.remove(held.keySet().iterator().next());
    }
    return partition;
  }

  /** Returns the order for an epoch, the same on every executor. */
  private int[] order(int size, long epoch, int shard) {
    int[] order = new int[size];
    Random random = new Random(seed ^ epoch * 0x9e3779b97f4a7c15L ^ shard * 0xc2b2ae3d27d4eb4fL);
    for (int i = 0; i < size; i++) {
      int at = random.nextInt(i + 1);
      order[i] = order[at];
      order[at] = i;
    }
    return order;
  }
}
