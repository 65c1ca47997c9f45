package io.quorate.replication.quorum;

import static io.quorate.replication.calls.KeyValueConverter.required;

import io.quorate.replication.Tag;
import io.quorate.replication.Versioned;
import io.quorate.replication.calls.BulkOperationRunner;
import java.io.InputStream;
import java.io.OutputStream;
import java.time.Duration;
import java.util.AbstractMap.SimpleImmutableEntry;
import java.util.ArrayList;
import java.util.Collection;
import java.util.Collections;
import java.util.LinkedHashMap;
import java.util.List;
import java.util.Map;
import java.util.Optional;
import java.util.concurrent.CompletableFuture;
import java.util.function.BiConsumer;
import java.util.function.Function;

/**
 * The operations that all replicated maps of this library support, and that another database can
 * provide instead: reading, writing and deleting single keys. Programs based on this interface can
 * change the store without changing code.
 *
 * <p>Each operation has a deadline, and its future completes by then. A failure is a {@link
 * io.quorate.core.RefusedException} (no effect, now or later, as for every failed read) or an
 * {@link io.quorate.core.IndeterminateException} (the write may have taken effect, or may do so at
 * any later time). Invalid arguments are reported by an exception from the call. Thread-safe.
 *
 * <p>A simple loop may start any number of operations: the store makes the thread wait if it is far
 * ahead.
 *
 * <p>A store rejects an unsupported {@link Consistency} with an {@link IllegalArgumentException}.
 * Methods without options use the store's own default.
 *
 * <p>{@code KeyValueConformance} in {@code quorate-replication-testkit} tests an implementation.
 */
public interface KeyValue<K, V> extends AutoCloseable {
  /**
   * Reads a key. An absent key has an empty value, and a tag if the store still has its tombstone.
   */
  CompletableFuture<Versioned<V>> get(K key, ReadOptions options);

  /** Reads with the store's defaults. */
  CompletableFuture<Versioned<V>> get(K key);

  /**
   * Writes a key; completes with the version, which reads of this write return too.
   *
   * @throws IllegalArgumentException if the encoded key is empty, or the value is too long
   */
  CompletableFuture<Tag> put(K key, V value, WriteOptions options);

  /** Writes with the store's defaults and without expiry. */
  CompletableFuture<Tag> put(K key, V value);

  /**
   * Writes a value that expires after {@code ttl}, at {@code QUORUM} unless the store has another
   * default.
   *
   * @param ttl at least 1 ms; see {@link WriteOptions#timeToLive}
   * @since 0.5.0
   */
  default CompletableFuture<Tag> put(K key, V value, Duration ttl) {
    return put(
        key, value, WriteOptions.at(Consistency.QUORUM).withTimeToLive(required("ttl", ttl)));
  }

  /**
   * Deletes a key; completes with the version of the deletion, or empty if the store knew that the
   * key was absent.
   */
  CompletableFuture<Optional<Tag>> delete(K key, WriteOptions options);

  /** Deletes with the store's defaults. */
  CompletableFuture<Optional<Tag>> delete(K key);

  /**
   * Writes many keys, several at a time, with the store's defaults and without expiry. Completes
   * when all are written. After a failed write no further one is started, and the future fails with
   * its exception. That is a refusal only if no write at all has taken effect.
   *
   * @param entries is copied, but its keys and values must not change until the future completes
   */
  default CompletableFuture<Void> putAll(Map<? extends K, ? extends V> entries) {
    return BulkOperationRunner.write(
        copyOf(entries), entry -> put(entry.getKey(), entry.getValue()));
  }

  /**
   * As {@link #putAll(Map)}, with {@code options} for each write: the time-out applies to one
   * write, and the time to live begins with that write.
   */
  default CompletableFuture<Void> putAll(
      Map<? extends K, ? extends V> entries, WriteOptions options) {
    required("options", options);
    return BulkOperationRunner.write(
        copyOf(entries), entry -> put(entry.getKey(), entry.getValue(), options));
  }

  private List<Map.Entry<K, V>> copyOf(Map<? extends K, ? extends V> entries) {
    List<Map.Entry<K, V>> copy = new ArrayList<>(required("entries", entries).size());
    entries.forEach((key, value) -> copy.add(new SimpleImmutableEntry<>(key, value)));
    return copy;
  }

  /**
   * Reads many keys, several at a time, with the store's defaults. Fails if one read fails.
   *
   * @param keys is copied, but the keys themselves must not change until the future completes
   */
  default CompletableFuture<Map<K, Versioned<V>>> getAll(Collection<? extends K> keys) {
    return getEach(keys, this::get);
  }

  /** As {@link #getAll(Collection)}, with {@code options} for each read. */
  default CompletableFuture<Map<K, Versioned<V>>> getAll(
      Collection<? extends K> keys, ReadOptions options) {
    required("options", options);
    return getEach(keys, key -> get(key, options));
  }

  private CompletableFuture<Map<K, Versioned<V>>> getEach(
      Collection<? extends K> keys, Function<K, CompletableFuture<Versioned<V>>> get) {
    Map<K, Versioned<V>> found = Collections.synchronizedMap(new LinkedHashMap<>());
    List<K> wanted = new ArrayList<>(required("keys", keys));
    wanted.forEach(key -> found.put(key, Versioned.absent()));
    return BulkOperationRunner.each(
            wanted, (K key) -> get.apply(key).thenAccept(its -> found.put(key, its)))
        .thenApply(read -> found);
  }

  /**
   * Calls {@code visitor} for every key that has a value, in no particular order, and completes
   * with the number of keys. The store stays in use: a key that is written or deleted during the
   * visit may or may not be included; all others are visited once.
   *
   * <p>The visitor runs outside the event loops, one call at a time, and may block: the next keys
   * are fetched after it has processed the previous ones. An exception ends the visit and fails the
   * future. Unreadable keys are skipped; the future then fails at the end, with a {@link
   * io.quorate.core.RefusedException} that names them.
   *
   * <p>A store that cannot list its keys fails with {@link UnsupportedOperationException}.
   */
  default CompletableFuture<Long> forEach(BiConsumer<? super K, ? super Versioned<V>> visitor) {
    return BulkOperationRunner.unsupported("telling all keys");
  }

  /** Counts the keys that have a value. Otherwise like {@link #forEach}. */
  default CompletableFuture<Long> count() {
    return BulkOperationRunner.unsupported("counting keys");
  }

  /**
   * Writes all keys and values to {@code out}, while the store is in use, and completes with their
   * number. Otherwise like {@link #forEach}. The stream stays open.
   */
  default CompletableFuture<Long> backup(OutputStream out) {
    return BulkOperationRunner.unsupported("a backup");
  }

  /**
   * Writes the contents of a {@link #backup}, which may come from another store or a cluster of a
   * different size. Existing keys are overwritten, others stay; expired items are skipped.
   * Completes with the number of keys. After a failure some keys are written, and the call may be
   * repeated.
   */
  default CompletableFuture<Long> restore(InputStream in) {
    return BulkOperationRunner.unsupported("restoring a backup");
  }

  /**
   * Completes once the store is ready: a read or write with its defaults then succeeds if no
   * failure occurs meanwhile. The store can be used earlier, but operations may fail. Waits while
   * an operator can recover the store, and fails if the store cannot become ready.
   */
  default CompletableFuture<Void> ready() {
    return CompletableFuture.completedFuture(null);
  }

  /** Stops accepting operations and releases all resources. Idempotent. */
  @Override
  void close();
}
