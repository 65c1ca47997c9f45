package io.quorate.core.pubsub.broker;

import io.quorate.core.codec.ByteReader;
import java.util.Arrays;
import java.util.zip.CRC32C;

/**
 * The offsets of the entries in the block of a chunk, so that one entry can be read without the
 * others. Scheduled messages become due in any order, and would otherwise each load a whole block.
 */
final class ChunkBlockIndex {
  private final PartitionChunk chunk;

  /** The offset of each entry, and the end of the last one. */
  private final int[] offsets;

  private final int[] checksums;
  private final long firstSequence;

  /** The sequence of each entry; null if there are no gaps. */
  private final long[] sequences;

  /** Reads the block of {@code chunk}. */
  ChunkBlockIndex(PartitionChunk chunk) {
    this.chunk = chunk;
    this.offsets = new int[chunk.to + 1];
    this.checksums = new int[chunk.to];
    long[] all = new long[chunk.to];
    byte[] block = chunk.block.read();
    ByteReader in = new ByteReader(block);
    for (int i = 0; i < chunk.to; i++) {
      all[i] = PartitionEntry.read(in).sequence();
      offsets[i + 1] = in.position();
      checksums[i] = checksum(block, offsets[i], offsets[i + 1] - offsets[i]);
    }
    this.firstSequence = all[0];
    this.sequences = all[chunk.to - 1] - all[0] == chunk.to - 1 ? null : all;
  }

  /** The heap used by this index. */
  long bytes() {
    return (sequences == null ? 8L : 16L) * checksums.length;
  }

  /** The index of the entry with {@code sequence}, which is in the block. */
  int indexOf(long sequence) {
    return sequences == null
        ? (int) (sequence - firstSequence)
        : Arrays.binarySearch(sequences, sequence);
  }

  PartitionEntry read(int index) {
    int length = offsets[index + 1] - offsets[index];
    byte[] bytes = chunk.block.read(offsets[index], length);
    if (checksum(bytes, 0, length) != checksums[index]) {
      // Reading the whole block reports the damage, with file and position.
      bytes = Arrays.copyOfRange(chunk.block.read(), offsets[index], offsets[index + 1]);
    }
    return PartitionEntry.read(new ByteReader(bytes));
  }

  private static int checksum(byte[] bytes, int offset, int length) {
    CRC32C crc = new CRC32C();
    crc.update(bytes, offset, length);
    return (int) crc.getValue();
  }
}
