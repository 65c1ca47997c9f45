package io.quorate.core.pubsub.broker;

import io.quorate.core.codec.ByteReader;
import io.quorate.core.codec.ByteWriter;
import io.quorate.core.pubsub.broker.protocol.BrokerHistory;
import java.util.Arrays;

/**
 * Consecutive entries of a partition, sorted by sequence: in the heap, or in a block of the {@link
 * BrokerHistory}. Entries in a block have no gaps between their sequences.
 */
final class PartitionChunk {
  static final int MAX_ENTRIES = 256;

  /** The size from which on a movable chunk accepts no more entries. */
  static final int MAX_BYTES = 64 << 10;

  /** The memory of an entry with its message, without the characters and bytes of the message. */
  private static final int ENTRY_BYTES = 120;

  private static final int KEY_BYTES = 48;
  private static final int HEADER_BYTES = 160;
  private static final int EMPTY_BYTES = 200;
  private static final int FIRST_ENTRIES = 8;

  /** Null while the entries are in {@link #block}. */
  PartitionEntry[] entries = new PartitionEntry[FIRST_ENTRIES];

  /** Null while the entries are in the heap. */
  BrokerHistory.Block block;

  /**
   * The range of valid entries begins here and ends at {@link #to}, in the heap and in the block.
   */
  int from;

  int to;

  /** True if a capture shares the array. */
  boolean shared;

  /** True while {@link MessageMemory} lists it as movable. */
  boolean movable;

  /** The heap used by the entries, or the heap that they used before they were moved out. */
  long heapBytes = EMPTY_BYTES;

  /** The size of the messages. */
  long messageBytes;

  /** For entries in a block: the sequence at index 0. */
  private long firstOfBlock;

  /** For entries in a block. */
  private long firstMillis;

  private long lastMillis;

  /** For entries in a block; null if dropping one must read the block. */
  BlockOutline outline;

  /** True for entries of a partition, which are sorted by time and dropped from the front. */
  boolean ofPartition;

  /** {@link MessageMemory#storedBytes} when this chunk was begun; far earlier if restored. */
  long begunAtBytes = Long.MIN_VALUE / 2;

  /** The age of the partition's oldest chunk at that moment, in the same unit. */
  long lifetimeBytes;

  static long heapBytes(PartitionEntry entry) {
    int headers = entry.message().headers().size();
    return ENTRY_BYTES
        + entry.message().sizeBytes()
        + (entry.key().isEmpty() ? 0 : KEY_BYTES)
        + (headers == 0 ? 0 : HEADER_BYTES * (headers + 1L));
  }

  boolean isInHeap() {
    return block == null;
  }

  boolean isEmpty() {
    return from == to;
  }

  /** Returns whether a movable chunk accepts no more entries. */
  boolean isFull() {
    return to == MAX_ENTRIES || heapBytes >= MAX_BYTES;
  }

  int count() {
    return to - from;
  }

  long firstSequence() {
    return isInHeap() ? entries[from].sequence() : firstOfBlock + from;
  }

  long lastSequence() {
    return isInHeap() ? entries[to - 1].sequence() : firstOfBlock + to - 1;
  }

  /** The time at which the first entry was stored. */
  long firstMillis() {
    return isInHeap() ? entries[from].timestampMillis() : firstMillis;
  }

  /** The time at which the last entry was stored. */
  long lastMillis() {
    return isInHeap() ? entries[to - 1].timestampMillis() : lastMillis;
  }

  /** Returns whether {@code sequence} is between the first and the last entry, inclusive. */
  boolean spans(long sequence) {
    return from < to && firstSequence() <= sequence && sequence <= lastSequence();
  }

  /** Returns whether there is an entry with {@code sequence}. */
  boolean has(long sequence) {
    return spans(sequence) && (!isInHeap() || entries[indexOf(sequence)].sequence() == sequence);
  }

  /** The index of the first entry with a sequence of at least {@code sequence}. */
  int indexOf(long sequence) {
    // Without compacted entries, the index follows from the sequence.
    long guess = from + sequence - firstSequence();
    if (!isInHeap()) {
      return (int) Math.max(from, Math.min(to, guess));
    }
    if (guess >= from && guess < to && entries[(int) guess].sequence() == sequence) {
      return (int) guess;
    }
    int low = from;
    int high = to;
    while (low < high) {
      int middle = (low + high) >>> 1;
      if (entries[middle].sequence() < sequence) {
        low = middle + 1;
      } else {
        high = middle;
      }
    }
    return low;
  }

  void append(PartitionEntry entry) {
    if (to == entries.length) {
      entries = Arrays.copyOf(entries, Math.min(MAX_ENTRIES, 4 * to));
      shared = false;
    }
    entries[to++] = entry;
    heapBytes += heapBytes(entry);
    messageBytes += entry.message().sizeBytes();
  }

  /** Removes the entry at {@code index} from the heap. */
  void remove(int index) {
    if (shared) {
      entries = entries.clone();
      shared = false;
    }
    heapBytes -= heapBytes(entries[index]);
    messageBytes -= entries[index].message().sizeBytes();
    if (index == from) {
      entries[from++] = null;
      return;
    }
    System.arraycopy(entries, index + 1, entries, index, to - index - 1);
    entries[--to] = null;
  }

  /** Removes the first entry of a block; {@code nextMillis} is the time of the next entry. */
  void removeFirst(long sizeBytes, long nextMillis) {
    messageBytes -= sizeBytes;
    from++;
    firstMillis = nextMillis;
  }

  /**
   * Describes the entries of a block, without the reference to it: {@code varint from | varint to |
   * varint first sequence | varint firstMillis | varint lastMillis | varint heapBytes | varint
   * messageBytes}.
   */
  byte[] describe() {
    return new ByteWriter()
        .varint(from)
        .varint(to)
        .varint(firstOfBlock)
        .varint(firstMillis)
        .varint(lastMillis)
        .varint(heapBytes)
        .varint(messageBytes)
        .toByteArray();
  }

  /** Reads a description, and opens the block whose reference follows. */
  static PartitionChunk read(ByteReader in, BrokerHistory history) {
    PartitionChunk chunk = new PartitionChunk();
    chunk.entries = null;
    chunk.from = in.varint(MAX_ENTRIES, "index");
    chunk.to = in.varint(MAX_ENTRIES, "index");
    chunk.firstOfBlock = in.varint();
    chunk.firstMillis = in.varint();
    chunk.lastMillis = in.varint();
    chunk.heapBytes = in.varint();
    chunk.messageBytes = in.varint();
    if (chunk.isEmpty() || chunk.from > chunk.to) {
      throw in.malformed("messages " + chunk.from + " to " + chunk.to);
    }
    chunk.block = history.open(in);
    in.expectEnd();
    return chunk;
  }

  /** Replaces the entries in the heap by the block {@code written}. */
  void leaveHeap(BrokerHistory.Block written) {
    firstOfBlock = firstSequence();
    firstMillis = firstMillis();
    lastMillis = lastMillis();
    to -= from;
    from = 0;
    entries = null;
    shared = false;
    block = written;
  }
}
