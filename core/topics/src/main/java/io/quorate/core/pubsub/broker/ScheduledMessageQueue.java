package io.quorate.core.pubsub.broker;

import io.quorate.core.codec.ByteReader;
import io.quorate.core.codec.ByteWriter;
import java.util.ArrayList;
import java.util.BitSet;
import java.util.List;
import java.util.Objects;
import java.util.PriorityQueue;
import java.util.TreeMap;

/**
 * The scheduled messages of a topic, whose delivery time is still ahead. Each is an {@link
 * PartitionEntry} with its due time, at which it moves to its partition. Messages that are due
 * together move in the order in which they were published.
 *
 * <p>Delivery times are wall time; see {@link Turn#wallMillis}.
 */
final class ScheduledMessageQueue extends Timed {
  /** The most messages moved in one step, so that other work can run in between. */
  private static final int MAX_MOVED = 2_048;

  /** The delay after a partition was full. */
  private static final long RETRY_MILLIS = 100;

  private static final int INDEX_BYTES = 16;
  private static final int WITHOUT_KEY = -1;

  /** A chunk with some delivered entries. */
  private static final class Shelf {
    final PartitionChunk chunk;

    /** The indexes of delivered entries. */
    final BitSet gone = new BitSet();

    /** Null until an entry is read from the chunk's block. */
    ChunkBlockIndex places;

    Shelf(PartitionChunk chunk) {
      this.chunk = chunk;
    }

    int left() {
      return chunk.count() - gone.cardinality();
    }
  }

  private final BrokerTopic topic;
  private final MessageMemory memory;

  /** The chunks by the number of their first entry. */
  private final TreeMap<Long, Shelf> shelves = new TreeMap<>();

  /**
   * The queues that are not empty, by partition, so that a full partition delays no other. Messages
   * without a key have a queue of their own.
   */
  private final TreeMap<Integer, DueQueue> queues = new TreeMap<>();

  /** The number of the next message. */
  private long next;

  /** The time of the next attempt after a partition was full, by the broker's clock. */
  private long retryAtMillis;

  ScheduledMessageQueue(long serial, BrokerTopic topic) {
    super(serial);
    this.topic = topic;
    this.memory = topic.turn.memory;
  }

  long next() {
    return next;
  }

  /** The number of messages. */
  long count() {
    return queues.values().stream().mapToLong(DueQueue::size).sum();
  }

  long retryAtMillis() {
    return retryAtMillis;
  }

  /** Initializes an empty queue with the state of another one. */
  void reset(long next, long retryAtMillis) {
    this.next = next;
    this.retryAtMillis = retryAtMillis;
  }

  @Override
  long dueMillis() {
    long firstMillis = NEVER;
    for (DueQueue queue : queues.values()) {
      firstMillis = Math.min(firstMillis, queue.firstMillis());
    }
    return queues.isEmpty()
        ? NEVER
        : Math.max(retryAtMillis, firstMillis - topic.turn.clockOffsetMillis);
  }

  /** Returns whether messages can move to their partitions now. */
  boolean isDue() {
    return dueMillis() <= topic.turn.nowMillis;
  }

  /** Stores {@code message} until {@code atMillis}; returns its number. */
  long add(long atMillis, EncodedMessage message) {
    restore(new PartitionEntry(next, atMillis, message, null));
    return next - 1;
  }

  /** Restores an entry with a number of at least {@link #next}. */
  void restore(PartitionEntry entry) {
    Shelf last = shelves.isEmpty() ? null : shelves.lastEntry().getValue();
    if (last == null || !last.chunk.isInHeap() || last.chunk.isFull()) {
      last = new Shelf(new PartitionChunk());
      shelves.put(entry.sequence(), last);
      memory.changed(true, last.chunk, last.chunk.heapBytes);
    }
    memory.changed(true, last.chunk, last.chunk.append(entry));
    enqueue(entry);
  }

  /**
   * Restores the entries of a block, whose numbers are at least {@link #next}, from a description
   * by {@link #describe} and the reference to the block. Reads the block for the delivery times.
   */
  void restoreBlock(ByteReader in) {
    BitSet gone = BitSet.valueOf(in.block());
    Shelf shelf = new Shelf(memory.readChunk(in));
    shelf.gone.or(gone);
    memory.restored();
    EntryBlock entries = memory.entriesOf(shelf.chunk);
    shelves.put(entries.sequence(shelf.chunk.from), shelf);
    for (int i = shelf.chunk.from; i < shelf.chunk.to; i++) {
      if (!gone.get(i)) {
        enqueue(entries.entry(i));
      }
    }
  }

  /** The first waiting message from the number {@code from} on; null if there is none. */
  PartitionEntry atOrAfter(long from) {
    for (Shelf shelf :
        shelves.tailMap(Objects.requireNonNullElse(shelves.floorKey(from), 0L)).values()) {
      EntryBlock entries = memory.entriesOf(shelf.chunk);
      for (int i = shelf.chunk.from; i < shelf.chunk.to; i++) {
        if (!shelf.gone.get(i) && entries.sequence(i) >= from) {
          return entries.entry(i);
        }
      }
    }
    return null;
  }

