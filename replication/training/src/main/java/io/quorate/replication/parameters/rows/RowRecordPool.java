package io.quorate.replication.parameters.rows;

import io.quorate.core.storage.Storage;
import io.quorate.core.storage.StorageFile;
import java.nio.ByteBuffer;
import java.util.ArrayList;
import java.util.Arrays;
import java.util.List;

/**
 * Records of equal length, identified by number. Recently used records are in memory, as far as
 * they fit, and the others in a file. The file extends the memory and is not a copy: it is never
 * synced, and starts empty.
 *
 * <p>A record is read and changed in its frame, a part of an array that is valid until another
 * record is requested. Records are evicted by the second-chance (clock) algorithm. For use by one
 * thread.
 */
final class RowRecordPool implements AutoCloseable {
  /** Smaller than half a G1 region even in a small heap: larger arrays are costly to collect. */
  private static final int CHUNK_FLOATS = 1 << 16;

  private static final int PAGE = 1 << 12;
  private static final int FLOATS_OF_CACHE_LINE = 16;
  private static final byte USED = 1;
  private static final byte CHANGED = 2;

  private final Storage storage;
  private final String path;
  private final int floats;
  private final RowMemoryBudget memory;

  /** The number of frames in a chunk, a power of two, and the memory of a chunk with its marks. */
  private final int framesOfChunk;

  private final int frameBits;
  private final long chunkBytes;
  private final ByteBuffer bytes;
  private final List<float[]> chunks = new ArrayList<>();

  /** The frame of each record plus 1, in pages; 0 if the record is not in memory. */
  private int[][] frames = {};

  /** The record in each frame plus 1; 0 for a free frame. */
  private int[] records = {};

  private byte[] marks = {};
  private int[] free = {};
  private int freeCount;
  private int count;
  private int hand;

  /** Never read; the assignment prevents the compiler from removing the prefetch. */
  private float prefetched;

  /** The first frame that was never used. */
  private int fresh;

  private StorageFile file;

  RowRecordPool(Storage storage, String path, int floats, RowMemoryBudget memory) {
    if (floats > CHUNK_FLOATS) {
      throw new IllegalArgumentException(
          "a row must take at most " + CHUNK_FLOATS + " floats, was " + floats);
    }
    this.storage = storage;
    this.path = path;
    this.floats = floats;
    this.memory = memory;
    this.frameBits = 31 - Integer.numberOfLeadingZeros(CHUNK_FLOATS / floats);
    this.framesOfChunk = 1 << frameBits;
    this.chunkBytes = (long) framesOfChunk * (Float.BYTES * floats + 5L);
    this.bytes = ByteBuffer.allocate(Float.BYTES * floats);
    storage.delete(path);
  }

  /** Allocates a record, filled with zeros. */
  int allocate() {
    int record;
    if (freeCount > 0) {
      record = free[--freeCount];
    } else {
      record = count++;
      if (record / PAGE == frames.length) {
        frames = Arrays.copyOf(frames, frames.length + 1);
        frames[frames.length - 1] = new int[PAGE];
        memory.take((long) PAGE * Integer.BYTES);
      }
    }
    int frame = freeFrame();
    hold(record, frame);
    marks[frame] = USED | CHANGED;
    int at = at(frame);
    Arrays.fill(array(frame), at, at + floats, 0);
    return record;
  }

  /** Releases a record, whose number is reused. */
  void release(int record) {
    int frame = frameOf(record);
    if (frame >= 0) {
      records[frame] = 0;
      marks[frame] = 0;
      frames[record / PAGE][record % PAGE] = 0;
    }
    if (freeCount == free.length) {
      free = Arrays.copyOf(free, Math.max(16, 2 * free.length));
    }
    free[freeCount++] = record;
  }

