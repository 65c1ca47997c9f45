package io.quorate.parquet;

import io.quorate.core.Registration;
import io.quorate.replication.data.DataFolder;
import java.io.IOException;
import java.nio.ByteBuffer;
import java.util.ArrayList;
import java.util.Arrays;
import java.util.HashMap;
import java.util.List;
import java.util.Map;
import java.util.stream.IntStream;
import org.apache.parquet.hadoop.metadata.ColumnChunkMetaData;
import org.apache.parquet.hadoop.metadata.ColumnPath;
import org.slf4j.Logger;
import org.slf4j.LoggerFactory;

/**
 * Blocks of consecutive rows, spread evenly from the start to the end of a table. In a table that
 * is partitioned or has grown over time, any period may differ, so each file adds a block.
 */
final class RowSample {
  private static final Logger log = LoggerFactory.getLogger(ParquetFormat.class);

  private static final int MIN_BLOCKS = 3;
  private static final int MAX_BLOCKS = 128;

  /** Each block costs a page of each column. */
  private static final int MAX_PAGES = 1_024;

  /** The blocks of all columns that are held in memory and compared at a time. */
  private static final int MAX_HELD_BLOCKS = 64;

  /** One of this many files may be too small for a block, such as that of a day that has begun. */
  private static final int FILES_PER_SMALL_FILE = 10;

  private static final int BLOCK_ROWS = 1_024;
  private static final int MIN_BLOCK_ROWS = 256;
  private static final int MAX_VALUE_BYTES = 128;

  /** A cell in the order of its column. A list is represented by its first element. */
  private record Value(double number, ByteBuffer bytes) {
    static final Value NULL = new Value(Double.NEGATIVE_INFINITY, ByteBuffer.allocate(0));

    static Value of(LeafColumn leaf, LeafValueBuffer cells) {
      if (cells.count() == 0) {
        return NULL;
      }
      return switch (leaf.kind()) {
        case TEXT, UUID, INTERVAL -> new Value(0, prefix(cells.binary(0)));
        case NULL -> NULL;
        default -> new Value(leaf.number(cells, 0), NULL.bytes);
      };
    }

    private static ByteBuffer prefix(byte[] all) {
      return ByteBuffer.wrap(Arrays.copyOf(all, Math.min(all.length, MAX_VALUE_BYTES)));
    }

    int compare(Value other) {
      int order = Double.compare(number, other.number);
      return order != 0 ? order : bytes.compareTo(other.bytes);
    }
  }

  /** Consecutive rows of a row group. */
  private record Rows(ProjectedFooter footer, long first, long count) {
    List<Value> read(LeafColumn leaf, ColumnChunkMetaData chunk) throws IOException {
      ChunkReader reader = new ChunkReader(footer, leaf, chunk, first);
      List<Value> values = new ArrayList<>();
      for (long row = first; row < first + count; row++) {
        values.add(Value.of(leaf, reader.read(row)));
      }
      reader.release();
      return values;
    }
  }

  private final Map<ColumnPath, List<List<Value>>> columns = new HashMap<>();

  private final int blockCount;
  private int heldBlocks;

  private RowSample(int blockCount) {
    this.blockCount = blockCount;
  }

  /** Returns whether the sample is complete, and no column in it depends on the row's position. */
  static boolean isShuffled(DataFolder folder, List<String> files, List<String> chosen)
      throws IOException {
    long partitions =
        files.stream().map(file -> file.substring(0, file.lastIndexOf('/') + 1)).distinct().count();
    int parts = partitions > 1 ? files.size() : AppendedPartCounter.count(folder, files);
    int affordable = Math.min(MAX_BLOCKS, MAX_PAGES / chosen.size());
    RowSample sample = new RowSample(Math.max(MIN_BLOCKS, Math.min(parts, affordable)));
    boolean isShuffled = sample.isRandom(folder, files, chosen);
    if (isShuffled && partitions > sample.blockCount) {
      log.warn(
          "table counts as shuffled, but only some partitions were compared: if the labels of"
              + " others differ, set FileBatchOptions.withInterleave folder={} partitions={}"
              + " compared={}",
          folder,
          partitions,
          sample.blockCount);
    }
    return isShuffled;
  }

  private boolean isRandom(DataFolder folder, List<String> files, List<String> chosen)
      throws IOException {
    int smallFiles = 0;
    for (int block = 0; block < blockCount; block++) {
      FolderFile file = new FolderFile(folder, files.get((int) at(block, files.size() - 1)));
      smallFiles += add(ProjectedFooter.read(file, chosen), block) ? 0 : 1;
      boolean isFull = heldBlocks >= Math.max(MIN_BLOCKS, MAX_HELD_BLOCKS / chosen.size());
      boolean isDue = isFull || block < MIN_BLOCKS || block == blockCount - 1;
      if (smallFiles > blockCount / FILES_PER_SMALL_FILE || (isDue && !areHeldBlocksRandom())) {
        return false;
      }
      if (isFull) {
        // The first block stays, so that a slow drift shows too.
        columns.values().forEach(blocks -> blocks.subList(1, blocks.size()).clear());
        heldBlocks = 1;
      }
    }
    return true;
  }

  private boolean areHeldBlocksRandom() {
    return columns.values().stream()
        .allMatch(
            blocks ->
                blocks.size() == heldBlocks
                    && RankRandomnessCheck.isRandom(blocks, Value::compare));
  }

  /** Spreads the blocks evenly from 0 to {@code last}. */
  private long at(int block, long last) {
    return last * block / (blockCount - 1);
  }

  /** Returns false if the file cannot supply the block. */
  private boolean add(ProjectedFooter footer, int block) throws IOException {
    int[] large =
        IntStream.range(0, footer.groups().size())
            .filter(index -> footer.groups().get(index).count() >= MIN_BLOCK_ROWS)
            .toArray();
    if (large.length == 0) {
      return false;
    }
    int number = large[(int) at(block, large.length - 1)];
    ProjectedFooter.RowGroup group = footer.groups().get(number);
    long count = Math.min(BLOCK_ROWS, group.count());
    Rows rows = new Rows(footer, at(block, group.count() - count), count);
    add(rows, footer.columns().leaves(), group);
    heldBlocks++;
    return true;
  }

  private void add(Rows rows, List<LeafColumn> leaves, ProjectedFooter.RowGroup group)
      throws IOException {
    FolderFile file = rows.footer.file();
    List<Registration> retained = new ArrayList<>();
    try {
      // A remote folder then fetches few large ranges, and keeps them for the first epoch.
      for (Map.Entry<Long, Long> range : group.ranges().entrySet()) {
        retained.add(file.folder().retain(file.name(), range.getKey(), range.getValue()));
      }
      for (LeafColumn leaf : leaves) {
        ColumnChunkMetaData chunk = group.chunks().get(leaf.index());
        List<List<Value>> blocks =
            columns.computeIfAbsent(chunk.getPath(), path -> new ArrayList<>());
        blocks.add(rows.read(leaf, chunk));
      }
    } finally {
      retained.forEach(Registration::close);
    }
  }
}