  /** {@code block of bits for the delivered entries | } {@link PartitionChunk#describe}. */
  private static byte[] describe(Shelf shelf) {
    return new ByteWriter()
        .block(shelf.gone.toByteArray())
        .bytes(shelf.chunk.describe())
        .toByteArray();
  }

  private void enqueue(PartitionEntry entry) {
    memory.changedIndex(INDEX_BYTES);
    queues
        .computeIfAbsent(queueOf(entry), partition -> new DueQueue())
        .add(entry.timestampMillis(), entry.sequence());
    next = entry.sequence() + 1;
  }

  private int queueOf(PartitionEntry entry) {
    return entry.key().isEmpty() ? WITHOUT_KEY : topic.partitionOf(entry.key());
  }

  /** Moves due messages to their partitions, unless these are full. */
  void timePassed(long nowMillis) {
    long wallMillis = topic.turn.wallMillis();
    PriorityQueue<DueQueue> due = new PriorityQueue<>(DueQueue.BY_FIRST);
    queues.values().stream().filter(queue -> queue.isDue(wallMillis)).forEach(due::add);
    boolean stuck = false;
    for (int moved = 0; moved < MAX_MOVED && !due.isEmpty(); ) {
      DueQueue queue = due.poll();
      Shelf shelf = shelves.floorEntry(queue.first()).getValue();
      boolean inHeap = shelf.chunk.isInHeap();
      int index =
          inHeap ? shelf.chunk.indexOf(queue.first()) : placesOf(shelf).indexOf(queue.first());
      PartitionEntry entry = inHeap ? shelf.chunk.entries.entry(index) : shelf.places.read(index);
      if (!topic.storeWaiting(entry.encoded())) {
        // Later messages of this queue must not overtake this one.
        stuck = true;
        continue;
      }
      moved++;
      queue.poll();
      remove(shelf, index, entry.sequence());
      if (queue.isEmpty()) {
        queues.remove(queueOf(entry));
      } else if (queue.isDue(wallMillis)) {
        due.add(queue);
      }
    }
    if (stuck && due.isEmpty()) {
      retryAtMillis = nowMillis + RETRY_MILLIS;
    }
  }

  private ChunkBlockIndex placesOf(Shelf shelf) {
    if (shelf.places == null) {
      shelf.places = new ChunkBlockIndex(shelf.chunk);
      memory.changedIndex(shelf.places.bytes());
    }
    return shelf.places;
  }

  private void forget(Shelf shelf) {
    memory.forget(shelf.chunk);
    if (shelf.places != null) {
      memory.changedIndex(-shelf.places.bytes());
    }
  }

  private void remove(Shelf shelf, int index, long number) {
    memory.changedIndex(-INDEX_BYTES);
    shelf.gone.set(index);
    int left = shelf.left();
    if (left == 0) {
      forget(shelf);
      shelves.remove(shelves.floorKey(number));
    } else if (left <= shelf.chunk.count() / 4) {
      shrink(shelf);
    }
  }

  /** Moves the remaining entries, so that one late message does not keep others on the disk. */
  private void shrink(Shelf sparse) {
    long key = shelves.floorKey(memory.entriesOf(sparse.chunk).sequence(sparse.chunk.from));
    var former = shelves.lowerEntry(key);
    List<Shelf> merged = new ArrayList<>(List.of(sparse));
    if (former != null && former.getValue().left() <= PartitionChunk.MAX_ENTRIES / 8) {
      merged.add(0, former.getValue());
      shelves.remove(key);
      key = former.getKey();
    }
    Shelf dense = new Shelf(new PartitionChunk());
    for (Shelf each : merged) {
      EntryBlock entries = memory.entriesOf(each.chunk);
      for (int i = each.chunk.from; i < each.chunk.to; i++) {
        if (!each.gone.get(i)) {
          dense.chunk.append(entries.entry(i));
        }
      }
      forget(each);
    }
    memory.changed(true, dense.chunk, dense.chunk.heapBytes);
    shelves.put(key, dense);
  }

  /** Removes all messages. */
  void clear() {
    shelves.values().forEach(this::forget);
    queues.values().forEach(queue -> memory.changedIndex(-INDEX_BYTES * (long) queue.size()));
    queues.clear();
    shelves.clear();
  }

  /** Captures all present messages. */
  List<PartitionLog.Slice> capture() {
    List<PartitionLog.Slice> slices = new ArrayList<>(shelves.size());
    for (Shelf shelf : shelves.values()) {
      BitSet gone = (BitSet) shelf.gone.clone();
      slices.add(PartitionLog.Slice.of(shelf.chunk, gone, () -> describe(shelf)));
    }
    return slices;
  }
}
