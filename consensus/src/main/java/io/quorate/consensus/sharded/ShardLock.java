package io.quorate.consensus.sharded;

import io.quorate.core.codec.ByteReader;
import io.quorate.core.codec.ByteWriter;
import io.quorate.core.codec.Codec;
import java.util.Optional;

/**
 * The lock of a transaction on a key that it has read or will write.
 *
 * @param transaction the id of the transaction
 * @param home the shard that decides whether the transaction commits
 * @param write the write that follows if it commits; empty if the key was only read
 */
record ShardLock(byte[] transaction, int home, Optional<ShardWrite> write) {
  static final int ID_BYTES = 16;
  private static final int VERSION = 1;

  /** {@code int8 version | 16 bytes id | varint home | bool writes | ShardWrite}. */
  static final Codec<ShardLock> CODEC =
      new Codec<>() {
        @Override
        public void write(ByteWriter out, ShardLock lock) {
          out.int8(VERSION).bytes(lock.transaction).varint(lock.home).bool(lock.write.isPresent());
          lock.write.ifPresent(write -> ShardWrite.CODEC.write(out, write));
        }

        @Override
        public ShardLock read(ByteReader in) {
          in.expectVersion(VERSION, "lock of a transaction");
          byte[] transaction = in.bytes(ID_BYTES);
          int home = in.varint(ShardOptions.MAX_SHARDS, "home");
          return new ShardLock(
              transaction,
              home,
              in.bool() ? Optional.of(ShardWrite.CODEC.read(in)) : Optional.empty());
        }
      };
}
