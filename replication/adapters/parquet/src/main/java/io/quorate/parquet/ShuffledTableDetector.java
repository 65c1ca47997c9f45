package io.quorate.parquet;

import io.quorate.replication.data.DataFolder;
import java.io.IOException;
import java.util.List;
import org.apache.parquet.hadoop.metadata.ColumnChunkMetaData;
import org.slf4j.Logger;
import org.slf4j.LoggerFactory;

/**
 * Decides from samples whether a table can be read at few places without harm to training.
 *
 * <p>The columns to mix must form no groups, and the ranges of their row groups must overlap. They
 * must also be neither sorted nor drifting in a {@link RowSample} of 16 evenly spread blocks of
 * 1,024 rows. If the table is partitioned, or its footers show an order by any column, the sample
 * has a block for each file or row group, up to 128 blocks or 1,024 pages. The log warns if there
 * are more partitions than blocks. Row groups of fewer than 256 rows prove nothing.
 *
 * <p>A second sample compares the features between the blocks, except those with cells above 1 KiB.
 * A feature that differs makes the table count as sorted, unless {@link FeatureDriftCheck} takes it
 * for an id or a date.
 */
record ShuffledTableDetector(DataFolder folder, List<String> files) {
  private static final Logger log = LoggerFactory.getLogger(ParquetFormat.class);

  /** Larger cells, such as images, cost too many reads, and their first bytes tell little. */
  private static final int MAX_FEATURE_BYTES = 1_024;

  /**
   * Returns whether no column of {@code mixed} depends on the row's position, and no column of
   * {@code features} differs between the parts of the table, unless it only ascends.
   */
  boolean isShuffled(List<String> mixed, List<String> features) throws IOException {
    long partitions =
        files.stream().map(file -> file.substring(0, file.lastIndexOf('/') + 1)).distinct().count();
    int parts = partitions > 1 ? files.size() : AppendedPartCounter.count(folder, files);
    RowSample sample = new RowSample(folder, files, mixed, parts);
    if (!sample.passes(ShuffledTableDetector::isRandom) || !sample.hasAllColumns()) {
      return false;
    }
    int compared = sample.blockCount();
    List<String> small = small(features);
    if (!small.isEmpty()) {
      RowSample others = new RowSample(folder, files, small, parts);
      if (!areSimilar(others, small)) {
        return false;
      }
      compared = Math.min(compared, others.blockCount());
    }
    if (partitions > compared) {
      log.warn(
          "table counts as shuffled, but only some partitions were compared: if the labels or"
              + " features of others differ, set FileBatchOptions.withInterleave folder={}"
              + " partitions={} compared={}",
          folder,
          partitions,
          compared);
    }
    return true;
  }

  private static boolean isRandom(String column, List<List<RowSample.Value>> blocks) {
    return RankRandomnessCheck.isRandom(blocks, RowSample.Value::compare);
  }

  private boolean areSimilar(RowSample sample, List<String> features) throws IOException {
    FeatureDriftCheck check = new FeatureDriftCheck(features);
    boolean isComplete = sample.passes(check);
    if (!check.differing().isEmpty()) {
      log.info(
          "table is mixed, since features differ between its parts folder={} columns={}",
          folder,
          check.differing());
      return false;
    }
    return isComplete;
  }

  /** The columns whose cells are small in the first file. */
  private List<String> small(List<String> columns) throws IOException {
    if (columns.isEmpty()) {
      return columns;
    }
    ProjectedFooter footer = ProjectedFooter.read(new FolderFile(folder, files.get(0)), columns);
    ProjectedFooter.RowGroup group = footer.groups().get(0);
    return columns.stream()
        .filter(column ->
            footer.columns().leavesOf(List.of(column)).stream()
                    .map(leaf -> group.chunks().get(leaf.index()))
                    .mapToLong(ColumnChunkMetaData::getTotalUncompressedSize)
                    .sum()
                <= MAX_FEATURE_BYTES * Math.max(1, group.count()))
        .toList();
  }
}
