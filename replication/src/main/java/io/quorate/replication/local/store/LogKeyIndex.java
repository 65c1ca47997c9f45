package io.quorate.replication.local.store;

import java.util.List;
import java.util.concurrent.CompletableFuture;
import java.util.function.Consumer;

/**
 * The newest entry of each key. Entries are in the order of the hashes of their keys, so that those
 * of one leaf of a Merkle tree are neighbours. Belongs to one thread at a time.
 */
interface LogKeyIndex {
  /** The entry of {@code key}, or null. */
  Entry get(Key key);

  /** As {@link LocalStore#prefetch}. */
  default void prefetch(List<Key> keys) {}

  /** A number for {@link #isNewest}, which changes now and then. */
  long version();

  /**
   * Returns whether {@code entry} is known to be the newest of its key. Does not read the disk, and
   * so may return false for the newest entry, but never returns true for an older entry.
   *
   * @param version the result of {@link #version} when the index returned the entry
   */
  boolean isNewest(Entry entry, long version);

  /**
   * Adds an entry, in the place of the former one of its key.
   *
   * @param before the former entry, or null
   */
  void put(Entry before, Entry entry);

  /** Removes the present entry {@code before}. */
  void remove(Entry before);

  LogIndexStatistics totals();

  /** Visits all entries. The index must not change meanwhile. Reads the disk if it is there. */
  void forEach(Consumer<? super Entry> visitor);

  /** As {@link LocalStore#list}. */
  CompletableFuture<List<Stored>> list(int from, int to);
}
