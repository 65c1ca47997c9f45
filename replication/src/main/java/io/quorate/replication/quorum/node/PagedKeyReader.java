package io.quorate.replication.quorum.node;

import io.quorate.core.Environment;
import io.quorate.core.callback.ReplyFuture;
import io.quorate.core.checksum.SplitMix;
import io.quorate.replication.Versioned;
import io.quorate.replication.calls.BulkOperationPacer;
import io.quorate.replication.calls.BulkOperationRunner;
import io.quorate.replication.local.store.Key;
import java.time.Duration;
import java.util.ArrayList;
import java.util.Collection;
import java.util.Collections;
import java.util.Iterator;
import java.util.LinkedHashMap;
import java.util.List;
import java.util.Map;
import java.util.concurrent.CompletableFuture;
import java.util.concurrent.atomic.AtomicInteger;
import java.util.concurrent.atomic.AtomicReference;
import java.util.function.BiConsumer;
import java.util.function.Function;
import java.util.function.IntConsumer;

/**
 * Reads the keys of one {@code getAll}. Each key has its own quorum, but the keys of a page share
 * the pacing, a future and the change of threads.
 */
final class PagedKeyReader<K, V> {
  /** The reads of a store. */
  interface Source<K, V> {
    Key encode(K key);

    /** Calls {@code reads} with the remaining timeout, once the store is open. */
    CompletableFuture<Void> whenOpen(Function<Duration, CompletableFuture<Void>> reads);

    /** Reports the size of the value, and then the result, on any thread. */
    void read(Key key, Duration timeout, IntConsumer size, BiConsumer<Versioned<V>, Throwable> end);
  }

  private final Environment environment;
  private final Source<K, V> source;
  private final BulkOperationPacer pace;
  private final Map<K, Versioned<V>> found = new LinkedHashMap<>();

  /**
   * The entries of {@link #found} in the order of their reads. A value is null until it is read.
   */
  private final List<Map.Entry<K, Versioned<V>>> entries;

  PagedKeyReader(
      Environment environment,
      Source<K, V> source,
      BulkOperationPacer pace,
      Collection<? extends K> keys) {
    this.environment = environment;
    this.source = source;
    this.pace = pace;
    keys.forEach(key -> found.put(key, null));
    this.entries = new ArrayList<>(found.entrySet());
    // Neighbours in a caller's list have similar sizes. In this order, the mean predicts the rest.
    for (int i = entries.size() - 1; i > 0; i--) {
      Collections.swap(entries, i, Math.floorMod(SplitMix.mix(i), i + 1));
    }
  }

  CompletableFuture<Map<K, Versioned<V>>> readAll() {
    return BulkOperationRunner.each(
            new PageIterator(),
            pace,
            (List<Map.Entry<K, Versioned<V>>> page) ->
                pace.readPatiently(page.size(), size -> readMissing(page, size)))
        .thenApply(read -> Collections.synchronizedMap(found));
  }

  private CompletableFuture<Void> readMissing(
      List<Map.Entry<K, Versioned<V>>> page, IntConsumer size) {
    List<Map.Entry<K, Versioned<V>>> missing =
        page.stream().filter(entry -> entry.getValue() == null).toList();
    List<Key> keys = missing.stream().map(entry -> source.encode(entry.getKey())).toList();
    return source.whenOpen(timeout -> read(missing, keys, timeout, size));
  }

  private CompletableFuture<Void> read(
      List<Map.Entry<K, Versioned<V>>> page, List<Key> keys, Duration timeout, IntConsumer size) {
    ReplyFuture<Void> ended = new ReplyFuture<>(environment);
    AtomicInteger left = new AtomicInteger(page.size());
    AtomicReference<Throwable> firstFailure = new AtomicReference<>();
    for (int i = 0; i < page.size(); i++) {
      Map.Entry<K, Versioned<V>> entry = page.get(i);
      source.read(
          keys.get(i),
          timeout,
          size,
          (value, failure) -> {
            if (failure == null) {
              entry.setValue(value);
            } else {
              firstFailure.compareAndSet(null, failure);
            }
            if (left.decrementAndGet() == 0) {
              ended.settle(null, firstFailure.get());
            }
          });
    }
    return ended;
  }

  /** Cuts each page when it is due, since its size depends on the values read until then. */
  private final class PageIterator implements Iterator<List<Map.Entry<K, Versioned<V>>>> {
    private int next;

    @Override
    public boolean hasNext() {
      return next < entries.size();
    }

    @Override
    public List<Map.Entry<K, Versioned<V>>> next() {
      int from = next;
      next = Math.min(entries.size(), from + pace.pageSize());
      return entries.subList(from, next);
    }
  }
}
