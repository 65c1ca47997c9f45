package io.quorate.consensus.sharded;

import io.quorate.core.codec.ByteReader;
import io.quorate.core.codec.ByteWriter;
import io.quorate.core.codec.Codec;
import java.util.ArrayList;
import java.util.List;
import java.util.SortedMap;
import java.util.TreeMap;

/**
 * The decision to commit or abort a transaction, stored in its home shard. A commit is kept until
 * all shards have applied it; without a verdict, nothing may be applied.
 *
 * @param committed false if the transaction was aborted
 * @param locked the keys that the transaction has locked in other shards
 */
record TransactionVerdict(boolean committed, SortedMap<Integer, List<byte[]>> locked) {
  static final TransactionVerdict ABORTED = new TransactionVerdict(false, new TreeMap<>());
  private static final int VERSION = 1;

  /** {@code int8 version | bool committed | varint shards | (varint shard, varint keys, keys)*}. */
  static final Codec<TransactionVerdict> CODEC =
      new Codec<>() {
        @Override
        public void write(ByteWriter out, TransactionVerdict verdict) {
          out.int8(VERSION).bool(verdict.committed).varint(verdict.locked.size());
          verdict.locked.forEach((shard, keys) -> {
            out.varint(shard).varint(keys.size());
            keys.forEach(out::block);
          });
        }

        @Override
        public TransactionVerdict read(ByteReader in) {
          in.expectVersion(VERSION, "end of a transaction");
          boolean committed = in.bool();
          SortedMap<Integer, List<byte[]>> locked = new TreeMap<>();
          for (int shards = in.count(2, "shards"); shards > 0; shards--) {
            int shard = in.varint(ShardOptions.MAX_SHARDS, "shard");
            List<byte[]> keys = new ArrayList<>();
            for (int count = in.count(1, "keys"); count > 0; count--) {
              keys.add(in.block());
            }
            locked.put(shard, keys);
          }
          return new TransactionVerdict(committed, locked);
        }
      };

  /** Returns whether an encoded verdict is a commit, without decoding its keys. */
  static boolean isCommit(byte[] encoded) {
    ByteReader in = new ByteReader(encoded);
    in.expectVersion(VERSION, "end of a transaction");
    return in.bool();
  }
}
