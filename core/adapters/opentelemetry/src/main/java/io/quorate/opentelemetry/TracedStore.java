package io.quorate.opentelemetry;

import io.opentelemetry.api.OpenTelemetry;
import io.opentelemetry.api.trace.SpanBuilder;
import io.opentelemetry.api.trace.SpanKind;
import io.opentelemetry.api.trace.Tracer;
import io.quorate.replication.Tag;
import io.quorate.replication.Versioned;
import io.quorate.replication.quorum.KeyValue;
import io.quorate.replication.quorum.ReadOptions;
import io.quorate.replication.quorum.WriteOptions;
import java.io.InputStream;
import java.io.OutputStream;
import java.time.Duration;
import java.util.Collection;
import java.util.Map;
import java.util.Objects;
import java.util.Optional;
import java.util.concurrent.CompletableFuture;
import java.util.function.BiConsumer;

/**
 * A store whose operations are spans: {@code get profiles}, {@code put profiles}, {@code delete
 * profiles}. Keys and values are not recorded. Closing it closes the store.
 */
public final class TracedStore<K, V> implements KeyValue<K, V> {
  private final KeyValue<K, V> store;
  private final String name;
  private final Tracer tracer;

  /**
   * Traces all calls through this object.
   *
   * @param name the name of the store in spans
   */
  public TracedStore(KeyValue<K, V> store, String name, OpenTelemetry openTelemetry) {
    this.store = Objects.requireNonNull(store, "store");
    this.name = Objects.requireNonNull(name, "name");
    this.tracer = openTelemetry.getTracer(TracedStore.class.getPackageName());
  }

  @Override
  public CompletableFuture<Versioned<V>> get(K key, ReadOptions options) {
    return AsyncSpanRecorder.around(span("get"), () -> store.get(key, options));
  }

  @Override
  public CompletableFuture<Versioned<V>> get(K key) {
    return AsyncSpanRecorder.around(span("get"), () -> store.get(key));
  }

  @Override
  public CompletableFuture<Tag> put(K key, V value, WriteOptions options) {
    return AsyncSpanRecorder.around(span("put"), () -> store.put(key, value, options));
  }

  @Override
  public CompletableFuture<Tag> put(K key, V value) {
    return AsyncSpanRecorder.around(span("put"), () -> store.put(key, value));
  }

  @Override
  public CompletableFuture<Tag> put(K key, V value, Duration ttl) {
    return AsyncSpanRecorder.around(span("put"), () -> store.put(key, value, ttl));
  }

  @Override
  public CompletableFuture<Optional<Tag>> delete(K key, WriteOptions options) {
    return AsyncSpanRecorder.around(span("delete"), () -> store.delete(key, options));
  }

  @Override
  public CompletableFuture<Optional<Tag>> delete(K key) {
    return AsyncSpanRecorder.around(span("delete"), () -> store.delete(key));
  }

  @Override
  public CompletableFuture<Void> putAll(Map<? extends K, ? extends V> entries) {
    return AsyncSpanRecorder.around(span("put all"), () -> store.putAll(entries));
  }

  @Override
  public CompletableFuture<Void> putAll(
      Map<? extends K, ? extends V> entries, WriteOptions options) {
    return AsyncSpanRecorder.around(span("put all"), () -> store.putAll(entries, options));
  }

  @Override
  public CompletableFuture<Map<K, Versioned<V>>> getAll(Collection<? extends K> keys) {
    return AsyncSpanRecorder.around(span("get all"), () -> store.getAll(keys));
  }

  @Override
  public CompletableFuture<Map<K, Versioned<V>>> getAll(
      Collection<? extends K> keys, ReadOptions options) {
    return AsyncSpanRecorder.around(span("get all"), () -> store.getAll(keys, options));
  }

  @Override
  public CompletableFuture<Long> forEach(BiConsumer<? super K, ? super Versioned<V>> visitor) {
    return AsyncSpanRecorder.around(span("for each"), () -> store.forEach(visitor));
  }

  @Override
  public CompletableFuture<Long> count() {
    return AsyncSpanRecorder.around(span("count"), store::count);
  }

  @Override
  public CompletableFuture<Long> backup(OutputStream out) {
    return AsyncSpanRecorder.around(span("backup"), () -> store.backup(out));
  }

  @Override
  public CompletableFuture<Long> restore(InputStream in) {
    return AsyncSpanRecorder.around(span("restore"), () -> store.restore(in));
  }

  @Override
  public CompletableFuture<Void> ready() {
    return store.ready();
  }

  @Override
  public void close() {
    store.close();
  }

  private SpanBuilder span(String operation) {
    return tracer
        .spanBuilder(operation + " " + name)
        .setSpanKind(SpanKind.CLIENT)
        .setAttribute("db.system.name", "quorate")
        .setAttribute("db.operation.name", operation)
        .setAttribute("db.collection.name", name);
  }
}
