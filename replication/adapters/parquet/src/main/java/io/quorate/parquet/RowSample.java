package io.quorate.parquet;

import io.quorate.core.Registration;
import io.quorate.replication.data.DataFolder;
import java.io.IOException;
import java.nio.ByteBuffer;
import java.util.ArrayList;
import java.util.Arrays;
import java.util.LinkedHashMap;
import java.util.List;
import java.util.Map;

/**
 * Blocks of consecutive rows, spread evenly from the start to the end of a table. In a table that
 * is partitioned or has grown over time, any period may differ, so each file adds a block.
 */
final class RowSample {
  /** With so many blocks, a period of a tenth of the table contains one. */
  private static final int MIN_BLOCKS = 16;

  private static final int MAX_BLOCKS = 128;

  /** Each block costs a page of each column. */
  private static final int MAX_PAGES = 1_024;

  /** The blocks of all columns that are held in memory and compared at a time. */
  private static final int MAX_HELD_BLOCKS = 64;

  private static final int MIN_HELD_BLOCKS = 3;

  /** One of this many files may be too small for a block, such as that of a day that has begun. */
  private static final int FILES_PER_SMALL_FILE = 10;

  private static final int BLOCK_ROWS = 1_024;
  private static final int MIN_BLOCK_ROWS = 256;
  private static final int MAX_VALUE_BYTES = 128;

  /** A test of a sample, which receives the blocks in the order of the table. */
  interface Check {
    /** Receives each sampled file. */
    default void addFile(ColumnProjection columns) {}

    /** Receives each block of each column. */
    default void addBlock(String column, LeafColumn leaf, List<Value> block) {}

    /** Judges some blocks of a column, including the table's first. False ends the sample. */
    boolean accepts(String column, List<List<Value>> blocks);
  }

  /** A cell in the order of its column. A list is represented by its first element. */
  record Value(double number, ByteBuffer bytes) {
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

  /** The first rows of the blocks in one row group. */
  private record GroupBlocks(ProjectedFooter.RowGroup group, List<Long> firsts) {
    /** Uses one reader, since several blocks may lie in one page. */
    List<List<Value>> read(ProjectedFooter footer, LeafColumn leaf) throws IOException {
      ChunkReader reader =
          new ChunkReader(footer, leaf, group.chunks().get(leaf.index()), firsts.get(0));
      List<List<Value>> blocks = new ArrayList<>();
      for (long first : firsts) {
        List<Value> values = new ArrayList<>();
        for (long row = first; row < first + Math.min(BLOCK_ROWS, group.count()); row++) {
          values.add(Value.of(leaf, reader.read(row)));
        }
        blocks.add(values);
      }
      reader.release();
      return blocks;
    }
  }

  /** The blocks of one column that are in memory, and the number of all its blocks so far. */
  private static final class Column {
    final List<List<Value>> held = new ArrayList<>();
    int blocks;
  }

  private final DataFolder folder;
  private final List<String> files;
  private final List<String> chosen;
  private final int blockCount;
  private final Map<String, Column> columns = new LinkedHashMap<>();
  private int blocksRead;

  /**
   * A sample of the columns {@code chosen}, which has a block for each of {@code parts} if it can.
   */
  RowSample(DataFolder folder, List<String> files, List<String> chosen, int parts) {
    this.folder = folder;
    this.files = files;
    this.chosen = chosen;
    int affordable = Math.min(MAX_BLOCKS, MAX_PAGES / chosen.size());
    this.blockCount = Math.max(MIN_BLOCKS, Math.min(parts, affordable));
  }

  int blockCount() {
    return blockCount;
  }

  /** Returns whether each column that was read is stored in all sampled files. */
  boolean hasAllColumns() {
    return columns.values().stream().allMatch(column -> column.blocks == blocksRead);
  }

