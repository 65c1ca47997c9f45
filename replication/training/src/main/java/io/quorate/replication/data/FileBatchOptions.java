package io.quorate.replication.data;

import io.quorate.core.argument.ArgumentBounds;

/**
 * The options for forming batches from examples.
 *
 * @param batchSize the largest number of examples of one shard in one step: an epoch is divided
 *     into steps of equal size; at least 1
 * @param shards the number of shards of the job; 1 to 4,096
 * @param seed determines the order of the examples; the same on all workers
 * @param window the number of examples of one shard that are shuffled together; at least 1
 * @param maxWindows the number of windows that a worker keeps in memory; two for each of its shards
 *     avoid reading twice; at least 2
 * @param maxBroken limit for skipped lines that are not valid examples; with more, the start fails;
 *     at least 0
 * @param wholeFiles whether all examples of a file belong to the same shard in each epoch
 * @param maxBytes limit for the examples that a worker keeps in memory, measured by their length in
 *     the files; at least 1. Larger windows are read several times, without a change to the order
 *     of the examples
 * @param interleave the number of places in the table at which all shards together read at once; 0
 *     to 65,536. With 0, each shard reads its part in sequence. A job keeps its first value
 * @param adaptiveInterleave whether a table whose rows prove to be shuffled gets a number of places
 *     that suits its columns, instead of {@code interleave}; true until an interleave is set
 */
public record FileBatchOptions(
    int batchSize,
    int shards,
    long seed,
    int window,
    int maxWindows,
    long maxBroken,
    boolean wholeFiles,
    long maxBytes,
    int interleave,
    boolean adaptiveInterleave) {
  private static final int DEFAULT_INTERLEAVE = 128;
  private static final int MAX_INTERLEAVE = 1 << 16;
  private static final int MOST_EXAMPLES = 1 << 18;

  public FileBatchOptions {
    ArgumentBounds.requireAtLeast("batchSize", batchSize, 1);
    ArgumentBounds.requireAtLeast("shards", shards, 1);
    ArgumentBounds.requireAtLeast("window", window, 1);
    ArgumentBounds.requireAtLeast("maxWindows", maxWindows, 2);
    ArgumentBounds.requireAtLeast("maxBroken", maxBroken, 0);
    ArgumentBounds.requireAtLeast("maxBytes", maxBytes, 1);
    ArgumentBounds.requireRange("interleave", interleave, 0, MAX_INTERLEAVE);
  }

  /**
   * Options with room for two windows of 4,096 examples for each shard. If these would be more than
   * 262,144 examples in all, windows are smaller, but at least a batch. Examples take at most a
   * quarter of the heap. No broken lines are allowed.
   */
  public static FileBatchOptions of(int batchSize, int shards, long seed) {
    int window = Math.max(batchSize, Math.min(4_096, MOST_EXAMPLES / 2 / Math.max(1, shards)));
    return new FileBatchOptions(
        batchSize,
        shards,
        seed,
        window,
        Math.max(2, 2 * shards),
        0,
        false,
        Runtime.getRuntime().maxMemory() / 4,
        DEFAULT_INTERLEAVE,
        true);
  }

  public FileBatchOptions withWindow(int window) {
    return new FileBatchOptions(
        batchSize,
        shards,
        seed,
        window,
        maxWindows,
        maxBroken,
        wholeFiles,
        maxBytes,
        interleave,
        adaptiveInterleave);
  }

  public FileBatchOptions withMaxWindows(int maxWindows) {
    return new FileBatchOptions(
        batchSize,
        shards,
        seed,
        window,
        maxWindows,
        maxBroken,
        wholeFiles,
        maxBytes,
        interleave,
        adaptiveInterleave);
  }

  public FileBatchOptions withMaxBroken(long maxBroken) {
    return new FileBatchOptions(
        batchSize,
        shards,
        seed,
        window,
        maxWindows,
        maxBroken,
        wholeFiles,
        maxBytes,
        interleave,
        adaptiveInterleave);
  }

  public FileBatchOptions withMaxBytes(long maxBytes) {
    return new FileBatchOptions(
        batchSize,
        shards,
        seed,
        window,
        maxWindows,
        maxBroken,
        wholeFiles,
        maxBytes,
        interleave,
        adaptiveInterleave);
  }

  /**
   * Divides the data by file instead of by example. The shard with the most examples determines the
   * number of steps; the others have smaller batches. Together with {@link KeyedFiles} this divides
   * the data by key.
   */
  public FileBatchOptions withWholeFiles() {
    return new FileBatchOptions(
        batchSize,
        shards,
        seed,
        window,
        maxWindows,
        maxBroken,
        true,
        maxBytes,
        interleave,
        adaptiveInterleave);
  }

  /**
   * Reads the table at {@code interleave} places at once. A table that is sorted or partitioned by
   * its label needs several places for each label. Each place holds an open file and its buffers. A
   * table of up to 4 GiB with many partitions or {@link SortedValues} gets four places for each, up
   * to four times {@code interleave}. Without this call, a shuffled Parquet table gets 64 places
   * divided by the number of its columns, and any other table 128.
   *
   * <p>Set 128 if each step must mix a Parquet table by a column that is not read, or, with a named
   * label, by a feature that drifts by less than 0.4 standard deviations. Do so too if the log
   * warns that only some partitions were compared, and the others may differ. Compressed files of
   * more than 8 MiB get fewer places, since each seek decompresses a {@code .gz} file from its
   * start. Your own format can name its sorted columns in {@code IndexedFormat.Summary}.
   *
   * @since 0.2.0
   */
  public FileBatchOptions withInterleave(int interleave) {
    return new FileBatchOptions(
        batchSize,
        shards,
        seed,
        window,
        maxWindows,
        maxBroken,
        wholeFiles,
        maxBytes,
        interleave,
        false);
  }
}
