package io.quorate.core.pubsub.broker;

import io.quorate.core.pubsub.broker.protocol.BrokerHistory;
import java.util.ArrayList;
import java.util.BitSet;
import java.util.HashMap;
import java.util.List;
import java.util.Map;
import java.util.TreeMap;
import java.util.TreeSet;
import java.util.function.Supplier;

/**
 * The messages of one partition, in chunks: reading, appending and dropping the oldest cost O(log
 * chunks). A capture costs O(chunks), because it shares the entries: an append writes after the
 * captured ones, and a compacted log frees removed entries by copying their chunk.
 */
final class PartitionLog {
  /** Chunks of a compacted log are small, since a copy of one frees its replaced values. */
  private static final int COMPACTED_CHUNK_BYTES = 4 << 10;

  /** The heap of an entry in {@link #newest}, without its key. */
  private static final int NEWEST_BYTES = 64;

  /** The entries {@code [from, to)} of one chunk. */
  record Span(EntryBlock entries, int from, int to) {}

  /**
   * Part of a captured log: entries {@code [from, to)} in the heap, or of a block.
   *
   * @param without indexes of entries that are gone
   * @param description of a block, to which a snapshot may refer; null for entries in the heap
   */
  record Slice(
      EntryBlock entries,
      BrokerHistory.Pinned block,
      int from,
      int to,
      BitSet without,
      byte[] description) {
    /**
     * {@code chunk} as it is now, but for {@code without}.
     *
     * @param description called if the chunk is in a block
     */
    static Slice of(PartitionChunk chunk, BitSet without, Supplier<byte[]> description) {
      if (!chunk.isInHeap()) {
        return new Slice(null, chunk.block.pin(), chunk.from, chunk.to, without, description.get());
      }
      return new Slice(chunk.entries.view(), null, chunk.from, chunk.to, without, null);
    }
  }

  private final boolean compacted;
  private final MessageMemory memory;
  private final TreeMap<Long, PartitionChunk> chunks = new TreeMap<>();

  /** Receive each entry that retention drops, for backups. Not part of the state. */
  final List<MessageHold.Held> holds = new ArrayList<>();

  /** The ends of {@link #chunks}, which every message needs; null if there are no chunks. */
  private PartitionChunk oldest;

  private PartitionChunk last;

  /** In a compacted log: the newest sequence of each key. */
  private final Map<String, Long> newest = new HashMap<>();

  /** In a compacted log: the sequences without a value. */
  private final TreeSet<Long> tombstones = new TreeSet<>();

  /** The position of the last read, since readers usually continue with the next message. */
  private PartitionChunk lastRead = new PartitionChunk();

  /** Entries below this sequence may have been dropped, which a subscriber sees as a gap. */
  private long start;

  private long end;
  private int count;
  private long bytes;

  PartitionLog(boolean compacted, MessageMemory memory) {
    this.compacted = compacted;
    this.memory = memory;
  }

  boolean isCompacted() {
    return compacted;
  }

  long start() {
    return start;
  }

  /** The sequence that the next entry will have. */
  long end() {
    return end;
  }

  int count() {
    return count;
  }

  long bytes() {
    return bytes;
  }

  /** Sets the range of sequences, which must include those of all entries. */
  void reset(long start, long end) {
    this.start = start;
    this.end = end;
  }

  /** Appends an entry with a sequence of at least {@link #end}. */
  void append(PartitionEntry entry) {
    if (last == null || !lastTakes(entry)) {
      boolean isSmall = last == null || compacted;
      chunks.put(entry.sequence(), isSmall ? new PartitionChunk() : last.successor());
      findEnds();
      memory.changed(!compacted, last, last.heapBytes);
      last.ofPartition = true;
      last.lifetimeBytes = last.begunAtBytes - oldest.begunAtBytes;
    }
    memory.changed(!compacted, last, last.append(entry));
    end = entry.sequence() + 1;
    count++;
    bytes += entry.sizeBytes();
    if (compacted) {
      memory.changedIndex(NEWEST_BYTES);
      Long former = newest.put(entry.key(), entry.sequence());
      if (former != null) {
        remove(former);
      }
      if (entry.encoded().isTombstone()) {
        tombstones.add(entry.sequence());
      }
    }
  }

