package io.quorate.core.pubsub.broker;

import io.quorate.core.codec.ByteReader;
import io.quorate.core.codec.ByteWriter;

/**
 * The size and the time of each entry in a block, so that retention can drop entries without
 * reading the block. Takes about three bytes for each entry. Kept in the heap only.
 */
final class BlockOutline {
  /** The heap of this object, its reader and the header of its array. */
  private static final int EMPTY_BYTES = 64;

  /** For each entry: {@code varint size | varint millis until the next entry}. */
  private final ByteReader rest;

  /** Outlines the entries of {@code chunk}, which are in the heap and sorted by time. */
  BlockOutline(PartitionChunk chunk) {
    ByteWriter out = new ByteWriter(4 * chunk.count());
    for (int i = chunk.from; i < chunk.to; i++) {
      PartitionEntry entry = chunk.entries[i];
      PartitionEntry next = chunk.entries[Math.min(i + 1, chunk.to - 1)];
      out.varint(entry.message().sizeBytes());
      out.varint(next.timestampMillis() - entry.timestampMillis());
    }
    this.rest = new ByteReader(out.toByteArray());
  }

  long heapBytes() {
    return EMPTY_BYTES + rest.array().length;
  }

  /** Removes the first entry from this outline and from its {@code chunk}. */
  void removeFirst(PartitionChunk chunk) {
    long sizeBytes = rest.varint();
    chunk.removeFirst(sizeBytes, chunk.firstMillis() + rest.varint());
  }
}