  /** Allocates a copy of {@code record}, which will rarely be needed. */
  int copy(int record) {
    int from = load(record);
    float[] content = Arrays.copyOfRange(array(from), at(from), at(from) + floats);
    marks[from] &= ~USED;
    int copy = allocate();
    int to = frameOf(copy);
    System.arraycopy(content, 0, array(to), at(to), floats);
    return copy;
  }

  /** Loads {@code record} into memory; returns its frame. */
  int load(int record) {
    int frame = frameOf(record);
    if (frame < 0) {
      frame = freeFrame();
      bytes.clear();
      file.read((long) record * bytes.capacity(), bytes);
      bytes.flip();
      bytes.asFloatBuffer().get(array(frame), at(frame), floats);
      hold(record, frame);
    }
    marks[frame] |= USED;
    return frame;
  }

  /** Makes the processor fetch a record that is in memory, without waiting for it. */
  void prefetch(int record) {
    int frame = frameOf(record);
    if (frame >= 0) {
      float[] array = array(frame);
      int at = at(frame);
      float sum = array[at + floats - 1];
      for (int i = 0; i < floats; i += FLOATS_OF_CACHE_LINE) {
        sum += array[at + i];
      }
      prefetched = sum;
    }
  }

  float[] array(int frame) {
    return chunks.get(frame >>> frameBits);
  }

  /** The offset of the frame in {@link #array}. */
  int at(int frame) {
    return (frame & framesOfChunk - 1) * floats;
  }

  /** Marks a frame that differs from the file. */
  void changed(int frame) {
    marks[frame] |= CHANGED;
  }

  private int frameOf(int record) {
    return frames[record / PAGE][record % PAGE] - 1;
  }

  private void hold(int record, int frame) {
    frames[record / PAGE][record % PAGE] = frame + 1;
    records[frame] = record + 1;
  }

  private int freeFrame() {
    while (chunks.size() > 1 && !memory.hasRoomFor(0)) {
      // An index has grown, so less memory is left.
      dropChunk();
    }
    if (fresh == records.length && (chunks.isEmpty() || memory.hasRoomFor(chunkBytes))) {
      memory.take(chunkBytes);
      chunks.add(new float[framesOfChunk * floats]);
      records = Arrays.copyOf(records, records.length + framesOfChunk);
      marks = Arrays.copyOf(marks, records.length);
    }
    if (fresh < records.length) {
      return fresh++;
    }
    while (true) {
      hand = hand + 1 >= records.length ? 0 : hand + 1;
      if (records[hand] == 0) {
        return hand;
      }
      if ((marks[hand] & USED) == 0) {
        evict(hand);
        return hand;
      }
      marks[hand] &= ~USED;
    }
  }

  private void dropChunk() {
    int from = records.length - framesOfChunk;
    for (int frame = from; frame < records.length; frame++) {
      if (records[frame] != 0) {
        evict(frame);
      }
    }
    chunks.remove(chunks.size() - 1);
    records = Arrays.copyOf(records, from);
    marks = Arrays.copyOf(marks, from);
    fresh = Math.min(fresh, from);
    memory.give(chunkBytes);
  }

  private void evict(int frame) {
    int record = records[frame] - 1;
    if ((marks[frame] & CHANGED) != 0) {
      if (file == null) {
        file = storage.create(path);
      }
      bytes.clear();
      bytes.asFloatBuffer().put(array(frame), at(frame), floats);
      file.write((long) record * bytes.capacity(), bytes);
    }
    frames[record / PAGE][record % PAGE] = 0;
    records[frame] = 0;
    marks[frame] = 0;
  }

  /** Discards all records, and deletes the file. */
  @Override
  public void close() {
    memory.give(chunks.size() * chunkBytes + (long) frames.length * PAGE * Integer.BYTES);
    chunks.clear();
    frames = new int[0][];
    records = new int[0];
    marks = new byte[0];
    free = new int[0];
    freeCount = 0;
    count = 0;
    fresh = 0;
    hand = 0;
    if (file != null) {
      file.close();
      file = null;
      storage.delete(path);
    }
  }
}
