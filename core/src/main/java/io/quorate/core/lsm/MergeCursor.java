package io.quorate.core.lsm;

import java.util.Arrays;
import java.util.List;
import java.util.PriorityQueue;

/**
 * Reads several cursors as one. If a key is in more than one of them, the newest value counts. An
 * entry takes logarithmic time in the number of cursors.
 */
final class MergeCursor<V> implements SortedEntryCursor<V> {
  /** Ordered by the present key, and then the newest first. */
  private record Source<V>(SortedEntryCursor<V> entries, int age) implements Comparable<Source<V>> {
    @Override
    public int compareTo(Source<V> other) {
      int order = Arrays.compareUnsigned(entries.key(), other.entries.key());
      return order != 0 ? order : Integer.compare(age, other.age);
    }
  }

  /** The sources besides {@link #current} that have an entry left. */
  private final PriorityQueue<Source<V>> waiting = new PriorityQueue<>();

  private Source<V> current;

  /**
   * Creates a cursor.
   *
   * @param newestFirst cursors before their first entry
   */
  MergeCursor(List<? extends SortedEntryCursor<V>> newestFirst) {
    for (int age = 0; age < newestFirst.size(); age++) {
      advance(new Source<>(newestFirst.get(age), age));
    }
  }

  @Override
  public boolean next() {
    if (current != null) {
      while (!waiting.isEmpty() && Arrays.equals(waiting.peek().entries.key(), key())) {
        advance(waiting.poll());
      }
      advance(current);
    }
    current = waiting.poll();
    return current != null;
  }

  private void advance(Source<V> source) {
    if (source.entries.next()) {
      waiting.add(source);
    }
  }

  @Override
  public byte[] key() {
    return current.entries.key();
  }

  @Override
  public V value() {
    return current.entries.value();
  }
}
