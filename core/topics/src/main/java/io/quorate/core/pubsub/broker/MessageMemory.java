package io.quorate.core.pubsub.broker;

import io.quorate.core.codec.ByteReader;
import io.quorate.core.pubsub.broker.protocol.BrokerHistory;
import java.util.Iterator;
import java.util.LinkedHashMap;
import java.util.LinkedHashSet;
import java.util.Map;
import java.util.Optional;
import java.util.Set;
import java.util.function.LongSupplier;

/**
 * Tracks the heap used by the messages of a broker. With a {@link BrokerHistory}, the oldest chunks
 * are moved out of the heap at the limit, and chunks that are read are loaded for a while. Not part
 * of the state, since replicas may have different heaps.
 *
 * <p>Each snapshot copies the chunks in the heap, whereas a chunk is written to the history only
 * once. So once the history is in use, chunks also leave by their age, counted in the bytes that
 * the broker has stored since. A chunk stays for the length of the limit, in case retention drops
 * it first. If its partition keeps messages for longer than that, it stays only for the subscribers
 * that follow closely.
 *
 * <p>A replica applies commands on an event loop until its messages begin to move to files, and
 * then on a blocking executor. A move writes each byte a second time, except for the {@linkplain
 * BrokerHistory.Excerpt excerpts} of the log.
 */
final class MessageMemory {
  /** Smaller chunks are not worth writing to the disk. */
  private static final int MIN_CHUNK_BYTES = 4 << 10;

  /** The memory of a chunk after its entries were moved out. */
  private static final int REST_BYTES = 256;

  /** Loaded chunks may use this fraction of the limit, and always as much as one large message. */
  private static final int PARTS_LOADED = 4;

  /** Chunks that would outlive the limit anyway stay for this fraction of it. */
  private static final int PARTS_TAIL = 8;

  /** The ages of chunks are checked whenever this fraction of the limit has been stored. */
  private static final int PARTS_CHECKED = 64;

  /** Outlines may use this fraction of the limit. */
  private static final int PARTS_OUTLINED = 16;

  private static final int MIN_LOADED_BYTES = 1 << 20;
  private static final long RETRY_MILLIS = 1_000;

  private final Optional<BrokerHistory> history;
  private final LongSupplier limitBytes;

  /** Chunks in the heap that can be moved out, oldest first. */
  private final Set<PartitionChunk> movable = new LinkedHashSet<>();

  private long movableBytes;
  private long fixedBytes;
  private long outlineBytes;

  /** The number of chunks in the history. */
  private long blocks;

  /** The size of all movable entries that were ever stored, and its value at the last check. */
  private long storedBytes;

  private long checkedAtBytes;

  /** The entries of loaded chunks, the least recently read first. */
  private final Map<PartitionChunk, EntryBlock> loaded = new LinkedHashMap<>(16, 0.75f, true);

  private long loadedBytes;

  /** The time of the next attempt to move chunks, after one that freed too little. */
  private long retryAtMillis;

  MessageMemory(Optional<BrokerHistory> history, LongSupplier limitBytes) {
    this.history = history;
    this.limitBytes = limitBytes;
  }

  /** The size of messages that cannot be moved out now, and must be counted as data. */
  long fixedBytes() {
    return fixedBytes + Math.max(0, movableBytes - limitBytes.getAsLong());
  }

  /** The size of the chunks in the heap that can be moved out. */
  long movableBytes() {
    return movableBytes;
  }

  /**
   * Records a change of {@code bytes} in the heap used by {@code chunk}.
   *
   * @param mayMove whether the chunk can be moved out, if there is a history
   */
  void changed(boolean mayMove, PartitionChunk chunk, long bytes) {
    if (mayMove && history.isPresent()) {
      if (!chunk.movable) {
        chunk.movable = true;
        chunk.begunAtBytes = storedBytes;
        movable.add(chunk);
      }
      movableBytes += bytes;
      storedBytes += Math.max(0, bytes);
    } else {
      fixedBytes += bytes;
    }
  }

  /** Looks in the files of the log for the last message of {@code chunk}. */
  void findExcerpt(PartitionChunk chunk, EncodedMessage published) {
    if (history.isPresent()) {
      int length = published.storedSuffixBytes();
      int from = published.from + published.length - length;
      Optional<BrokerHistory.Excerpt> found =
          history
              .get()
              .find(published.array, from, length, chunk.entries.endOfLastMessage() - length);
      if (found.isPresent()) {
        changed(true, chunk, chunk.add(found.get()));
      }
    }
  }

  /** Reads a chunk whose entries are in a block of the history. */
  PartitionChunk readChunk(ByteReader in) {
    return PartitionChunk.read(
        in, history.orElseThrow(() -> in.malformed("a reference to messages in files")));
  }

  /** Records a restored chunk whose entries are in a block. */
  void restored() {
    blocks++;
    fixedBytes += REST_BYTES;
  }

  /** Records a change of {@code bytes} in the heap used by indexes. */
  void changedIndex(long bytes) {
    fixedBytes += bytes;
  }

