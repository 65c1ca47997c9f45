package io.quorate.parquet;

import io.quorate.replication.data.DataFolder;
import java.io.IOException;
import java.nio.ByteBuffer;
import java.util.ArrayList;
import java.util.Arrays;
import java.util.HashMap;
import java.util.List;
import java.util.Map;
import org.apache.parquet.ParquetReadOptions;
import org.apache.parquet.column.ColumnDescriptor;
import org.apache.parquet.conf.PlainParquetConfiguration;
import org.apache.parquet.hadoop.ParquetFileReader;
import org.apache.parquet.hadoop.metadata.BlockMetaData;
import org.apache.parquet.hadoop.metadata.ColumnChunkMetaData;
import org.apache.parquet.hadoop.metadata.ColumnPath;

/**
 * Blocks of consecutive rows from the start, the middle and the end of a table. The sample includes
 * columns that the parser does not read, because a table is often sorted by such a column.
 */
final class RowSample {
  private static final int BLOCKS = 3;
  private static final int BLOCK_ROWS = 1_024;
  private static final int MIN_BLOCK_ROWS = 256;
  private static final int MAX_VALUE_BYTES = 128;

  /** Each column costs a page for each block. */
  private static final int MAX_UNREAD_COLUMNS = 64;

  /** A cell in the order of its column. A list is represented by its first element. */
  private record Value(double number, ByteBuffer bytes) {
    static final Value NULL = new Value(Double.NEGATIVE_INFINITY, ByteBuffer.allocate(0));

    static Value of(Leaf leaf, Cells cells) {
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

  private final Map<ColumnPath, List<List<Value>>> columns = new HashMap<>();

  private RowSample() {}

  /** Returns whether the sample is complete, and no column in it depends on the row's position. */
  static boolean isShuffled(DataFolder folder, List<String> files, List<String> chosen)
      throws IOException {
    RowSample sample = new RowSample();
    for (int block = 0; block < BLOCKS; block++) {
      FolderFile file = new FolderFile(folder, files.get((int) at(block, files.size() - 1)));
      if (!sample.add(Footer.read(file, chosen), block)
          || !sample.columns.values().stream()
              .allMatch(blocks -> RankOrder.isRandom(blocks, Value::compare))) {
        return false;
      }
    }
    return sample.columns.values().stream().allMatch(blocks -> blocks.size() == BLOCKS);
  }

  /** Spreads the blocks evenly from 0 to {@code last}. */
  private static long at(int block, long last) {
    return last * block / (BLOCKS - 1);
  }

  /** Returns false if the file cannot supply the block. */
  private boolean add(Footer footer, int block) throws IOException {
    Map<ColumnPath, Leaf> leaves = new HashMap<>();
    footer.columns().leaves().forEach(leaf -> leaves.put(pathOf(leaf.column()), leaf));
    int read = leaves.size();
    List<BlockMetaData> groups;
    ParquetReadOptions options =
        ParquetReadOptions.builder(new PlainParquetConfiguration()).build();
    try (ParquetFileReader reader = ParquetFileReader.open(footer.file(), options)) {
      groups =
          reader.getRowGroups().stream()
              .filter(all -> all.getRowCount() >= MIN_BLOCK_ROWS)
              .toList();
      for (ColumnDescriptor column : reader.getFileMetaData().getSchema().getColumns()) {
        if (column.getMaxRepetitionLevel() == 0) {
          leaves.putIfAbsent(pathOf(column), new Leaf(leaves.size(), column, 0));
        }
      }
    }
    if (groups.isEmpty() || leaves.size() - read > MAX_UNREAD_COLUMNS) {
      return false;
    }
    BlockMetaData group = groups.get((int) at(block, groups.size() - 1));
    long rows = Math.min(BLOCK_ROWS, group.getRowCount());
    long first = at(block, group.getRowCount() - rows);
    for (ColumnChunkMetaData chunk : group.getColumns()) {
      Leaf leaf = leaves.get(chunk.getPath());
      if (leaf != null) {
        ChunkReader reader = new ChunkReader(footer, leaf, chunk, first);
        List<Value> values = new ArrayList<>();
        for (long row = first; row < first + rows; row++) {
          values.add(Value.of(leaf, reader.read(row)));
        }
        reader.release();
        columns.computeIfAbsent(chunk.getPath(), path -> new ArrayList<>()).add(values);
      }
    }
    return true;
  }

  private static ColumnPath pathOf(ColumnDescriptor column) {
    return ColumnPath.get(column.getPath());
  }
}
