package io.quorate.core.wal;

import io.quorate.core.checksum.ChecksummedFile;
import io.quorate.core.codec.ByteReader;
import io.quorate.core.codec.ByteWriter;
import io.quorate.core.codec.MalformedException;
import io.quorate.core.storage.CorruptionException;
import io.quorate.core.storage.Storage;
import io.quorate.core.storage.StorageException;

/**
 * The file {@code manifest}: whose log it is and which segment is the oldest that counts. Replaced
 * as a whole by a rename.
 *
 * <pre>
 * offset size field
 *      0    8 magic "QRATEMAN"
 *      8    4 format version: 1
 *     12    8 nonce: drawn when the log was created; part of every checksum
 *     20    8 number of the oldest segment; those before it are dead
 *     28    n identity: length as a varint, then UTF-8
 *   28+n    4 CRC32C of all before
 * </pre>
 */
record Manifest(long nonce, long oldest, String identity) {
  static final int VERSION = 1;

  private static final long MAGIC = 0x51524154454d414eL; // "QRATEMAN"
  private static final int MAX_BYTES = 4096;

  Manifest withOldest(long oldest) {
    return new Manifest(nonce, oldest, identity);
  }

  byte[] encode() {
    ByteWriter writer = new ByteWriter();
    writer.int64(MAGIC).int32(VERSION).int64(nonce).int64(oldest).text(identity);
    return ChecksummedFile.encode(writer);
  }

  static Manifest decode(String path, byte[] bytes) {
    return parse(path, ChecksummedFile.decode(path, bytes));
  }

  private static Manifest parse(String path, ByteReader reader) {
    if (reader.remaining() < Long.BYTES + Integer.BYTES || reader.int64() != MAGIC) {
      throw new CorruptionException(path, 0, "not a manifest of a write-ahead log");
    }
    int version = reader.int32();
    if (version > VERSION) {
      throw new StorageException(
          path + " has format " + version + " at offset 8; this release reads up to " + VERSION);
    }
    if (version != VERSION) {
      throw new CorruptionException(path, 8, "format " + VERSION + " expected, found " + version);
    }
    try {
      Manifest manifest = new Manifest(reader.int64(), reader.int64(), reader.text());
      reader.expectEnd();
      return manifest;
    } catch (MalformedException e) {
      throw new CorruptionException(path, reader.position(), e.getMessage());
    }
  }

  static Manifest load(Storage storage, String path) {
    return parse(path, ChecksummedFile.read(storage, path, MAX_BYTES));
  }

  /** Replaces the manifest durably; after a failure the old one or the new one counts. */
  void store(Storage storage, String directory) {
    storage.replace(directory + "/manifest", encode());
  }
}