  /** Notes the bytes from which the newest entry was made, since a file may have them already. */
  void lastArrivedAs(EncodedMessage published) {
    if (!compacted) {
      memory.findExcerpt(last, published);
    }
  }

  /** Appends a restored chunk whose entries are in a block. */
  void append(PartitionChunk restored) {
    chunks.put(restored.firstSequence(), restored);
    findEnds();
    memory.restored();
    end = restored.lastSequence() + 1;
    count += restored.count();
    bytes += restored.messageBytes;
  }

  private void findEnds() {
    oldest = chunks.isEmpty() ? null : chunks.firstEntry().getValue();
    last = chunks.isEmpty() ? null : chunks.lastEntry().getValue();
  }

  private boolean lastTakes(PartitionEntry entry) {
    if (!last.isInHeap() || last.isFull()) {
      return false;
    }
    if (compacted) {
      return last.to == last.entries.count()
          && last.entries.length() + entry.sizeBytes() <= COMPACTED_CHUNK_BYTES;
    }
    // A chunk that has lost entries must end, or it would keep their memory for long.
    return last.from == 0 && last.lastSequence() + 1 == entry.sequence();
  }

  private Span spanOf(PartitionChunk chunk, int index) {
    return new Span(memory.entriesOf(chunk), index, chunk.endOfRun(index));
  }

  /** The first entries from {@code sequence} on; null if there are none. */
  Span spanFrom(long sequence) {
    if (lastRead.spans(sequence)) {
      return spanOf(lastRead, lastRead.indexOf(sequence));
    }
    var floor = chunks.floorEntry(sequence);
    if (floor != null) {
      PartitionChunk chunk = floor.getValue();
      int index = chunk.indexOf(sequence);
      if (index < chunk.to) {
        lastRead = chunk;
        return spanOf(chunk, index);
      }
    }
    var higher = chunks.higherEntry(sequence);
    return higher == null ? null : spanOf(higher.getValue(), higher.getValue().from);
  }

  /** The first entry from {@code sequence} on; null if there is none. */
  PartitionEntry atOrAfter(long sequence) {
    Span span = spanFrom(sequence);
    return span == null ? null : span.entries().entry(span.from());
  }

  /** The number of entries from {@code sequence} on. Costs O(chunks). */
  long countFrom(long sequence) {
    Long first = chunks.floorKey(sequence);
    long found = 0;
    for (PartitionChunk chunk : (first == null ? chunks : chunks.tailMap(first, true)).values()) {
      found +=
          chunk.firstSequence() >= sequence
              ? chunk.count()
              : chunk.countFrom(chunk.indexOf(sequence));
    }
    return found;
  }

  /** Returns whether the entry of {@code sequence} is there. Reads nothing. */
  boolean has(long sequence) {
    var floor = chunks.floorEntry(sequence);
    return floor != null && floor.getValue().has(sequence);
  }

  /** The entry of {@code sequence}; null if it is gone. */
  PartitionEntry get(long sequence) {
    PartitionEntry entry = has(sequence) ? atOrAfter(sequence) : null;
    return entry != null && entry.sequence() == sequence ? entry : null;
  }

  boolean isEmpty() {
    return chunks.isEmpty();
  }

  /** The sequence of the oldest entry. The log must not be empty. */
  long oldestSequence() {
    return oldest.firstSequence();
  }

  /** The time at which the oldest entry was stored. The log must not be empty. */
  long oldestMillis() {
    return oldest.firstMillis();
  }

  /** The sequence of the newest entry. The log must not be empty. */
  long latestSequence() {
    return last.lastSequence();
  }

  /** The first sequence stored at {@code millis} or later; {@link #end} if there is none. */
  long since(long millis) {
    for (PartitionChunk chunk : chunks.values()) {
      if (chunk.lastMillis() >= millis) {
        EntryBlock entries = memory.entriesOf(chunk);
        for (int i = chunk.from; i < chunk.to; i = chunk.next(i + 1)) {
          if (entries.timestampMillis(i) >= millis) {
            return entries.sequence(i);
          }
        }
      }
    }
    return end;
  }

