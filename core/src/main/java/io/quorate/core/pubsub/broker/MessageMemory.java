package io.quorate.core.pubsub.broker;

import io.quorate.core.codec.ByteReader;
import io.quorate.core.codec.ByteWriter;
import io.quorate.core.pubsub.BrokerHistory;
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
 */
final class MessageMemory {
  /** Smaller chunks are not worth writing to the disk. */
  private static final int MIN_CHUNK_BYTES = 4 << 10;

  /** The memory of a chunk after its entries were moved out. */
  private static final int REST_BYTES = 160;

  /** Loaded chunks may use this fraction of the limit, and always as much as one large message. */
  private static final int PARTS_LOADED = 4;

  private static final int MIN_LOADED_BYTES = 1 << 20;
  private static final long RETRY_MILLIS = 1_000;

  private final Messages messages;
  private final Optional<BrokerHistory> history;
  private final LongSupplier limitBytes;

  /** Chunks in the heap that can be moved out, oldest first. */
  private final Set<Chunk> movable = new LinkedHashSet<>();

  private long movableBytes;
  private long fixedBytes;

  /** The entries of loaded chunks, the least recently read first. */
  private final Map<Chunk, Entry[]> loaded = new LinkedHashMap<>(16, 0.75f, true);

  private long loadedBytes;

  /** The time of the next attempt to move chunks, after one that freed too little. */
  private long retryAtMillis;

  private final ByteWriter buffer = new ByteWriter();

  MessageMemory(Messages messages, Optional<BrokerHistory> history, LongSupplier limitBytes) {
    this.messages = messages;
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

  /** Returns whether chunks of this log may be moved out of the heap. */
  boolean mayMove(PartitionLog log) {
    return history.isPresent() && !log.isCompacted();
  }

  /**
   * Records a change of {@code bytes} in the heap used by {@code chunk}.
   *
   * @param mayMove whether the chunk can be moved out, if there is a history
   */
  void changed(boolean mayMove, Chunk chunk, long bytes) {
    if (mayMove && history.isPresent()) {
      if (!chunk.movable) {
        chunk.movable = true;
        movable.add(chunk);
      }
      movableBytes += bytes;
    } else {
      fixedBytes += bytes;
    }
  }

  /** Reads a chunk whose entries are in a block of the history. */
  Chunk readChunk(ByteReader in) {
    return Chunk.read(
        in, history.orElseThrow(() -> in.malformed("a reference to messages in files")));
  }

  /** Records a restored chunk whose entries are in a block. */
  void restored() {
    fixedBytes += REST_BYTES;
  }

  /** Records a change of {@code bytes} in the heap used by indexes. */
  void changedIndex(long bytes) {
    fixedBytes += bytes;
  }

  /** Removes {@code chunk}. */
  void forget(Chunk chunk) {
    if (!chunk.isInHeap()) {
      fixedBytes -= REST_BYTES;
      chunk.block.release();
      unload(chunk);
    } else if (movable.remove(chunk)) {
      chunk.movable = false;
      movableBytes -= chunk.heapBytes;
    } else {
      fixedBytes -= chunk.heapBytes;
    }
  }

  /** Returns the entries of {@code chunk}, loaded if they were moved out of the heap. */
  Entry[] entriesOf(Chunk chunk) {
    if (chunk.isInHeap()) {
      return chunk.entries;
    }
    Entry[] known = loaded.get(chunk);
    if (known != null) {
      return known;
    }
    Entry[] read = read(chunk.block.read(), chunk.to, messages);
    loaded.put(chunk, read);
    loadedBytes += chunk.heapBytes;
    Iterator<Chunk> oldest = loaded.keySet().iterator();
    long most = Math.max(MIN_LOADED_BYTES, limitBytes.getAsLong() / PARTS_LOADED);
    while (loadedBytes > most && loaded.size() > 1) {
      loadedBytes -= oldest.next().heapBytes;
      oldest.remove();
    }
    return read;
  }

  static Entry[] read(byte[] block, int count, Messages messages) {
    ByteReader in = new ByteReader(block);
    Entry[] entries = new Entry[count];
    for (int i = 0; i < count; i++) {
      entries[i] = Entry.read(in, messages);
    }
    in.expectEnd();
    return entries;
  }

  private void unload(Chunk chunk) {
    if (loaded.remove(chunk) != null) {
      loadedBytes -= chunk.heapBytes;
    }
  }

  /** Moves the oldest chunks out of the heap while the limit is exceeded. */
  void makeRoom(long nowMillis) {
    long limit = limitBytes.getAsLong();
    if (history.isEmpty() || movableBytes <= limit || nowMillis < retryAtMillis) {
      return;
    }
    // Frees a little more than necessary, so that not every message starts a new search.
    long enough = limit / 8 * 7;
    Iterator<Chunk> oldest = movable.iterator();
    while (movableBytes > enough && oldest.hasNext()) {
      Chunk chunk = oldest.next();
      if (chunk.heapBytes < MIN_CHUNK_BYTES) {
        continue;
      }
      Optional<BrokerHistory.Block> block = write(chunk);
      if (block.isEmpty()) {
        break;
      }
      oldest.remove();
      chunk.movable = false;
      movableBytes -= chunk.heapBytes;
      fixedBytes += REST_BYTES;
      chunk.leaveHeap(block.get());
    }
    if (movableBytes > limit) {
      retryAtMillis = nowMillis + RETRY_MILLIS;
    }
  }

  private Optional<BrokerHistory.Block> write(Chunk chunk) {
    buffer.clear();
    for (int i = chunk.from; i < chunk.to; i++) {
      chunk.entries[i].write(buffer, messages);
    }
    return history.get().write(buffer.array(), buffer.size());
  }

  void close() {
    history.ifPresent(BrokerHistory::close);
  }
}
