package io.quorate.replication.scan;

import io.quorate.core.admin.Report;
import io.quorate.core.admin.keys.KeyActions;
import io.quorate.core.codec.Codec;
import io.quorate.replication.quorum.KeyValue;
import java.io.InputStream;
import java.io.OutputStream;
import java.util.Optional;
import java.util.concurrent.CompletableFuture;
import java.util.function.BiConsumer;

/** The actions and the backup of a {@link KeyValue} store, for operators. */
public abstract class KeyValueActions<K, V> extends KeyActions<K, V> {
  private final KeyValue<K, V> store;

  protected KeyValueActions(KeyValue<K, V> store, Codec<K> keys, Codec<V> values) {
    super(keys, values);
    this.store = store;
  }

  @Override
  protected CompletableFuture<Optional<V>> get(K key) {
    return store.get(key).thenApply(found -> found.value());
  }

  @Override
  protected CompletableFuture<?> put(K key, V value) {
    return store.put(key, value);
  }

  @Override
  protected CompletableFuture<?> delete(K key) {
    return store.delete(key);
  }

  @Override
  protected CompletableFuture<?> visit(byte[] prefix, BiConsumer<K, V> visitor) {
    return store.forEach((key, found) -> visitor.accept(key, found.value().orElseThrow()));
  }

  @Override
  public CompletableFuture<Long> backup(OutputStream out, Report arguments) {
    return store.backup(out);
  }

  @Override
  public CompletableFuture<Long> restore(InputStream in) {
    return store.restore(in);
  }
}
