package io.quorate.consensus.sharded;

import io.quorate.consensus.store.Transaction;
import io.quorate.core.codec.ByteReader;
import io.quorate.core.codec.ByteWriter;
import io.quorate.core.codec.Codec;
import java.time.Duration;
import java.util.Optional;

/**
 * A write of one key.
 *
 * @param value the new value; empty to delete the key
 * @param ttl the time after which the value expires; zero for never
 */
record ShardWrite(Optional<byte[]> value, Duration ttl) {
  static final ShardWrite DELETION = new ShardWrite(Optional.empty(), Duration.ZERO);

  /** {@code bool present | varint ttl | block value}, the last two only for a present value. */
  static final Codec<ShardWrite> CODEC =
      new Codec<>() {
        @Override
        public void write(ByteWriter out, ShardWrite write) {
          out.bool(write.value.isPresent());
          if (write.value.isPresent()) {
            out.varint(write.ttl.toMillis()).block(write.value.get());
          }
        }

        @Override
        public ShardWrite read(ByteReader in) {
          if (!in.bool()) {
            return DELETION;
          }
          Duration ttl = Duration.ofMillis(in.varint());
          return new ShardWrite(Optional.of(in.block()), ttl);
        }
      };

  static ShardWrite of(byte[] value) {
    return new ShardWrite(Optional.of(value), Duration.ZERO);
  }

  /** Adds this write of {@code key} to {@code transaction}. */
  void addTo(Transaction<byte[], byte[]> transaction, byte[] key) {
    byte[] stored = ShardKeyFormat.value(key);
    if (value.isEmpty()) {
      transaction.delete(stored);
    } else if (ttl.isZero()) {
      transaction.put(stored, value.get());
    } else {
      transaction.put(stored, value.get(), ttl);
    }
  }
}
