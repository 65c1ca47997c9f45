package io.quorate.replication.eventual;

import static io.quorate.replication.calls.Values.required;

import io.quorate.core.Environment;
import io.quorate.core.NodeId;
import io.quorate.core.codec.Codec;
import io.quorate.replication.Tag;
import io.quorate.replication.Versioned;
import io.quorate.replication.calls.Calls;
import io.quorate.replication.calls.Values;
import io.quorate.replication.local.Cell;
import io.quorate.replication.local.Key;
import io.quorate.replication.quorum.ReadOptions;
import io.quorate.replication.quorum.WriteOptions;
import java.io.InputStream;
import java.time.Duration;
import java.util.Collection;
import java.util.Optional;
import java.util.concurrent.CompletableFuture;
import java.util.function.BiConsumer;

/** The larger version wins. */
final class LastWriterStore<K, V> extends MemberStore implements EventualStore<K, V> {
  private final Values<K, V> values;

  private LastWriterStore(EventualNode node, Values<K, V> values) {
    super(node);
    this.values = values;
  }

  static <K, V> CompletableFuture<EventualStore<K, V>> open(
      Environment environment,
      Collection<NodeId> members,
      Codec<K> keys,
      Codec<V> values,
      EventualOptions options) {
    required("keys", keys);
    required("values", values);
    return EventualNode.open(environment, members, options, "eventual")
        .thenApply(
            node -> {
              LastWriterStore<K, V> store =
                  new LastWriterStore<>(
                      node,
                      new Values<>(keys, values, options.maxValueBytes(), node.maxPayloadBytes()));
              store.register(
                  environment,
                  "eventual",
                  options,
                  new EventualOperations.LastWriter<>(store, keys, values));
              return store;
            });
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
    return node.calls()
        .begin(
            timeout,
            result ->
                node.table()
                    .read(its)
                    .whenComplete(
                        Calls.guarding(
                            result,
                            (cell, failure) -> {
                              if (failure != null) {
                                result.completeExceptionally(damaged(failure));
                              } else {
                                read(its, cell.orElse(Cell.NONE), timeout, result);
                              }
                            })));
  }

  private void read(Key key, Cell cell, Duration timeout, CompletableFuture<Versioned<V>> result) {
    long nowMillis = node.clock().wallMillis();
    if (cell.isAbsentAt(nowMillis) || values.isReadAtOnce()) {
      Calls.complete(result, () -> values.versioned(key, cell, nowMillis));
    } else {
      Calls.pipe(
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

  private CompletableFuture<Tag> put(
      Key key, byte[] value, Duration timeout, Optional<Duration> timeToLive) {
    return node.calls()
        .begin(
            timeout,
            value.length,
            result -> {
              values.requireCarried(key, value);
              long expiryMillis =
                  timeToLive.map(ttl -> node.clock().wallMillis() + Calls.millisOf(ttl)).orElse(0L);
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
    return node.calls()
        .begin(
            timeout,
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

  @Override
  public CompletableFuture<Long> forEach(BiConsumer<? super K, ? super Versioned<V>> visitor) {
    required("visitor", visitor);
    return scan()
        .forEach(
            found -> {
              K key = values.read(found.key());
              Versioned<V> value =
                  values.versioned(found.key(), found.cell(), node.clock().wallMillis());
              return () -> visitor.accept(key, value);
            });
  }

  @Override
  public CompletableFuture<Long> restore(InputStream in) {
    return node.restore(
            (key, value, timeToLive) -> put(key, value, EventualNode.TIMEOUT, timeToLive))
        .from(required("in", in));
  }
}