  /** Reads the sample. Returns whether it is complete, and {@code check} has accepted all of it. */
  boolean passes(Check check) throws IOException {
    int fileCount = Math.min(files.size(), blockCount);
    int smallFilesLeft = fileCount < 3 ? 0 : Math.max(1, fileCount / FILES_PER_SMALL_FILE);
    for (int i = 0; i < fileCount; i++) {
      String name = files.get((int) ((files.size() - 1L) * i / Math.max(1, fileCount - 1)));
      ProjectedFooter footer = ProjectedFooter.read(new FolderFile(folder, name), chosen);
      check.addFile(footer.columns());
      List<GroupBlocks> groups =
          blocksOf(footer, i * blockCount / fileCount, (i + 1) * blockCount / fileCount);
      if (groups.isEmpty() && smallFilesLeft-- == 0) {
        return false;
      }
      for (GroupBlocks group : groups) {
        if (!add(footer, group, check)) {
          return false;
        }
      }
    }
    return columns.entrySet().stream()
        .allMatch(each -> check.accepts(each.getKey(), each.getValue().held));
  }

  /**
   * Places the blocks with the numbers {@code from} to {@code to}, exclusive, evenly in one file.
   * Leaves out those that would overlap, since repeated rows would look like a pattern.
   */
  private List<GroupBlocks> blocksOf(ProjectedFooter footer, int from, int to) {
    List<ProjectedFooter.RowGroup> large =
        footer.groups().stream().filter(group -> group.count() >= MIN_BLOCK_ROWS).toList();
    long total = large.stream().mapToLong(ProjectedFooter.RowGroup::count).sum();
    int count = (int) Math.min(to - from, Math.max(large.size(), total / BLOCK_ROWS));
    long span = Math.max(0, total - BLOCK_ROWS);
    List<GroupBlocks> groups = new ArrayList<>();
    int next = 0;
    long groupStart = 0;
    for (ProjectedFooter.RowGroup group : large) {
      long lastFirst = Math.max(0, group.count() - BLOCK_ROWS);
      List<Long> firsts = new ArrayList<>();
      for (; next < count; next++) {
        // Single blocks lie at different places, in case all files have the same pattern.
        long row = count == 1 ? span * from / (blockCount - 1) : span * next / (count - 1);
        if (row >= groupStart + group.count()) {
          break;
        }
        long first = Math.min(row - groupStart, lastFirst);
        if (firsts.isEmpty() || first >= firsts.get(firsts.size() - 1) + BLOCK_ROWS) {
          firsts.add(first);
        }
      }
      if (!firsts.isEmpty()) {
        groups.add(new GroupBlocks(group, firsts));
      }
      groupStart += group.count();
    }
    return groups;
  }

  /** Returns false if {@code check} has ended the sample. */
  private boolean add(ProjectedFooter footer, GroupBlocks blocks, Check check) throws IOException {
    FolderFile file = footer.file();
    List<Registration> retained = new ArrayList<>();
    blocksRead += blocks.firsts.size();
    try {
      // A remote folder then fetches few large ranges, and keeps them for the first epoch.
      for (Map.Entry<Long, Long> range : blocks.group.ranges().entrySet()) {
        retained.add(file.folder().retain(file.name(), range.getKey(), range.getValue()));
      }
      for (LeafColumn leaf : footer.columns().leaves()) {
        String name = blocks.group.chunks().get(leaf.index()).getPath().toDotString();
        for (List<Value> block : blocks.read(footer, leaf)) {
          check.addBlock(name, leaf, block);
          if (!hold(name, block, check)) {
            return false;
          }
        }
      }
      return true;
    } finally {
      retained.forEach(Registration::close);
    }
  }

  /** Judges a column when its share of the memory is full, and at each of its first blocks. */
  private boolean hold(String name, List<Value> block, Check check) {
    Column column = columns.computeIfAbsent(name, first -> new Column());
    column.held.add(block);
    column.blocks++;
    boolean isFull =
        column.held.size() >= Math.max(MIN_HELD_BLOCKS, MAX_HELD_BLOCKS / chosen.size());
    boolean isDue = isFull || column.blocks < MIN_HELD_BLOCKS;
    boolean isAccepted = !isDue || check.accepts(name, column.held);
    if (isFull) {
      // The first block stays, so that a slow drift shows too.
      column.held.subList(1, column.held.size()).clear();
    }
    return isAccepted;
  }
}