  /** Drops the oldest entry, which may cause a gap for subscribers. */
  void dropOldest() {
    if (!holds.isEmpty()) {
      holds.removeIf(MessageHold.Held::isClosed);
      holds.forEach(hold -> hold.keep(memory.entriesOf(oldest).entry(oldest.from)));
    }
    start = oldest.firstSequence() + 1;
    if (compacted) {
      forget(oldest.entries.entry(oldest.from));
      remove(oldest, oldest.from);
      return;
    }
    long beforeBytes = oldest.messageBytes;
    memory.removeFirst(oldest);
    count--;
    bytes -= beforeBytes - oldest.messageBytes;
    if (oldest.isEmpty()) {
      memory.forget(oldest);
      // The last read must not keep the bytes of a chunk that is gone.
      lastRead = lastRead == oldest ? new PartitionChunk() : lastRead;
      chunks.pollFirstEntry();
      findEnds();
    }
  }

  /** The oldest tombstone; null if there is none. */
  PartitionEntry oldestTombstone() {
    return tombstones.isEmpty() ? null : get(tombstones.first());
  }

  /** Drops the oldest tombstone, which causes no gap. */
  void dropTombstone() {
    PartitionEntry tombstone = oldestTombstone();
    forget(tombstone);
    remove(tombstone.sequence());
  }

  /** The entry that a new one with {@code key} would replace; null if there is none. */
  PartitionEntry replacedBy(String key) {
    Long former = compacted ? newest.get(key) : null;
    return former == null ? null : get(former);
  }

  private void forget(PartitionEntry entry) {
    newest.remove(entry.key(), entry.sequence());
  }

  private void remove(long sequence) {
    PartitionChunk chunk = chunks.floorEntry(sequence).getValue();
    remove(chunk, chunk.indexOf(sequence));
  }

  /** Removes an entry of a compacted log. */
  private void remove(PartitionChunk chunk, int index) {
    long sequence = chunk.entries.sequence(index);
    long beforeBytes = chunk.heapBytes;
    count--;
    bytes -= chunk.entries.sizeBytes(index);
    chunk.remove(index);
    memory.changed(false, chunk, chunk.heapBytes - beforeBytes);
    memory.changedIndex(-NEWEST_BYTES);
    if (!tombstones.isEmpty()) {
      tombstones.remove(sequence);
    }
    if (chunk.isEmpty()) {
      memory.forget(chunk);
      chunks.remove(chunks.floorKey(sequence));
      findEnds();
    } else if (isSparse(chunk)) {
      mergeIntoFormer(chunks.floorKey(sequence), chunk);
    }
  }

  private static boolean isSparse(PartitionChunk chunk) {
    return chunk.count() <= PartitionChunk.MAX_ENTRIES / 4
        && chunk.length() <= COMPACTED_CHUNK_BYTES / 4;
  }

  /** Keeps sparse chunks of a compacted log from adding up. */
  private void mergeIntoFormer(long key, PartitionChunk chunk) {
    var former = chunks.lowerEntry(key);
    if (former == null || !isSparse(former.getValue())) {
      return;
    }
    EntryBlock entries =
        new EntryBlock(
            former.getValue().count() + chunk.count(), former.getValue().length() + chunk.length());
    for (PartitionChunk each : List.of(former.getValue(), chunk)) {
      each.copyTo(entries);
      memory.forget(each);
    }
    PartitionChunk merged = new PartitionChunk(entries);
    memory.changed(false, merged, merged.heapBytes);
    chunks.remove(key);
    chunks.put(former.getKey(), merged);
    findEnds();
    lastRead = merged;
  }

  /** Removes all entries. */
  void clear() {
    memory.changedIndex(compacted ? -NEWEST_BYTES * (long) count : 0);
    chunks.values().forEach(memory::forget);
    chunks.clear();
    findEnds();
  }

  /** Captures all entries. Later changes of the log do not affect the result. */
  List<Slice> capture() {
    List<Slice> slices = new ArrayList<>(chunks.size());
    chunks.values().forEach(chunk -> slices.add(Slice.of(chunk, chunk.gone(), chunk::describe)));
    return slices;
  }
}
