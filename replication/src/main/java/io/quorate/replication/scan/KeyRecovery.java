package io.quorate.replication.scan;

import io.quorate.core.NodeId;
import io.quorate.core.admin.Operable;
import io.quorate.core.admin.Recoverable;
import io.quorate.core.admin.Report;
import io.quorate.core.callback.Futures;
import io.quorate.core.callback.Steps;
import io.quorate.core.codec.Codec;
import io.quorate.replication.local.Key;
import java.io.IOException;
import java.io.InputStream;
import java.io.OutputStream;
import java.util.ArrayList;
import java.util.Arrays;
import java.util.Collection;
import java.util.List;
import java.util.Optional;
import java.util.Set;
import java.util.concurrent.CompletableFuture;
import java.util.concurrent.ConcurrentSkipListSet;
import java.util.concurrent.Executor;
import java.util.concurrent.atomic.AtomicReference;
import java.util.function.Consumer;

/**
 * Compares and replaces the keys of a store without a leader. Such a store has no snapshots, so its
 * backup reads the keys while they change.
 */
public abstract class KeyRecovery<K, V> implements Recoverable {
  private static final int ITEMS_AT_ONCE = 256;
  private static final int BYTES_AT_ONCE = 1 << 20;

  private final Executor executor;
  private final Operable component;
  private final Codec<K> keys;
  private final Codec<V> values;

  /**
   * Creates the recovery of {@code component}; its codecs and streams are used on {@code executor}.
   */
  protected KeyRecovery(Executor executor, Operable component, Codec<K> keys, Codec<V> values) {
    this.executor = executor;
    this.component = component;
    this.keys = keys;
    this.values = values;
  }

  /** A scan of the store; if {@code complete}, it must find the writes of all nodes. */
  protected abstract CompletableFuture<Scan> scan(boolean complete);

  /** Writes a backup, and passes each node whose writes it could not read to {@code unread}. */
  protected abstract CompletableFuture<Long> save(OutputStream out, Consumer<NodeId> unread);

  protected abstract CompletableFuture<Optional<V>> get(K key);

  protected abstract CompletableFuture<?> delete(K key);

  /** Returns false if a restore merges values, and so never takes one back. */
  protected boolean overwrites() {
    return true;
  }

  @Override
  public CompletableFuture<Snapshot> secure(Report arguments) {
    Set<NodeId> unread = new ConcurrentSkipListSet<>();
    return CompletableFuture.completedFuture(
        new Snapshot() {
          @Override
          public CompletableFuture<Long> writeTo(OutputStream out) {
            return save(out, unread::add);
          }

          @Override
          public Collection<NodeId> unreadNodes() {
            return unread;
          }
        });
  }

  @Override
  public CompletableFuture<Long> count(Report arguments) {
    return scan(false).thenCompose(Scan::count);
  }

  @Override
  public CompletableFuture<Comparison> compare(InputStream in, Report arguments) {
    AtomicReference<Comparison> sum = new AtomicReference<>(Comparison.NONE);
    return Steps.repeat(executor, new Backup.Reader(in), reader -> compareSome(reader, sum))
        .thenApply(done -> sum.get());
  }

  private CompletableFuture<Optional<Backup.Reader>> compareSome(
      Backup.Reader reader, AtomicReference<Comparison> sum) throws IOException {
    List<CompletableFuture<?>> reads = new ArrayList<>();
    for (long bytes = 0; reads.size() < ITEMS_AT_ONCE && bytes < BYTES_AT_ONCE; ) {
      Backup.Item item = reader.next();
      if (item == null) {
        return Futures.all(reads).thenApply(done -> Optional.empty());
      }
      bytes += item.value().length;
      reads.add(
          get(keys.decode(item.key().bytes()))
              .thenAcceptAsync(
                  present -> sum.accumulateAndGet(comparisonOf(item, present), Comparison::plus),
                  executor));
    }
    return Futures.all(reads).thenApply(done -> Optional.of(reader));
  }

  private Comparison comparisonOf(Backup.Item saved, Optional<V> present) {
    if (present.isEmpty()) {
      return Comparison.ofAbsent(saved.expiryMillis() != 0);
    }
    // Both values pass the codec, which may write other bytes than its earlier versions did.
    boolean equal =
        Arrays.equals(values.encode(present.get()), values.encode(values.decode(saved.value())));
    return equal || overwrites() ? Comparison.ofPresent(equal) : Comparison.NONE;
  }

  @Override
  public CompletableFuture<?> clear(Report arguments) {
    return scan(true).thenCompose(scan -> scan.forEachPage(executor, this::deleteAll));
  }

  private CompletableFuture<Void> deleteAll(List<Key> page) {
    return Steps.each(
        executor,
        Steps.batches(page, ITEMS_AT_ONCE),
        batch -> Futures.each(batch, key -> delete(keys.decode(key.bytes()))));
  }

  @Override
  public CompletableFuture<Long> replace(InputStream in, Report arguments) {
    return clear(arguments).thenComposeAsync(empty -> component.restore(in, arguments), executor);
  }
}
