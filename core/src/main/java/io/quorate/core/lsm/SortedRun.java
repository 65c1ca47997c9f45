package io.quorate.core.lsm;

import io.quorate.core.checksum.Crc;
import io.quorate.core.codec.ByteReader;
import io.quorate.core.codec.MalformedException;
import io.quorate.core.storage.CorruptionException;
import io.quorate.core.storage.Storage;
import io.quorate.core.storage.StorageException;
import io.quorate.core.storage.StorageFile;
import java.nio.ByteBuffer;
import java.util.Arrays;
import java.util.List;
import java.util.concurrent.atomic.AtomicInteger;

/**
 * An immutable file of sorted entries. Its index and its filter are in memory.
 *
 * <pre>
 * bytes  field
 * 4      magic "QRSR"
 * 1      version, 1
 * n      blocks. Each has entries and 4 bytes of CRC32C. An entry is the number of bytes that its key
 *        shares with the key before it in the block, the number of other bytes, these bytes; the
 *        length of the value and 1, or 0 for a deleted key; the value
 * n      number of keys, number of deleted ones, {@link RunBlockIndex}, {@link BloomFilter}
 * 4      length of index and filter
 * 4      CRC32C of index and filter
 * </pre>
 *
 * <p>Lengths without a size are varints. Thread-safe. The last user closes the file.
 */
final class SortedRun<V> {
  static final int MAGIC = 0x51525352;
  static final int VERSION = 1;
  static final int FRONT_BYTES = 5;
  private static final int END_BYTES = 8;

  private final RunFile id;
  private final StorageFile file;
  private final ValueFormat<V> format;
  private final MergePolicy.Size size;
  private final RunBlockIndex index;
  private final BloomFilter filter;
  private final AtomicInteger users = new AtomicInteger(1);

  private SortedRun(
      RunFile id,
      StorageFile file,
      ValueFormat<V> format,
      MergePolicy.Size size,
      RunBlockIndex index,
      BloomFilter filter) {
    this.id = id;
    this.file = file;
    this.format = format;
    this.size = size;
    this.index = index;
    this.filter = filter;
  }

  /**
   * Opens a run, with the caller as its only user.
   *
   * @throws CorruptionException if the file is not as {@code id} states
   */
  static <V> SortedRun<V> open(
      Storage storage, String directory, RunFile id, ValueFormat<V> format) {
    StorageFile file = storage.openToRead(directory + "/" + id.name());
    try {
      return open(file, id, format);
    } catch (RuntimeException e) {
      file.close();
      throw e;
    }
  }

  private static <V> SortedRun<V> open(StorageFile file, RunFile id, ValueFormat<V> format) {
    long size = file.size();
    if (size != id.bytes() || size < FRONT_BYTES + END_BYTES) {
      throw new CorruptionException(
          file.path(), 0, id.bytes() + " bytes expected, the file has " + size);
    }
    ByteReader front = new ByteReader(read(file, 0, FRONT_BYTES));
    if (front.int32() != MAGIC) {
      throw new CorruptionException(file.path(), 0, "not a sorted run");
    }
    int version = front.uint8();
    if (version != VERSION) {
      throw new StorageException(
          file.path() + " has version " + version + " at offset 4; this release knows " + VERSION);
    }
    ByteReader end = new ByteReader(read(file, size - END_BYTES, END_BYTES));
    int length = end.int32();
    long from = size - END_BYTES - length;
    if (length < 0 || from < FRONT_BYTES) {
      throw new CorruptionException(file.path(), size - END_BYTES, "an index of " + length);
    }
    byte[] tail = read(file, from, length);
    if (end.int32() != Crc.of(tail)) {
      throw new CorruptionException(file.path(), from, "the index has another CRC32C");
    }
    try {
      ByteReader in = new ByteReader(tail);
      MergePolicy.Size sizes = new MergePolicy.Size(size, in.varint(), in.varint());
      RunBlockIndex index = RunBlockIndex.read(in, FRONT_BYTES);
      BloomFilter filter = BloomFilter.read(in);
      in.expectEnd();
      if (index.end() != from) {
        throw in.malformed("blocks up to " + index.end());
      }
      return new SortedRun<>(id, file, format, sizes, index, filter);
    } catch (MalformedException e) {
      throw RunBlock.unreadable(file, from, e);
    }
  }

  private static byte[] read(StorageFile file, long position, int length) {
    byte[] bytes = new byte[length];
    file.read(position, ByteBuffer.wrap(bytes));
    return bytes;
  }

