package io.quorate.consensus.sharded;

import io.quorate.core.MemoryBudget;
import io.quorate.core.RefusedException;
import java.time.Duration;
import java.util.Optional;
import java.util.SortedMap;
import java.util.TreeMap;
import java.util.concurrent.CompletableFuture;

/**
 * Reads and writes any keys of a {@link ShardedStore} as if no other operation took place at the
 * same time. Nothing is written before the function of the transaction has returned. Thread-safe.
 *
 * <p>In a transaction over several shards, the keys and values of each shard must fit into Raft's
 * {@code maxCommandBytes}, with each key's size counted three times. The keys of all shards
 * together must fit into the same size. A function that takes more than two seconds does not commit
 * while other operations keep changing its keys. A value may expire between its read and the
 * commit.
 *
 * <p>One of the shards records whether the transaction commits. While that shard has no quorum, the
 * keys that the transaction has locked in other shards cannot be read or written. If the caller
 * dies, the shards complete or undo its transaction within about three seconds. No such transaction
 * can begin while one of its shards is out of memory or disk space.
 *
 * @see ShardedStore#transact
 */
public final class ShardTransaction<K, V> {
  private final StoreCodecs<K, V> codecs;
  private final TransactionReads reads;
  private final PessimisticLocks pessimisticLocks;
  private final SortedMap<byte[], ShardWrite> writes = new TreeMap<>(TransactionCommitter.ORDER);
  private boolean ended;

  ShardTransaction(
      StoreCodecs<K, V> codecs, TransactionReads reads, PessimisticLocks pessimisticLocks) {
    this.codecs = codecs;
    this.reads = reads;
    this.pessimisticLocks = pessimisticLocks;
  }

  /**
   * Returns the value of {@code key}, including a change by this transaction. Fails with a {@link
   * RefusedException}, and so does the transaction, if the reads of all open transactions exceed a
   * quarter of the {@link MemoryBudget}.
   */
  public CompletableFuture<Optional<V>> get(K key) {
    byte[] bytes = codecs.existingKey(key);
    ShardWrite write;
    synchronized (this) {
      requireOpen();
      write = writes.get(bytes);
    }
    return write != null
        ? CompletableFuture.completedFuture(write.value().map(codecs::value))
        : codecs.reply(reads.get(bytes), found -> found.map(is -> codecs.value(is.value())));
  }

  public void put(K key, V value) {
    writeValue(codecs.newKey(key), value, Duration.ZERO);
  }

  /**
   * Writes a value that expires.
   *
   * @param ttl at least 1 ms; begins when the transaction has been committed
   */
  public void put(K key, V value, Duration ttl) {
    writeValue(codecs.newKey(key), value, ShardedStore.requireTtl(ttl));
  }

  /** Keeps the unknown fields of a value that this transaction has read. */
  private void writeValue(byte[] key, V value, Duration ttl) {
    byte[] next = codecs.encode(value);
    byte[] whole =
        reads.known(key).map(former -> codecs.unknownFields.merge(former, next)).orElse(next);
    write(key, new ShardWrite(Optional.of(whole), ttl));
  }

  public void delete(K key) {
    write(codecs.existingKey(key), ShardWrite.DELETION);
  }

  private synchronized void write(byte[] key, ShardWrite write) {
    requireOpen();
    writes.put(key, write);
  }

  private void requireOpen() {
    if (ended) {
      throw new IllegalStateException(
          "the transaction has ended: complete the returned future after all reads and writes");
    }
  }

  /** The failure of this transaction, if its reads did not fit into memory. */
  Optional<Throwable> refusal() {
    return reads.refusal();
  }

  /** Ends this transaction and returns its reads and writes. */
  synchronized TransactionFootprint end() {
    ended = true;
    return new TransactionFootprint(reads.end(), writes, pessimisticLocks.locks());
  }
}
