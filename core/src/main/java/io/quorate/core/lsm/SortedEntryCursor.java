package io.quorate.core.lsm;

/**
 * Reads entries in ascending order of their keys, deleted ones included. Belongs to one thread.
 *
 * <p>Before the first call of {@link #next} there is no entry.
 */
interface SortedEntryCursor<V> {
  /** Moves to the next entry; returns false at the end. */
  boolean next();

  byte[] key();

  V value();
}
