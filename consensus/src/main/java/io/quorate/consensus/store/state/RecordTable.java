package io.quorate.consensus.store.state;

import io.quorate.consensus.raft.Frozen;
import io.quorate.consensus.replica.InternalStateMachine;
import io.quorate.core.codec.ByteReader;
import io.quorate.core.lsm.ByteTree;
import java.io.DataInputStream;
import java.io.IOException;
import java.util.Collection;
import java.util.List;
import java.util.OptionalLong;
import java.util.concurrent.CompletableFuture;

/**
 * The records of a store, ordered by the unsigned bytes of their keys, and their order of expiry.
 * Used by one thread at a time.
 */
public interface RecordTable {
  /** Returns the record of {@code key}, or null. */
  StoreRecord get(byte[] key);

  /** As {@link #get}, but other threads read the files. The result is the record of this moment. */
  default CompletableFuture<StoreRecord> getAsync(byte[] key) {
    return CompletableFuture.completedFuture(get(key));
  }

  /** Prepares for the use of {@code keys}, see {@link ByteTree#prefetch}. */
  void prefetch(List<ByteReader> keys);

  void put(byte[] key, StoreRecord record);

  /** Puts a record with the remaining bytes of {@code value}, which stay unread. */
  default void put(byte[] key, ByteReader value, long version, long expiryMillis) {
    put(key, StoreRecord.of(value, version, expiryMillis));
  }

  /** Removes {@code key}, if it is present. */
  void remove(byte[] key);

  /**
   * Visits the keys of {@code [from, to)} in ascending order until {@code visitor} returns false.
   *
   * @param to null for no end
   */
  void visit(byte[] from, byte[] to, ByteTree.Visitor<? super StoreRecord> visitor);

  /** Returns the first key that has expired at {@code timeMillis}, or null. */
  byte[] firstExpired(long timeMillis);

  /** The log time at which a record may expire next. */
  OptionalLong nextExpiryMillis();

  /** An estimate of the heap that the records take. */
  long heapBytes();

  /** Returns the present records, for another thread. */
  View freeze();

  /** Captures the present records for a snapshot of the store. */
  Frozen snapshot(SnapshotHeader header);

  /** The number of keys in {@code [from, to)}, up to {@code limit}; {@code to} may be null. */
  default int count(byte[] from, byte[] to, int limit) {
    int[] count = new int[1];
    visit(from, to, (key, record) -> ++count[0] < limit);
    return count[0];
  }

  /** Replaces the bookmarks, which are keys that {@link #visitBookmarks} finds after a restore. */
  default void bookmark(Collection<byte[]> keys) {}

  /** Visits the records that have a bookmark. Records in the heap have no bookmarks. */
  default void visitBookmarks(ByteTree.Visitor<? super StoreRecord> visitor) {}

  /** Replaces all records by those of a snapshot, without its index. Blocks. */
  void restore(int format, DataInputStream in) throws IOException;

  /** As {@link InternalStateMachine#reclaim}. */
  default CompletableFuture<Boolean> reclaim() {
    return CompletableFuture.completedFuture(false);
  }

  /** Releases the files, if any. */
  default void close() {}

  /** The records at one moment. Close it after use. */
  interface View extends AutoCloseable {
    /** As {@link RecordTable#visit}. */
    void visit(byte[] from, byte[] to, ByteTree.Visitor<? super StoreRecord> visitor);

    @Override
    void close();
  }
}
