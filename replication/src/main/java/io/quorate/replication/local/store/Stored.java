package io.quorate.replication.local.store;

import io.quorate.replication.Tag;

/**
 * The information about a key that the index has without reading the disk.
 *
 * @hidden
 */
public interface Stored {
  Key key();

  Tag tag();

  boolean isTombstone();

  /** When it becomes absent, in wall milliseconds since 1970; 0 if never. */
  long expiryMillis();

  /** The approximate size of key and cell; 0 if unknown. */
  default int bytes() {
    return 0;
  }

  /** Returns whether a reader at wall time {@code nowMillis} finds no value in it. */
  default boolean isAbsentAt(long nowMillis) {
    return isTombstone() || expiryMillis() != 0 && expiryMillis() <= nowMillis;
  }
}
