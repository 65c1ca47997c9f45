package io.quorate.core.pubsub.bus;

import java.util.Map;
import java.util.TreeMap;

/** A set of sequences, kept as ranges. Not thread-safe. */
final class SequenceSet {
  /** The start of each range by its end, which stays the same while the range is settled. */
  private final TreeMap<Long, Long> starts = new TreeMap<>();

  private long size;

  long size() {
    return size;
  }

  boolean isEmpty() {
    return size == 0;
  }

  /** The lowest sequence of a set that is not empty. */
  long first() {
    return starts.firstEntry().getValue();
  }

  /** Adds the sequences {@code [from, to)}, which are at least one. */
  void add(long from, long to) {
    remove(from, to);
    Long joined = starts.remove(from);
    starts.put(to, joined == null ? from : joined);
    size += to - from;
  }

  /** Removes the sequences {@code [from, to)}. */
  void remove(long from, long to) {
    if (from >= to) {
      return;
    }
    for (Map.Entry<Long, Long> range = starts.higherEntry(from);
        range != null && range.getValue() < to;
        range = starts.higherEntry(from)) {
      long start = range.getValue();
      long end = range.getKey();
      size -= Math.min(end, to) - Math.max(start, from);
      if (end > to) {
        starts.put(end, to);
      } else {
        starts.remove(end);
      }
      if (start < from) {
        starts.put(from, start);
      }
    }
  }
}
