package io.quorate.replication.data;

import java.util.ArrayList;
import java.util.List;

/**
 * A sparse index of the positions in one file at which reading can start. The number of positions
 * is bounded regardless of the file's length, since the positions of all files are in memory.
 */
final class SparseSeekIndex {
  private static final int MARKS_OF_A_FILE = 64;
  private static final int MARKS_OF_A_TABLE = 4_096;
  private static final int MANY_FILES = 1_024;
  private static final long MIN_DISTANCE_BYTES = 1_024;

  private final List<ExampleIndex.Mark> marks = new ArrayList<>();
  private final int most;
  private long distance;

  /** Creates the marks of one of {@code files}. With fewer files, more seeks fall into each. */
  SparseSeekIndex(int files) {
    this.most = Math.max(MARKS_OF_A_FILE, MARKS_OF_A_TABLE / files);
    this.distance = MIN_DISTANCE_BYTES * Math.min(files, MANY_FILES);
  }

  /** Adds the position of the example with index {@code number}; in ascending order. */
  void add(long number, FilePosition position) {
    if (!marks.isEmpty()
        && position.offset() - marks.get(marks.size() - 1).position().offset() < distance) {
      return;
    }
    marks.add(new ExampleIndex.Mark(number, position));
    if (marks.size() > most) {
      distance *= 2;
      for (int i = marks.size() / 2; i > 0; i--) {
        marks.remove(2 * i - 1);
      }
    }
  }

  List<ExampleIndex.Mark> all() {
    return marks;
  }
}