  /** Removes {@code chunk}. */
  void forget(PartitionChunk chunk) {
    if (!chunk.isInHeap()) {
      blocks--;
      fixedBytes -= REST_BYTES;
      outlineBytes -= chunk.outline == null ? 0 : chunk.outline.heapBytes();
      chunk.block.release();
      unload(chunk);
    } else if (movable.remove(chunk)) {
      chunk.movable = false;
      movableBytes -= chunk.heapBytes;
    } else {
      fixedBytes -= chunk.heapBytes;
    }
  }

  /** Removes the first entry of {@code chunk}. Its memory is freed with the whole chunk. */
  void removeFirst(PartitionChunk chunk) {
    if (chunk.outline != null) {
      chunk.outline.removeFirst(chunk);
      return;
    }
    EntryBlock entries = entriesOf(chunk);
    int next = Math.min(chunk.from + 1, chunk.to - 1);
    chunk.removeFirst(entries.sizeBytes(chunk.from), entries.timestampMillis(next));
  }

  /** Returns the entries of {@code chunk}, loaded if they were moved out of the heap. */
  EntryBlock entriesOf(PartitionChunk chunk) {
    if (chunk.isInHeap()) {
      return chunk.entries;
    }
    EntryBlock known = loaded.get(chunk);
    if (known != null) {
      return known;
    }
    EntryBlock read = EntryBlock.read(chunk.block.read(), chunk.to);
    keepLoaded(chunk, read);
    return read;
  }

  private void keepLoaded(PartitionChunk chunk, EntryBlock entries) {
    loaded.put(chunk, entries);
    loadedBytes += chunk.heapBytes;
    Iterator<PartitionChunk> oldest = loaded.keySet().iterator();
    long most = Math.max(MIN_LOADED_BYTES, limitBytes.getAsLong() / PARTS_LOADED);
    while (loadedBytes > most && loaded.size() > 1) {
      loadedBytes -= oldest.next().heapBytes;
      oldest.remove();
    }
  }

  private void unload(PartitionChunk chunk) {
    if (loaded.remove(chunk) != null) {
      loadedBytes -= chunk.heapBytes;
    }
  }

  /**
   * Moves the oldest chunks out of the heap while the limit is exceeded, and those that are due.
   */
  void makeRoom(long nowMillis) {
    long limit = limitBytes.getAsLong();
    boolean isOver = movableBytes > limit;
    boolean checksAges = blocks > 0 && storedBytes - checkedAtBytes > limit / PARTS_CHECKED;
    if (history.isEmpty() || !(isOver || checksAges) || nowMillis < retryAtMillis) {
      return;
    }
    checkedAtBytes = storedBytes;
    // Frees a little more than necessary, so that not every message starts a new search.
    long enough = isOver ? limit / 8 * 7 : limit;
    for (Iterator<PartitionChunk> oldest = movable.iterator(); oldest.hasNext(); ) {
      PartitionChunk chunk = oldest.next();
      if (movableBytes > enough ? chunk.heapBytes >= MIN_CHUNK_BYTES : isDue(chunk, limit)) {
        Optional<BrokerHistory.Block> block = write(chunk);
        if (block.isEmpty()) {
          break;
        }
        oldest.remove();
        leaveHeap(chunk, block.get(), limit);
      }
    }
    if (movableBytes > limit) {
      retryAtMillis = nowMillis + RETRY_MILLIS;
    }
  }

  /**
   * Moves the full chunks that need no copy and would outlive the limit. They stay loaded for close
   * subscribers.
   */
  void moveDurable() {
    long limit = limitBytes.getAsLong();
    for (Iterator<PartitionChunk> oldest = movable.iterator(); oldest.hasNext(); ) {
      PartitionChunk chunk = oldest.next();
      if (chunk.from == 0
          && chunk.lifetimeBytes > limit
          && chunk.isFull()
          && !chunk.excerpts.isEmpty()
          && chunk.excerpts.getLast().isDurable()) {
        Optional<BrokerHistory.Block> block = write(chunk);
        if (block.isEmpty()) {
          return;
        }
        EntryBlock entries = chunk.entries;
        oldest.remove();
        leaveHeap(chunk, block.get(), limit);
        keepLoaded(chunk, entries);
      }
    }
  }

  private boolean isDue(PartitionChunk chunk, long limit) {
    long stayBytes = chunk.lifetimeBytes > limit ? limit / PARTS_TAIL : limit;
    return chunk.isFull() && storedBytes - chunk.begunAtBytes > stayBytes;
  }

  private void leaveHeap(PartitionChunk chunk, BrokerHistory.Block block, long limit) {
    if (chunk.ofPartition && outlineBytes < limit / PARTS_OUTLINED) {
      chunk.outline = new BlockOutline(chunk);
      outlineBytes += chunk.outline.heapBytes();
    }
    chunk.movable = false;
    movableBytes -= chunk.heapBytes;
    fixedBytes += REST_BYTES;
    blocks++;
    chunk.leaveHeap(block);
  }

  private Optional<BrokerHistory.Block> write(PartitionChunk chunk) {
    if (chunk.from == 0) {
      return history.get().write(chunk.entries.array(), chunk.entries.length(), chunk.excerpts);
    }
    EntryBlock entries = chunk.entries.copy(chunk.from, chunk.to);
    return history.get().write(entries.array(), entries.length());
  }

  void close() {
    history.ifPresent(BrokerHistory::close);
  }
}
