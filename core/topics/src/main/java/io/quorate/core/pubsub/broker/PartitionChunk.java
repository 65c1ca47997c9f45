package io.quorate.core.pubsub.broker;

import io.quorate.core.codec.ByteReader;
import io.quorate.core.codec.ByteWriter;
import io.quorate.core.pubsub.broker.protocol.BrokerHistory;
import java.util.ArrayList;
import java.util.BitSet;
import java.util.List;

/**
 * Consecutive entries of a partition, sorted by sequence: in the heap, or in a block of the {@link
 * BrokerHistory}. Entries in a block have no gaps between their sequences.
 */
final class PartitionChunk {
  static final int MAX_ENTRIES = 256;

  /** The size from which on a chunk accepts no more entries. */
  static final int MAX_BYTES = 64 << 10;

  /** The heap of a chunk and of its place in a log, without its entries. */
  private static final int EMPTY_BYTES = 160;

  /** Removed entries keep their place until they take a third of the chunk, and this many bytes. */
  private static final int MAX_GONE_BYTES = 512;

  private static final int EXCERPT_BYTES = 40;

  /** The bytes of {@link #entries} that the log writes to files, in their order. */
  List<BrokerHistory.Excerpt> excerpts = List.of();

  /** Null while the entries are in {@link #block}. */
  EntryBlock entries;

  /** Null while the entries are in the heap. */
  BrokerHistory.Block block;

  /**
   * The range of valid entries begins here and ends at {@link #to}, in the heap and in the block.
   */
  int from;

  int to;

  /**
   * The indexes of removed entries, strictly between the first and the last valid one. Null if
   * there are none, as in all logs that are not compacted.
   */
  private BitSet gone;

  /** The bytes of all entries that {@link #remove} has left in {@link #entries}. */
  private int goneBytes;

  /** True while {@link MessageMemory} lists it as movable. */
  boolean movable;

  /**
   * The heap used by the entries, or the heap that they used before they were moved out. Entries
   * before {@link #from} still count.
   */
  long heapBytes;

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

  /** Creates an empty chunk in the heap. */
  PartitionChunk() {
    this(new EntryBlock(0, 0));
  }

  /** Creates a chunk with all of {@code entries}. */
  PartitionChunk(EntryBlock entries) {
    replace(entries);
  }

  /** Creates the next chunk of a log. If this one is full, the next is likely to be as large. */
  PartitionChunk successor() {
    if (!isInHeap() || !isFull() || entries.length() > 2 * MAX_BYTES) {
      return new PartitionChunk();
    }
    // The spare room saves a copy if the next messages are slightly longer.
    return new PartitionChunk(new EntryBlock(to, entries.length() + entries.length() / 32));
  }

  private void replace(EntryBlock replacement) {
    entries = replacement;
    gone = null;
    goneBytes = 0;
    from = 0;
    to = replacement.count();
    heapBytes = EMPTY_BYTES + replacement.heapBytes();
    messageBytes = 0;
    for (int i = 0; i < to; i++) {
      messageBytes += replacement.sizeBytes(i);
    }
  }

  boolean isInHeap() {
    return block == null;
  }

  boolean isEmpty() {
    return from == to;
  }

  /** Returns whether a chunk in the heap accepts no more entries. */
  boolean isFull() {
    return to == MAX_ENTRIES || entries.length() >= MAX_BYTES;
  }

  int count() {
    return to - from - (gone == null ? 0 : gone.cardinality());
  }

  /** The number of entries from {@code index} on. */
  int countFrom(int index) {
    return to - index - (gone == null ? 0 : gone.get(index, to).cardinality());
  }

  /** The bytes of the entries of a compacted log. */
  int length() {
    return entries.length() - goneBytes;
  }

  /** The first index from {@code index} on whose entry was not removed; at most {@link #to}. */
  int next(int index) {
    return gone == null ? index : gone.nextClearBit(index);
  }

