package io.quorate.replication.local.store;

import java.util.ArrayDeque;
import java.util.Deque;
import java.util.HashMap;
import java.util.Map;
import java.util.Optional;
import java.util.function.LongSupplier;

/**
 * Which cells stay in memory: first in, first out, with a second chance for what was read since. A
 * cell that is not on disk yet is let go only when another has replaced it, and then at once: the
 * garbage collector would copy what is soon forgotten. How much stays may change: the caches of a
 * process share its heap. Belongs to one thread.
 */
final class ValueCache {
  private static final int FEW = 1_024;

  /** The heap for an entry that is in memory only because of its cell. */
  private static final int ENTRY_BYTES = 300;

  private final LongSupplier maxBytes;
  private final LongSupplier durable;
  private final Deque<Entry> queue = new ArrayDeque<>();

  /** The entries whose cells are in memory, if the index does not keep them; otherwise empty. */
  private final Optional<Map<Key, Entry>> byKey;

  private long bytes;

  /** The number of replaced entries in the queue. */
  private int replaced;

  /**
   * Creates an empty cache.
   *
   * @param hasIndex whether an index in memory keeps all entries; otherwise {@link #find} does
   */
  ValueCache(LongSupplier maxBytes, LongSupplier durable, boolean hasIndex) {
    this.maxBytes = maxBytes;
    this.durable = durable;
    this.byKey = hasIndex ? Optional.empty() : Optional.of(new HashMap<>());
  }

  /** The entry of {@code key} if its cell is in memory; null if unknown. */
  Entry find(Key key) {
    return byKey.isPresent() ? byKey.get().get(key) : null;
  }

  private long bytesOf(Entry entry) {
    return byKey.isPresent() ? entry.length + ENTRY_BYTES : entry.length;
  }

  /** Keeps {@code cell} in memory with its entry, and lets others go if there are too many. */
  void add(Entry entry, Cell cell) {
    entry.resident = cell;
    bytes += bytesOf(entry);
    byKey.ifPresent(its -> its.put(entry.key(), entry));
    queue.add(entry);
    int chances = queue.size();
    long most = maxBytes.getAsLong();
    while (bytes > most && chances-- > 0) {
      Entry oldest = queue.poll();
      if (oldest.resident == null) {
        replaced--;
      } else if (oldest.touched || oldest.sequence > durable.getAsLong()) {
        oldest.touched = false;
        queue.add(oldest);
      } else {
        letGo(oldest);
      }
    }
  }

  /** {@code entry} counts no more: nobody will ask for its cell. */
  void remove(Entry entry) {
    if (entry.resident == null) {
      return;
    }
    letGo(entry);
    replaced++;
    if (replaced > FEW && replaced > queue.size() / 2) {
      queue.removeIf(each -> each.resident == null);
      replaced = 0;
    }
  }

  /** Drops all cells that are on disk. */
  void dropDurable() {
    for (Entry entry : queue) {
      if (entry.resident != null && entry.sequence <= durable.getAsLong()) {
        letGo(entry);
      }
    }
    queue.removeIf(each -> each.resident == null);
    replaced = 0;
  }

  private void letGo(Entry entry) {
    bytes -= bytesOf(entry);
    byKey.ifPresent(its -> its.remove(entry.key(), entry));
    entry.resident = null;
  }
}
