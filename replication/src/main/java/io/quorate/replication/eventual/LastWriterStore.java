package io.quorate.replication.eventual;

import static io.quorate.replication.calls.KeyValueConverter.required;

import io.quorate.core.Environment;
import io.quorate.core.NodeId;
import io.quorate.core.cluster.ClusterNode;
import io.quorate.core.codec.Codec;
import io.quorate.core.future.FutureCombinators;
import io.quorate.replication.Tag;
import io.quorate.replication.Versioned;
import io.quorate.replication.calls.StoreCallRunner;
import io.quorate.replication.local.store.Cell;
import io.quorate.replication.local.store.Key;
import io.quorate.replication.quorum.ReadOptions;
import io.quorate.replication.quorum.WriteOptions;
import java.io.InputStream;
import java.time.Duration;
import java.util.Collection;
import java.util.Optional;
import java.util.concurrent.CompletableFuture;
import java.util.function.BiConsumer;

/** The larger version wins. */
final class LastWriterStore<K, V> extends MemberStore<K, V> implements EventualStore<K, V> {
  private static final String KIND = "eventual";

  private LastWriterStore(
      Environment environment, Codec<K> keys, Codec<V> values, EventualOptions options) {
    super(environment, KIND, keys, values, options);
  }

  static <K, V> CompletableFuture<EventualStore<K, V>> open(
      Environment environment,
      Collection<NodeId> members,
      Codec<K> keys,
      Codec<V> values,
      EventualOptions options) {
    required("keys", keys);
    required("values", values);
    LastWriterStore<K, V> store = new LastWriterStore<>(environment, keys, values, options);
    return store
        .serve(members, new EventualOperations.LastWriter<>(store, keys, values))
        .thenApply(open -> store);
  }

  static <K, V> EventualStore<K, V> open(
      ClusterNode cluster, Codec<K> keys, Codec<V> values, EventualOptions options) {
    Environment environment = required("cluster", cluster).environment();
    LastWriterStore<K, V> store = new LastWriterStore<>(environment, keys, values, options);
    store.serve(cluster, new EventualOperations.LastWriter<>(store, keys, values));
    return store;
  }

  @Override
  public CompletableFuture<Versioned<V>> get(K key) {
    return get(key, EventualNode.TIMEOUT);
  }

  @Override
  public CompletableFuture<Versioned<V>> get(K key, ReadOptions options) {
    required("key", key);
    EventualNode.requireOne(required("options", options).consistency());
    return get(key, options.timeout());
  }

  private CompletableFuture<Versioned<V>> get(K key, Duration timeout) {
    Key its = values.keyOf(key);
    return begin(
        meters.reads(),
        timeout,
        0,
        result ->
            whenRead(
                node.read(its, result),
                result,
                cell -> read(its, cell.orElse(Cell.NONE), timeout, result)));
  }

  private void read(Key key, Cell cell, Duration timeout, CompletableFuture<Versioned<V>> result) {
    long nowMillis = node.clock().wallMillis();
    if (cell.isAbsentAt(nowMillis) || values.isReadAtOnce()) {
      FutureCombinators.complete(result, () -> values.versioned(key, cell, nowMillis));
    } else {
      FutureCombinators.pipe(
          node.calls().aside(timeout, "the codec", () -> values.versioned(key, cell, nowMillis)),
          result);
    }
  }

  @Override
  public CompletableFuture<Tag> put(K key, V value) {
    return put(key, value, EventualNode.TIMEOUT, Optional.empty());
  }

  @Override
  public CompletableFuture<Tag> put(K key, V value, WriteOptions options) {
    required("key", key);
    required("value", value);
    EventualNode.requireOne(required("options", options).consistency());
    return put(key, value, options.timeout(), options.timeToLive());
  }

  private CompletableFuture<Tag> put(
      K key, V value, Duration timeout, Optional<Duration> timeToLive) {
    return put(values.keyOf(key), values.bytesOf(value), timeout, timeToLive);
  }

  CompletableFuture<Tag> put(
      Key key, byte[] value, Duration timeout, Optional<Duration> timeToLive) {
    return beginWrite(
        key,
        timeout,
        value.length,
        result -> {
          values.requireCarried(key, value);
          long expiryMillis =
              timeToLive.map(ttl -> node.clock().wallMillis() + StoreCallRunner.millisOf(ttl)).orElse(0L);
          Cell cell = Cell.value(node.newTag(key), expiryMillis, value);
          write(key, cell, result, cell.tag());
        });
  }

  @Override
  public CompletableFuture<Optional<Tag>> delete(K key) {
    return delete(key, EventualNode.TIMEOUT);
  }

  @Override
  public CompletableFuture<Optional<Tag>> delete(K key, WriteOptions options) {
    required("key", key);
    EventualNode.requireOne(required("options", options).consistency());
    return delete(key, options.timeout());
  }

  private CompletableFuture<Optional<Tag>> delete(K key, Duration timeout) {
    Key its = values.keyOf(key);
    return beginWrite(
        its,
        timeout,
        0,
        result -> {
          boolean isAbsent =
              node.table()
                  .find(its)
                  .map(held -> held.isAbsentAt(node.clock().wallMillis()))
                  .orElse(true);
          // A value that this node does not know may be on its way: the tombstone is newer.
          Cell cell = Cell.tombstone(node.deletionTag(its));
          write(its, cell, result, isAbsent ? Optional.empty() : Optional.of(cell.tag()));
        });
  }

  /** Starts {@code work} once the version of {@code key}, which may be on disk, is in memory. */
  private <T> CompletableFuture<T> beginWrite(
      Key key, Duration timeout, long bytes, StoreCallRunner.Work<T> work) {
    return begin(
        meters.writes(),
        timeout,
        bytes,
        result -> {
          Runnable write =
              () -> {
                // An operation that has timed out was reported as having no effect.
                if (!result.isDone()) {
                  FutureCombinators.orFail(result, () -> work.begin(result));
                }
              };
          node.table().store().whenFound(key, write);
        });
  }

  @Override
  public CompletableFuture<Long> forEach(BiConsumer<? super K, ? super Versioned<V>> visitor) {
    required("visitor", visitor);
    return whenFilled(
        () ->
            scan()
                .forEach(
                    found -> {
                      K key = values.read(found.key());
                      Versioned<V> value =
                          values.versioned(found.key(), found.cell(), node.clock().wallMillis());
                      return () -> visitor.accept(key, value);
                    }));
  }

  @Override
  public CompletableFuture<Long> restore(InputStream in) {
    required("in", in);
    return whenOpen(
        () ->
            node.restore(
                in, (key, value, timeToLive) -> put(key, value, EventualNode.TIMEOUT, timeToLive)));
  }
}
