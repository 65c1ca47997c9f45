package io.quorate.replication.data;

import org.slf4j.Logger;
import org.slf4j.LoggerFactory;

/**
 * Decides at how many places each shard reads. The result determines the order of the examples, so
 * it must not depend on a worker's memory, and a change of these rules needs a new pinned setting.
 */
final class Interleaving {
  private static final Logger log = LoggerFactory.getLogger(FileBatches.class);

  /** The least number of examples that justifies a seek. */
  private static final int MIN_STRAND_EXAMPLES = 32;

  /** The least number of examples that a strand contributes to a window. */
  private static final int MIN_RUN_EXAMPLES = 16;

  /** The compressed bytes that the seeks of an epoch may skip in a few large gzip files. */
  private static final long MAX_SKIPPED_BYTES = 1L << 30;

  private static final int PLACES_OF_A_PARTITION = 4;

  /** Up to this size, extra places are cheap: the whole table fits into a cache. */
  private static final long SMALL_TABLE_BYTES = 4L << 30;

  private Interleaving() {}

  /** Returns the strands of each shard, at least 1. Warns if they may be too few for the table. */
  static int strands(ExampleIndex index, FileBatchOptions options) {
    if (options.interleave() == 0) {
      return 1;
    }
    long partitions = partitions(index);
    boolean small =
        index.files().stream().mapToLong(ExampleIndex.File::bytes).sum() <= SMALL_TABLE_BYTES;
    long forPartitions =
        small ? PLACES_OF_A_PARTITION * Math.min(partitions, options.interleave()) : 0;
    long places = Math.min(Math.max(options.interleave(), forPartitions), affordablePlaces(index));
    long wanted = (places + options.shards() - 1) / options.shards();
    long possible =
        Math.min(
            options.window() / MIN_RUN_EXAMPLES,
            index.examples() / options.shards() / MIN_STRAND_EXAMPLES);
    int strands = (int) Math.max(1, Math.min(wanted, possible));

    long used = (long) strands * options.shards();

    if (places < options.interleave()) {
      log.warn(
          "large gzip files are read at few places: unpack them if their rows are sorted places={}",
          used);
    } else if (2 * partitions > used
        && index.examples() > (long) options.window() * options.shards()) {
      log.warn(
          "steps miss some partitions: if their labels differ, raise"
              + " FileBatchOptions.withInterleave partitions={} places={}",
          partitions,
          used);
    }
    return strands;
  }

  /** A seek in a gzip file decompresses all bytes before its target. */
  private static long affordablePlaces(ExampleIndex index) {
    long largest =
        index.files().stream()
            .filter(file -> file.name().endsWith(".gz"))
            .mapToLong(ExampleIndex.File::bytes)
            .reduce(1, Math::max);
    return Math.max(MAX_SKIPPED_BYTES / largest, 4L * index.files().size());
  }

  private static long partitions(ExampleIndex index) {
    return index.files().stream()
        .map(file -> file.name().substring(0, file.name().lastIndexOf('/') + 1))
        .filter(folder -> !folder.isEmpty())
        .distinct()
        .count();
  }
}
