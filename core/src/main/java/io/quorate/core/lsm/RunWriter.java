package io.quorate.core.lsm;

import io.quorate.core.checksum.Crc;
import io.quorate.core.codec.ByteWriter;
import io.quorate.core.storage.Storage;
import io.quorate.core.storage.StorageException;
import io.quorate.core.storage.StorageFile;
import io.quorate.core.storage.io.StorageOutput;
import java.util.Arrays;
import org.slf4j.Logger;
import org.slf4j.LoggerFactory;

/** Writes a {@link SortedRun}. All methods block; belongs to one thread at a time. */
final class RunWriter<V> {
  private static final Logger log = LoggerFactory.getLogger(RunWriter.class);
  private static final int BLOCK_BYTES = 4 << 10;
  private static final byte[] NO_KEY = {};

  private final Storage storage;
  private final String directory;
  private final String name;
  private final ValueFormat<V> format;
  private final StorageFile file;
  private final StorageOutput out;
  private final ByteWriter block = new ByteWriter(2 * BLOCK_BYTES);
  private final ByteWriter encoded = new ByteWriter();
  private final ByteWriter index = new ByteWriter();
  private final BloomFilter filter;
  private long keys;
  private long deletions;
  private int blocks;
  private byte[] last = NO_KEY;

  /**
   * Creates the file.
   *
   * @param maxKeys at least the number of keys to come
   */
  RunWriter(Storage storage, String directory, String name, ValueFormat<V> format, long maxKeys) {
    this.storage = storage;
    this.directory = directory;
    this.name = name;
    this.format = format;
    this.filter = BloomFilter.forKeys(maxKeys);
    this.file = storage.create(path());
    this.out = new StorageOutput(file);
    out.write(new ByteWriter().int32(SortedRun.MAGIC).int8(SortedRun.VERSION).toByteArray());
  }

  private String path() {
    return directory + "/" + name;
  }

  /** The number of bytes written so far. */
  long bytes() {
    return out.bytes();
  }

  /** Adds a key that is greater than all before it. */
  void add(byte[] key, V value) {
    int mismatch = Arrays.mismatch(last, key);
    int shared = 0;
    if (block.size() == 0) {
      // The shortest bound between two blocks; the first block has the lowest bound of all.
      index.block(Arrays.copyOf(key, blocks == 0 ? 0 : mismatch + 1));
      blocks++;
    } else {
      shared = mismatch;
    }
    block.varint(shared).varint(key.length - shared).bytes(key, shared, key.length - shared);
    if (value == format.deleted()) {
      block.varint(0);
      deletions++;
    } else {
      encoded.clear();
      format.codec().write(encoded, value);
      block.varint(encoded.size() + 1L).bytes(encoded.array(), 0, encoded.size());
    }
    filter.add(BloomFilter.hash(key));
    keys++;
    last = key;
    if (block.size() >= BLOCK_BYTES) {
      endBlock();
    }
  }

  private void endBlock() {
    block.int32(Crc.of(block));
    out.write(block.array(), 0, block.size());
    index.varint(block.size());
    block.clear();
  }

  /** Makes the run durable and opens it. */
  SortedRun<V> finish() {
    if (block.size() > 0) {
      endBlock();
    }
    BloomFilter fitted = filter.fittedTo(keys);
    ByteWriter tail = new ByteWriter(index.size() + (int) fitted.heapBytes() + 4 * Long.BYTES);
    tail.varint(keys).varint(deletions).varint(blocks).bytes(index.array(), 0, index.size());
    fitted.write(tail);
    out.write(tail.array(), 0, tail.size());
    out.write(new ByteWriter().int32(tail.size()).int32(Crc.of(tail)).toByteArray());
    int crc = out.crc();
    out.force();
    file.close();
    storage.syncDirectory(directory);
    return SortedRun.open(storage, directory, new RunFile(name, out.bytes(), crc), format);
  }

  /** Deletes the unfinished file, if the disk allows it. */
  void abandon() {
    try {
      file.close();
      storage.delete(path());
    } catch (StorageException e) {
      log.warn("file not deleted, the next start deletes it file={}", path(), e);
    }
  }
}
