package io.quorate.replication.scan;

import io.quorate.core.NodeId;
import io.quorate.core.admin.Recoverable;
import io.quorate.core.admin.Report;
import io.quorate.core.admin.keys.KeyActionHandler;
import io.quorate.core.codec.Codec;
import io.quorate.replication.Tag;
import io.quorate.replication.local.store.Key;
import io.quorate.replication.quorum.KeyValue;
import java.io.InputStream;
import java.io.OutputStream;
import java.time.Duration;
import java.util.Optional;
import java.util.concurrent.CompletableFuture;
import java.util.concurrent.Executor;
import java.util.function.BiConsumer;
import java.util.function.Consumer;

/** The actions and the backup of a {@link KeyValue} store, for operators. */
public abstract class KeyValueActions<K, V> extends KeyActionHandler<K, V> {
  private final KeyValue<K, V> store;

  private final Codec<K> keys;
  private final Codec<V> values;
  private final Executor callbacks;

  protected KeyValueActions(
      KeyValue<K, V> store, Codec<K> keys, Codec<V> values, Executor callbacks) {
    super(keys, values);
    this.store = store;
    this.keys = keys;
    this.values = values;
    this.callbacks = callbacks;
  }

  @Override
  public Optional<Recoverable> recoverable() {
    return Optional.of(
        new KeyRecovery<K, V>(callbacks, keys, values) {
          @Override
          protected CompletableFuture<KeyValueScan> scan(boolean complete) {
            return KeyValueActions.this.scan(complete);
          }

          @Override
          protected CompletableFuture<Long> save(OutputStream out, Consumer<NodeId> unread) {
            return KeyValueActions.this.save(out, unread);
          }

          @Override
          protected CompletableFuture<Optional<V>> get(K key) {
            return KeyValueActions.this.get(key);
          }

          @Override
          protected CompletableFuture<?> delete(K key, boolean isRecent) {
            return KeyValueActions.this.delete(key, isRecent);
          }

          @Override
          protected CompletableFuture<Tag> overwrite(
              Key key, byte[] value, Optional<Duration> timeToLive, boolean isRecent) {
            return KeyValueActions.this.overwrite(key, value, timeToLive, isRecent);
          }
        });
  }

  /** See {@link KeyRecovery#scan}. */
  protected abstract CompletableFuture<KeyValueScan> scan(boolean complete);

  /** See {@link KeyRecovery#overwrite}. */
  protected abstract CompletableFuture<Tag> overwrite(
      Key key, byte[] value, Optional<Duration> timeToLive, boolean isRecent);

  /** See {@link KeyRecovery#delete}. */
  protected CompletableFuture<?> delete(K key, boolean isRecent) {
    return store.delete(key);
  }

  /** See {@link KeyRecovery#save}. */
  protected abstract CompletableFuture<Long> save(OutputStream out, Consumer<NodeId> unread);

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
    return save(out, node -> {});
  }

  @Override
  public CompletableFuture<Long> restore(InputStream in) {
    return store.restore(in);
  }
}
