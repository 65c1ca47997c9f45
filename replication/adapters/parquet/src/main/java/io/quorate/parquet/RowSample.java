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

/** Blocks of consecutive rows, spread evenly from the start to the end of a table. */
final class RowSample {
  private static final int MIN_BLOCKS = 3;

  /** Each block costs a page of each column. Up to this many pages, each partition adds a block. */
  private static final int MAX_PAGES = 64;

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

  private RowSample(int blockCount) {
    this.blockCount = blockCount;
  }

  /** Returns whether the sample is complete, and no column in it depends on the row's position. */
  static boolean isShuffled(DataFolder folder, List<String> files, List<String> chosen)
      throws IOException {
    long partitions =
        files.stream().map(file -> file.substring(0, file.lastIndexOf('/') + 1)).distinct().count();
    RowSample sample =
        new RowSample((int) Math.max(MIN_BLOCKS, Math.min(partitions, MAX_PAGES / chosen.size())));
    for (int block = 0; block < sample.blockCount; block++) {
      FolderFile file = new FolderFile(folder, files.get((int) sample.at(block, files.size() - 1)));
      if (!sample.add(ProjectedFooter.read(file, chosen), block)) {
        return false;
      }
    }
    return sample.columns.values().stream().allMatch(blocks -> blocks.size() == sample.blockCount);
  }

  /** Spreads the blocks evenly from 0 to {@code last}. */
  private long at(int block, long last) {
    return last * block / (blockCount - 1);
  }

  /** Returns false if the file cannot supply the block, or as soon as a column shows an order. */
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
    return add(rows, footer.columns().leaves(), group);
  }

  private boolean add(Rows rows, List<LeafColumn> leaves, ProjectedFooter.RowGroup group)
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
        if (!RankRandomnessCheck.isRandom(blocks, Value::compare)) {
          return false;
        }
      }
      return true;
    } finally {
      retained.forEach(Registration::close);
    }
  }
}
