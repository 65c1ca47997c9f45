package io.quorate.replication.data;

import java.util.ArrayList;
import java.util.Collections;
import java.util.List;

/**
 * Consecutive examples of a shuffled window: the whole window, or as many as fit into memory.
 *
 * @param from the index of the first example in the window
 * @param bytes the total length of the examples in the files
 */
record ShuffleWindowPiece<E>(int from, List<E> examples, long bytes) {
  boolean has(int place) {
    return place >= from && place < end();
  }

  int end() {
    return from + examples.size();
  }

  /** Collects examples that arrive in any order, and drops those that do not fit. */
  static final class Collector<E> {
    private final int place;
    private final long maxBytes;
    private final List<E> examples;

    /** The length of each example by index; 0 where there is none. */
    private final long[] lengths;

    private long bytes;
    private int count;
    private int from;
    private int end;

    /** Collects a window of {@code size} examples, of which the one at {@code place} is needed. */
    Collector(int size, int place, long maxBytes) {
      this.place = place;
      this.maxBytes = maxBytes;
      this.examples = new ArrayList<>(Collections.nCopies(size, null));
      this.lengths = new long[size];
      this.end = size;
    }

    void add(int at, E example, long length) {
      if (at < from || at >= end) {
        return;
      }
      examples.set(at, example);
      lengths[at] = Math.max(1, length);
      bytes += lengths[at];
      count++;
      while (bytes > maxBytes && count > 1) {
        leaveOneOut();
      }
    }

    /** Drops the first example before the needed one, or else the last one. */
    private void leaveOneOut() {
      while (from < place && lengths[from] == 0) {
        from++;
      }
      int left = from;
      if (from < place) {
        from++;
      } else {
        do {
          end--;
        } while (lengths[end] == 0);
        left = end;
      }
      examples.set(left, null);
      bytes -= lengths[left];
      lengths[left] = 0;
      count--;
    }

    /** The examples that were kept. Call this after every example of the window has been added. */
    ShuffleWindowPiece<E> piece() {
      return new ShuffleWindowPiece<>(from, new ArrayList<>(examples.subList(from, end)), bytes);
    }
  }
}
