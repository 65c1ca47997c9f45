package io.quorate.core.pubsub.broker;

import io.quorate.core.codec.ByteReader;
import io.quorate.core.codec.ByteWriter;

/**
 * The size and the time of each entry in a block, so that retention can drop entries without
 * reading the block. Takes one to three bytes for each entry. Kept in the heap only.
 */
final class BlockOutline {
  /** The heap of this object, its reader and the header of its array. */
  private static final int EMPTY_BYTES = 64;

  private static final int HAS_TIME = 1;
  private static final int SHRINKS = 2;

  /**
   * For each entry: {@code varint change | [varint millis until the next entry]}. The change has
   * the difference from the previous size, its sign, and a bit that is set if the time follows.
   */
  private final ByteReader rest;

  /** The size of the entry that was removed last. */
  private long sizeBytes;

  /** Outlines the entries of {@code chunk}, which are in the heap and sorted by time. */
  BlockOutline(PartitionChunk chunk) {
    EntryBlock entries = chunk.entries;
    ByteWriter out = new ByteWriter(4 * chunk.count());
    for (int i = chunk.from; i < chunk.to; i++) {
      int next = Math.min(i + 1, chunk.to - 1);
      long millis = entries.timestampMillis(next) - entries.timestampMillis(i);
      long growth = entries.sizeBytes(i) - (i == chunk.from ? 0L : entries.sizeBytes(i - 1));
      out.varint(Math.abs(growth) << 2 | (growth < 0 ? SHRINKS : 0) | (millis == 0 ? 0 : HAS_TIME));
      if (millis != 0) {
        out.varint(millis);
      }
    }
    this.rest = new ByteReader(out.toByteArray());
  }

  long heapBytes() {
    return EMPTY_BYTES + rest.array().length;
  }

  /** Removes the first entry from this outline and from its {@code chunk}. */
  void removeFirst(PartitionChunk chunk) {
    long change = rest.varint();
    sizeBytes += (change & SHRINKS) == 0 ? change >> 2 : -(change >> 2);
    long millis = (change & HAS_TIME) == 0 ? 0 : rest.varint();
    chunk.removeFirst(sizeBytes, chunk.firstMillis() + millis);
  }
}
