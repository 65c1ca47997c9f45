package io.quorate.core.pubsub.broker.protocol;

import io.quorate.core.codec.ByteReader;
import io.quorate.core.codec.ByteWriter;
import java.util.Arrays;
import java.util.List;
import java.util.Optional;

/**
 * Stores older messages of a {@link BrokerCore} outside the heap, in blocks. Methods may wait for a
 * disk, and must be called by the thread of the core unless stated otherwise. Unless snapshots
 * {@linkplain Pinned#refer refer} to blocks, the data need not survive the process.
 *
 * @hidden
 */
public interface BrokerHistory extends AutoCloseable {
  /** Stores the first {@code length} bytes; empty if there is no room. */
  Optional<Block> write(byte[] bytes, int length);

  /** As {@link #write(byte[], int)}, but need not copy the durable {@code excerpts}. */
  default Optional<Block> write(byte[] bytes, int length, List<Excerpt> excerpts) {
    return write(bytes, length);
  }

  /**
   * Looks for the bytes of a published message in the files of the log.
   *
   * @param array the array in which the command has arrived
   * @param at the offset of the same bytes in their block
   */
  default Optional<Excerpt> find(byte[] array, int from, int length, int at) {
    return Optional.empty();
  }

  /**
   * Bytes of a block that the log writes to a file.
   *
   * @hidden
   */
  interface Excerpt {
    /** Returns whether the log has written them. */
    boolean isDurable();
  }

  /**
   * Opens a block to which a restored snapshot refers.
   *
   * @param reference was written by {@link Pinned#refer}
   */
  default Block open(ByteReader reference) {
    throw reference.malformed("a reference to messages in files that this broker does not have");
  }

  /** Releases all blocks, once the pinned ones are closed. */
  @Override
  void close();

  /**
   * A stored block of bytes.
   *
   * @hidden
   */
  interface Block {
    /**
     * Reads the bytes.
     *
     * @throws io.quorate.core.storage.StorageException if the bytes cannot be read, or are damaged
     */
    byte[] read();

    /** Reads {@code length} bytes from {@code offset} on, which the caller checks for damage. */
    default byte[] read(int offset, int length) {
      return Arrays.copyOfRange(read(), offset, offset + length);
    }

    /** Pins the bytes for another thread, even if the block is released meanwhile. */
    Pinned pin();

    /** Releases the storage of this block. */
    void release();
  }

  /**
   * A reference that keeps the bytes until it is closed. Thread-safe.
   *
   * @hidden
   */
  interface Pinned extends AutoCloseable {
    /** As {@link Block#read}. */
    byte[] read();

    /**
     * Writes a reference to the block, so that a snapshot need not contain it.
     *
     * @return false if snapshots must contain it; then nothing was written
     */
    default boolean refer(ByteWriter out) {
      return false;
    }

    /** Idempotent. */
    @Override
    void close();
  }
}