  RunFile id() {
    return id;
  }

  MergePolicy.Size size() {
    return size;
  }

  long heapBytes() {
    return index.heapBytes() + filter.heapBytes();
  }

  /**
   * Returns whether the run may contain the key with this hash, see {@link BloomFilter}. Reads no
   * file.
   */
  boolean mayContain(long hash) {
    return filter.mayContain(hash);
  }

  /**
   * The value of {@code key}, {@link ValueFormat#deleted} if the run records its deletion, or null.
   *
   * @param hash the hash of the key, see {@link BloomFilter}
   * @param block is overwritten
   */
  V get(byte[] key, long hash, RunBlock block) {
    int number = filter.mayContain(hash) ? index.find(key) : -1;
    if (number < 0) {
      return null;
    }
    block.load(file, index.offset(number), index.length(number));
    try {
      int order = -1;
      while (order < 0 && block.next()) {
        order = block.compareTo(key);
      }
      return order == 0 ? block.value(format) : null;
    } catch (MalformedException e) {
      throw RunBlock.unreadable(file, index.offset(number), e);
    }
  }

  /** Returns whether one of {@code runs} may contain {@code key}. Reads no file. */
  static <V> boolean mayContain(List<SortedRun<V>> runs, byte[] key) {
    long hash = runs.isEmpty() ? 0 : BloomFilter.hash(key);
    for (SortedRun<V> run : runs) {
      if (run.mayContain(hash)) {
        return true;
      }
    }
    return false;
  }

  /** The number of the block at {@code fraction} of the bytes of a run that has entries. */
  int blockAt(double fraction) {
    return index.blockAt(FRONT_BYTES + (long) (fraction * (index.end() - FRONT_BYTES)));
  }

  /** Reads the block with this number. */
  void load(int number, RunBlock block) {
    block.load(file, index.offset(number), index.length(number));
  }

  /** Reads the keys of {@code [from, to)}; {@code to} may be null for no end. */
  SortedEntryCursor<V> cursor(byte[] from, byte[] to) {
    return cursor(from, to, 0);
  }

  /** As {@link #cursor(byte[], byte[])}, but reads blocks of up to {@code batchBytes} together. */
  SortedEntryCursor<V> cursor(byte[] from, byte[] to, int batchBytes) {
    return new RunCursor(from, to, batchBytes);
  }

  /** Adds a user. Call this only while there is another one. */
  void retain() {
    users.incrementAndGet();
  }

  /** Removes a user. */
  void release() {
    if (users.decrementAndGet() == 0) {
      file.close();
    }
  }

  private final class RunCursor implements SortedEntryCursor<V> {
    private final byte[] from;
    private final byte[] to;
    private final int batchBytes;
    private final RunBlock block = new RunBlock();

    /** The number of the next block. */
    private int next;

    private byte[] key;

    /** The number of the block after the last one that was read from the file. */
    private int unread;

    RunCursor(byte[] from, byte[] to, int batchBytes) {
      this.batchBytes = batchBytes;
      this.from = from;
      this.to = to;
      this.next = Math.max(0, index.find(from));
    }

    @Override
    public boolean next() {
      try {
        boolean first = key == null;
        do {
          if (!advance()) {
            return false;
          }
        } while (first && block.compareTo(from) < 0);
        key = block.key();
        return to == null || Arrays.compareUnsigned(key, to) < 0;
      } catch (MalformedException e) {
        throw RunBlock.unreadable(file, index.offset(next - 1), e);
      }
    }

    private boolean advance() {
      while (!block.next()) {
        if (next == index.blocks()) {
          return false;
        }
        if (next >= unread) {
          readBatch();
        }
        block.select(file, index.offset(next), index.length(next));
        next++;
      }
      return true;
    }

    private void readBatch() {
      long offset = index.offset(next);
      int end = next + 1;
      if (batchBytes > 0) {
        int last = to == null ? index.blocks() - 1 : index.find(to);
        while (end <= last && index.offset(end + 1) - offset <= batchBytes) {
          end++;
        }
      }
      block.read(file, offset, (int) (index.offset(end) - offset));
      unread = end;
    }

    @Override
    public byte[] key() {
      return key;
    }

    @Override
    public V value() {
      try {
        return block.value(format);
      } catch (MalformedException e) {
        throw RunBlock.unreadable(file, index.offset(next - 1), e);
      }
    }
  }
}
