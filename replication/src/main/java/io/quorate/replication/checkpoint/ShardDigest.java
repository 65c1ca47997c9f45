package io.quorate.replication.checkpoint;

import io.quorate.core.storage.CorruptionException;
import java.io.OutputStream;
import java.security.MessageDigest;
import java.util.HexFormat;
import java.util.zip.CRC32C;

/** Length, CRC32C and SHA-256 of bytes that pass by. */
final class ShardDigest extends OutputStream {
  private final CRC32C crc = new CRC32C();
  private final MessageDigest sha = ManifestCodec.sha256();
  private long bytes;

  /** Describes {@code content} as the shard {@code name}. */
  static ShardInfo of(String name, byte[] content) {
    ShardDigest digest = new ShardDigest();
    digest.update(content, 0, content.length);
    return digest.finish(name);
  }

  @Override
  public void write(int b) {
    update(new byte[] {(byte) b}, 0, 1);
  }

  @Override
  public void write(byte[] source, int from, int length) {
    update(source, from, length);
  }

  void update(byte[] source, int from, int length) {
    crc.update(source, from, length);
    sha.update(source, from, length);
    bytes += length;
  }

  /** Describes the bytes digested so far as the shard {@code name}. Call this method only once. */
  ShardInfo finish(String name) {
    return new ShardInfo(
        name, bytes, (int) crc.getValue(), HexFormat.of().formatHex(sha.digest()));
  }

  /** Refuses what has passed unless it is {@code shard}. */
  void expect(String path, ShardInfo shard) {
    ShardInfo found = finish(shard.name());
    if (!found.equals(shard)) {
      throw new CorruptionException(path, 0, "expected " + shard + ", found " + found);
    }
  }
}
