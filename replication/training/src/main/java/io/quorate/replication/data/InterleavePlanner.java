package io.quorate.replication.data;

import java.util.List;
import java.util.Locale;
import java.util.function.Consumer;

/**
 * Decides from how many positions each shard reads its interleaved examples. The result determines
 * the order of the examples, so it must not depend on a worker's memory, and a change of these
 * rules needs a new pinned setting.
 *
 * <p>There are 128 places by default. A table of up to 4 GiB gets four places for each group, up to
 * 512. A shard has at most one place for every 16 examples of its window, and a table at most one
 * for every 32 rows. The log warns if fewer than four places remain for each group.
 *
 * <p>A table that proves to be shuffled gets 64 places divided by the number of columns that are
 * read, and at least one for each shard. An explicit interleave turns this reduction off.
 */
final class InterleavePlanner {
  /** The least number of examples that justifies a seek. */
  private static final int MIN_STRAND_EXAMPLES = 32;

  /** The least number of examples that a strand contributes to a window. */
  private static final int MIN_RUN_EXAMPLES = 16;

  /** The compressed bytes that the seeks of an epoch may skip in a few large gzip files. */
  private static final long MAX_SKIPPED_BYTES = 1L << 30;

  /** A group is a partition, or the rows with one value of a sorted column. */
  private static final int PLACES_OF_A_GROUP = 4;

  /** Up to this size, extra places are cheap: the whole table fits into a cache. */
  private static final long SMALL_TABLE_BYTES = 4L << 30;

  /** The pages that all readers of a shuffled table hold together, each of about 1 MiB. */
  private static final int SHUFFLED_PAGES = 64;

  private InterleavePlanner() {}

  /**
   * The interleave of a new job. Each place holds a page of every column, so a shuffled table gets
   * few places if it has many columns. The job pins the result, so this rule may change.
   */
  static int places(ExampleIndex index, FileBatchOptions options) {
    if (index.bufferedColumns() == 0 || !options.adaptiveInterleave()) {
      return options.interleave();
    }
    int places =
        Math.max(1, SHUFFLED_PAGES / index.bufferedColumns() / options.shards() * options.shards());
    long groups = groups(index.files());
    // The extra places that strands() adds for groups must not exceed the wanted ones.
    return groups > 1 && isSmall(index) && PLACES_OF_A_GROUP * groups > places
        ? places / PLACES_OF_A_GROUP
        : places;
  }

  private static boolean isSmall(ExampleIndex index) {
    return index.files().stream().mapToLong(ExampleIndex.File::bytes).sum() <= SMALL_TABLE_BYTES;
  }

  /** Returns the strands of each shard, at least 1. Warns if they may be too few for the table. */
  static int strands(ExampleIndex index, FileBatchOptions options, Consumer<String> warn) {
    if (options.interleave() == 0) {
      return 1;
    }
    long groups = groups(index.files());
    long forGroups =
        isSmall(index) ? PLACES_OF_A_GROUP * Math.min(groups, options.interleave()) : 0;
    long places = Math.min(Math.max(options.interleave(), forGroups), affordablePlaces(index));
    long wanted = (places + options.shards() - 1) / options.shards();
    long possible =
        Math.min(
            options.window() / MIN_RUN_EXAMPLES,
            index.examples() / options.shards() / MIN_STRAND_EXAMPLES);
    int strands = (int) Math.max(1, Math.min(wanted, possible));

    long used = (long) strands * options.shards();

    if (places < options.interleave()) {
      warn.accept(
          "large gzip files are read at few places: unpack them if their rows are sorted places="
              + used);
    } else if (PLACES_OF_A_GROUP * groups > used
        && index.bufferedColumns() == 0
        && index.examples() > (long) options.window() * options.shards()) {
      warn.accept(
          String.format(
              Locale.ROOT,
              "the table seems sorted or partitioned into more groups than a step can mix: if their"
                  + " labels differ, shuffle the table or raise FileBatchOptions groups=%d"
                  + " places=%d neededInterleave=%d neededWindow=%d",
              groups,
              used,
              PLACES_OF_A_GROUP * groups,
              Math.max(
                  options.window(),
                  MIN_RUN_EXAMPLES * PLACES_OF_A_GROUP * groups / options.shards())));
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

  static long groups(List<ExampleIndex.File> files) {
    return Math.max(partitions(files), sortedValues(files));
  }

  private static long sortedValues(List<ExampleIndex.File> files) {
    return files.stream()
        .map(ExampleIndex.File::sorted)
        .distinct()
        .mapToLong(SortedValues::count)
        .sum();
  }

  private static long partitions(List<ExampleIndex.File> files) {
    return files.stream()
        .map(file -> file.name().substring(0, file.name().lastIndexOf('/') + 1))
        .filter(folder -> !folder.isEmpty())
        .distinct()
        .count();
  }
}
