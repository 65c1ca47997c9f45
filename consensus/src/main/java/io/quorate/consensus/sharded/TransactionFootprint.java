package io.quorate.consensus.sharded;

import io.quorate.consensus.store.ConsistentStore;
import io.quorate.consensus.store.Transaction;
import java.util.Optional;
import java.util.SortedMap;
import java.util.SortedSet;
import java.util.TreeMap;
import java.util.TreeSet;
import java.util.function.ToIntFunction;

/**
 * The reads and writes of a transaction.
 *
 * @param reads the version of each key that was read; empty if the key had no value
 * @param held the version of the lock on each key that is locked before the function runs; {@link
 *     #NOT_LOCKED} if it is not locked yet
 */
record TransactionFootprint(
    SortedMap<byte[], Optional<Long>> reads,
    SortedMap<byte[], ShardWrite> writes,
    SortedMap<byte[], Long> held) {
  static final long NOT_LOCKED = 0;

  static TransactionFootprint empty() {
    return new TransactionFootprint(
        new TreeMap<>(TransactionCommitter.ORDER),
        new TreeMap<>(TransactionCommitter.ORDER),
        new TreeMap<>(TransactionCommitter.ORDER));
  }

  /** The same keys, all of which are to be locked and none of which is read or written. */
  TransactionFootprint toLock() {
    TransactionFootprint keys = empty();
    keys().keySet().forEach(key -> keys.held.put(key, NOT_LOCKED));
    return keys;
  }

  /** All keys, with the write of each that is not only read or locked. */
  SortedMap<byte[], Optional<ShardWrite>> keys() {
    SortedSet<byte[]> all = new TreeSet<>(TransactionCommitter.ORDER);
    all.addAll(reads.keySet());
    all.addAll(writes.keySet());
    all.addAll(held.keySet());
    SortedMap<byte[], Optional<ShardWrite>> keys = new TreeMap<>(TransactionCommitter.ORDER);
    all.forEach(key -> keys.put(key, Optional.ofNullable(writes.get(key))));
    return keys;
  }

  /** Begins a command that changes nothing unless all keys are as the transaction expects them. */
  Transaction<byte[], byte[]> check(ConsistentStore<byte[], byte[]> shard) {
    Transaction<byte[], byte[]> transaction = shard.transaction();
    for (byte[] key : keys().keySet()) {
      long lock = held.getOrDefault(key, NOT_LOCKED);
      if (lock == NOT_LOCKED) {
        transaction.ifAbsent(ShardKeyFormat.lock(key));
      } else {
        transaction.ifVersion(ShardKeyFormat.lock(key), lock);
      }
    }
    reads.forEach((key, version) -> KeyExpectation.unchanged(version).addTo(transaction, key));
    return transaction;
  }

  /** Divides this footprint among the shards of its keys. */
  SortedMap<Integer, TransactionFootprint> byShard(ToIntFunction<byte[]> shardOf) {
    SortedMap<Integer, TransactionFootprint> parts = new TreeMap<>();
    for (byte[] key : keys().keySet()) {
      TransactionFootprint part =
          parts.computeIfAbsent(shardOf.applyAsInt(key), shard -> TransactionFootprint.empty());
      copy(reads, part.reads, key);
      copy(writes, part.writes, key);
      copy(held, part.held, key);
    }
    return parts;
  }

  private static <T> void copy(SortedMap<byte[], T> from, SortedMap<byte[], T> to, byte[] key) {
    T value = from.get(key);
    if (value != null) {
      to.put(key, value);
    }
  }
}
