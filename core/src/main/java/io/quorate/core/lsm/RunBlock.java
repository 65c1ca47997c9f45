package io.quorate.core.lsm;

import io.quorate.core.checksum.Crc;
import io.quorate.core.codec.ByteReader;
import io.quorate.core.codec.Codec;
import io.quorate.core.codec.MalformedException;
import io.quorate.core.storage.CorruptionException;
import io.quorate.core.storage.StorageFile;
import java.nio.ByteBuffer;
import java.util.Arrays;
import java.util.Locale;

/** The entries of one block of a {@link SortedRun}, read in order. Reusable for other blocks. */
final class RunBlock {
  private static final int CRC_BYTES = 4;

  private byte[] bytes = {};
  private ByteReader in = new ByteReader(bytes);
  private byte[] key = new byte[64];
  private int keyBytes;
  private int valueFrom;
  private long readOffset;
  private int readBytes;

  /** The length of the value; -1 if the key was deleted. */
  private int valueBytes;

  /** Reads and checks the block at {@code offset}, and moves before its first entry. */
  void load(StorageFile file, long offset, int length) {
    read(file, offset, length);
    select(file, offset, length);
  }

  /** Reads consecutive blocks with one call, for {@link #select}. */
  void read(StorageFile file, long offset, int length) {
    if (bytes.length < length) {
      bytes = new byte[length];
    }
    readOffset = offset;
    readBytes = file.read(offset, ByteBuffer.wrap(bytes, 0, length));
  }

  /** Checks one block of the last {@link #read}, and moves before its first entry. */
  void select(StorageFile file, long offset, int length) {
    int from = (int) (offset - readOffset);
    int contents = length - CRC_BYTES;
    int found = Crc.of(bytes, from, contents);
    int expected = new ByteReader(bytes, from + contents, CRC_BYTES).int32();
    if (readBytes < from + length || expected != found) {
      throw new CorruptionException(
          file.path(),
          offset,
          String.format(Locale.ROOT, "CRC32C %08x expected, the block has %08x", expected, found));
    }
    in = new ByteReader(bytes, from, contents);
    keyBytes = 0;
  }

  int capacity() {
    return bytes.length;
  }

  /** Moves to the next entry; returns false at the end. */
  boolean next() {
    if (in.remaining() == 0) {
      return false;
    }
    int shared = in.varint(keyBytes, "shared bytes");
    int rest = in.varint(in.remaining(), "bytes of a key");
    if (key.length < shared + rest) {
      key = Arrays.copyOf(key, Math.max(shared + rest, 2 * key.length));
    }
    System.arraycopy(bytes, in.skip(rest), key, shared, rest);
    keyBytes = shared + rest;
    valueBytes = in.varint(in.remaining(), "bytes of a value") - 1;
    valueFrom = in.skip(Math.max(0, valueBytes));
    return true;
  }

  /** Compares the present key with {@code other}. */
  int compareTo(byte[] other) {
    return Arrays.compareUnsigned(key, 0, keyBytes, other, 0, other.length);
  }

  byte[] key() {
    return Arrays.copyOf(key, keyBytes);
  }

  boolean isDeletion() {
    return valueBytes < 0;
  }

  /** The size of the present key and its value; at least 1. */
  int entryBytes() {
    return 1 + keyBytes + Math.max(0, valueBytes);
  }

  <V> V value(ValueFormat<V> format) {
    return valueBytes < 0 ? format.deleted() : read(format.codec());
  }

  private <V> V read(Codec<V> codec) {
    ByteReader value = new ByteReader(bytes, valueFrom, valueBytes);
    V read = codec.read(value);
    value.expectEnd();
    return read;
  }

  /** Reports an entry that cannot be read although the checksum of its block is right. */
  static CorruptionException unreadable(StorageFile file, long offset, MalformedException cause) {
    return new CorruptionException(file.path(), offset, cause.getMessage());
  }
}
