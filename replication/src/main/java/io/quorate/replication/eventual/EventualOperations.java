package io.quorate.replication.eventual;

import io.quorate.core.NodeId;
import io.quorate.core.admin.Operable;
import io.quorate.core.admin.Recoverable;
import io.quorate.core.admin.Report;
import io.quorate.core.admin.checks.WriteHandoff;
import io.quorate.core.codec.Codec;
import io.quorate.replication.Tag;
import io.quorate.replication.local.store.Key;
import io.quorate.replication.scan.KeyRecovery;
import io.quorate.replication.scan.KeyValueActions;
import io.quorate.replication.scan.KeyValueScan;
import java.io.InputStream;
import java.io.OutputStream;
import java.time.Duration;
import java.util.List;
import java.util.Optional;
import java.util.SortedSet;
import java.util.concurrent.CompletableFuture;
import java.util.function.Consumer;

/** The reports and the actions of the two kinds of eventually consistent stores. */
final class EventualOperations {
  private EventualOperations() {}

  /** The operations of a store in which the last write wins. */
  static final class LastWriter<K, V> extends KeyValueActions<K, V>
      implements Operable.Movable, WriteHandoff {
    private final LastWriterStore<K, V> store;

    LastWriter(LastWriterStore<K, V> store, Codec<K> keys, Codec<V> values) {
      super(store, keys, values, store.callbacks());
      this.store = store;
    }

    @Override
    protected CompletableFuture<Tag> overwrite(
        Key key, byte[] value, Optional<Duration> timeToLive, boolean isRecent) {
      return store.put(key, value, EventualNode.TIMEOUT, timeToLive);
    }

    @Override
    protected CompletableFuture<KeyValueScan> scan(boolean complete) {
      return store.scanWhenOpen(complete);
    }

    @Override
    public CompletableFuture<Report> report() {
      return store.report();
    }

    @Override
    public CompletableFuture<?> handOffWrites() {
      return store.handOffWrites();
    }

    @Override
    public boolean isMovable() {
      return store.isStandalone();
    }

    @Override
    public CompletableFuture<?> use(SortedSet<NodeId> nodes) {
      return store.node.follow(nodes, List.of());
    }

    @Override
    protected CompletableFuture<Long> save(OutputStream out, Consumer<NodeId> unread) {
      return store.backupAfterRepair(out, unread);
    }
  }

  /** The operations of a store that merges values, which therefore cannot be overwritten. */
  record Merging<K, V>(JoiningStore<K, V> store, Codec<K> keys, Codec<V> values)
      implements Operable.Movable, WriteHandoff {
    @Override
    public Optional<Recoverable> recoverable() {
      return Optional.of(
          new KeyRecovery<K, V>(store.callbacks(), keys, values) {
            @Override
            protected CompletableFuture<KeyValueScan> scan(boolean complete) {
              return store.scanWhenOpen(complete);
            }

            @Override
            protected CompletableFuture<Long> save(OutputStream out, Consumer<NodeId> unread) {
              return store.backupAfterRepair(out, unread);
            }

            @Override
            protected CompletableFuture<Optional<V>> get(K key) {
              return store.find(key);
            }

            @Override
            protected CompletableFuture<?> delete(K key, boolean isRecent) {
              return store.delete(key);
            }

            @Override
            protected CompletableFuture<Tag> overwrite(
                Key key, byte[] value, Optional<Duration> timeToLive, boolean isRecent) {
              return store.overwrite(key, value, timeToLive);
            }

            @Override
            protected boolean overwrites() {
              return false;
            }
          });
    }

    @Override
    public CompletableFuture<Report> report() {
      return store.report();
    }

    @Override
    public CompletableFuture<?> handOffWrites() {
      return store.handOffWrites();
    }

    @Override
    public boolean isMovable() {
      return store.isStandalone();
    }

    @Override
    public CompletableFuture<?> use(SortedSet<NodeId> nodes) {
      return store.node.follow(nodes, List.of());
    }

    @Override
    public CompletableFuture<Long> backup(OutputStream out, Report arguments) {
      return store.backupAfterRepair(out, node -> {});
    }

    @Override
    public CompletableFuture<Long> restore(InputStream in) {
      return store.restore(in);
    }
  }
}