  /** The end of the consecutive entries that begin at {@code index}. */
  int endOfRun(int index) {
    int removed = gone == null ? -1 : gone.nextSetBit(index);
    return removed < 0 ? to : removed;
  }

  /** A copy of the indexes of the removed entries between {@link #from} and {@link #to}. */
  BitSet gone() {
    return gone == null ? new BitSet(0) : (BitSet) gone.clone();
  }

  long firstSequence() {
    return isInHeap() ? entries.sequence(from) : firstOfBlock + from;
  }

  long lastSequence() {
    return isInHeap() ? entries.sequence(to - 1) : firstOfBlock + to - 1;
  }

  /** The time at which the first entry was stored. */
  long firstMillis() {
    return isInHeap() ? entries.timestampMillis(from) : firstMillis;
  }

  /** The time at which the last entry was stored. */
  long lastMillis() {
    return isInHeap() ? entries.timestampMillis(to - 1) : lastMillis;
  }

  /** Returns whether {@code sequence} is between the first and the last entry, inclusive. */
  boolean spans(long sequence) {
    return from < to && firstSequence() <= sequence && sequence <= lastSequence();
  }

  /** Returns whether there is an entry with {@code sequence}. */
  boolean has(long sequence) {
    return spans(sequence) && (!isInHeap() || entries.sequence(indexOf(sequence)) == sequence);
  }

  /** The index of the first entry with a sequence of at least {@code sequence}. */
  int indexOf(long sequence) {
    // Without compacted entries, the index follows from the sequence.
    long guess = from + sequence - firstSequence();
    if (!isInHeap()) {
      return (int) Math.max(from, Math.min(to, guess));
    }
    if (guess >= from && guess < to && entries.sequence((int) guess) == sequence) {
      return next((int) guess);
    }
    int low = from;
    int high = to;
    while (low < high) {
      int middle = (low + high) >>> 1;
      if (entries.sequence(middle) < sequence) {
        low = middle + 1;
      } else {
        high = middle;
      }
    }
    return next(low);
  }

  /** Appends {@code entry}; returns the growth of {@link #heapBytes}. */
  long append(PartitionEntry entry) {
    long beforeBytes = heapBytes;
    entries.append(entry);
    to++;
    heapBytes = EMPTY_BYTES + entries.heapBytes() + (long) EXCERPT_BYTES * excerpts.size();
    messageBytes += entry.sizeBytes();
    return heapBytes - beforeBytes;
  }

  /** Adds an excerpt of the last entry; returns the growth of {@link #heapBytes}. */
  long add(BrokerHistory.Excerpt excerpt) {
    excerpts = excerpts.isEmpty() ? new ArrayList<>() : excerpts;
    excerpts.add(excerpt);
    heapBytes += EXCERPT_BYTES;
    return EXCERPT_BYTES;
  }

  /**
   * Removes the entry at {@code index} from the heap. Its bytes stay, since snapshots and
   * deliveries may share them, until one copy of the other entries frees many bytes at once.
   */
  void remove(int index) {
    messageBytes -= entries.sizeBytes(index);
    goneBytes += entries.length(index, index + 1);
    gone = gone == null ? new BitSet(to) : gone;
    gone.set(index);
    from = gone.nextClearBit(from);
    to = Math.max(from, gone.previousClearBit(to - 1) + 1);
    gone.clear(0, from);
    gone.clear(to, MAX_ENTRIES);
    if (!isEmpty() && goneBytes > Math.max(MAX_GONE_BYTES, entries.length() / 3)) {
      replace(copyTo(new EntryBlock(count(), length())));
    }
  }

  /** Appends the entries, which are in the heap, to {@code target}, and returns it. */
  EntryBlock copyTo(EntryBlock target) {
    for (int index = from; index < to; index = next(endOfRun(index))) {
      target.append(entries, index, endOfRun(index));
    }
    return target;
  }

  /** Removes the first entry; {@code nextMillis} is the time of the next entry. */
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
    excerpts = List.of();
    block = written;
  }
}
