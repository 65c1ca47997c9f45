package io.quorate.replication.scan;

import io.quorate.core.NodeId;
import io.quorate.core.RefusedException;
import io.quorate.core.admin.Recoverable;
import io.quorate.core.admin.Report;
import io.quorate.core.codec.Codec;
import io.quorate.core.future.AsyncStepLoops;
import io.quorate.core.future.FutureCombinators;
import io.quorate.replication.Tag;
import io.quorate.replication.local.store.Key;
import java.io.IOException;
import java.io.InputStream;
import java.io.OutputStream;
import java.time.Duration;
import java.util.ArrayList;
import java.util.Arrays;
import java.util.Collection;
import java.util.List;
import java.util.Map;
import java.util.Optional;
import java.util.Set;
import java.util.concurrent.CompletableFuture;
import java.util.concurrent.ConcurrentSkipListMap;
import java.util.concurrent.ConcurrentSkipListSet;
import java.util.concurrent.Executor;
import java.util.concurrent.atomic.AtomicReference;
import java.util.function.Consumer;
import java.util.function.Predicate;

/**
 * Compares and replaces the keys of a store without a leader. Such a store has no snapshots, so its
 * backup reads the keys while they change.
 */
public abstract class KeyRecovery<K, V> implements Recoverable {
  private static final int ITEMS_AT_ONCE = 256;
  private static final int BYTES_AT_ONCE = 1 << 20;

  private static final int MAX_RECENT_KEYS = 100_000;

  private final Executor executor;
  private final Codec<K> keys;
  private final Codec<V> values;

  /** Creates the recovery of a store; its codecs and streams are used on {@code executor}. */
  protected KeyRecovery(Executor executor, Codec<K> keys, Codec<V> values) {
    this.executor = executor;

    this.keys = keys;
    this.values = values;
  }

  /** A scan of the store; if {@code complete}, it must find the writes of all nodes. */
  protected abstract CompletableFuture<KeyValueScan> scan(boolean complete);

  /** Writes a backup, and passes each node whose writes it could not read to {@code unread}. */
  protected abstract CompletableFuture<Long> save(OutputStream out, Consumer<NodeId> unread);

  protected abstract CompletableFuture<Optional<V>> get(K key);

  /** Deletes a key; if {@code isRecent}, a single replica may have a version from the future. */
  protected abstract CompletableFuture<?> delete(K key, boolean isRecent);

  /** Writes a value in place of all earlier ones; otherwise as {@link #delete}. */
  protected abstract CompletableFuture<Tag> overwrite(
      Key key, byte[] value, Optional<Duration> timeToLive, boolean isRecent);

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
    return scan(false).thenCompose(KeyValueScan::count);
  }

  @Override
  public CompletableFuture<Comparison> compare(InputStream in, Report arguments) {
    AtomicReference<Comparison> sum = new AtomicReference<>(Comparison.NONE);
    return AsyncStepLoops.repeat(
            executor, new KeyValueBackupFormat.Reader(in), reader -> compareSome(reader, sum))
        .thenApply(done -> sum.get());
  }

  private CompletableFuture<Optional<KeyValueBackupFormat.Reader>> compareSome(
      KeyValueBackupFormat.Reader reader, AtomicReference<Comparison> sum) throws IOException {
    List<CompletableFuture<?>> reads = new ArrayList<>();
    for (long bytes = 0; reads.size() < ITEMS_AT_ONCE && bytes < BYTES_AT_ONCE; ) {
      KeyValueBackupFormat.Item item = reader.next();
      if (item == null) {
        return FutureCombinators.all(reads).thenApply(done -> Optional.empty());
      }
      bytes += item.value().length;
      reads.add(
          get(keys.decode(item.key().bytes()))
              .thenAcceptAsync(
                  present -> sum.accumulateAndGet(comparisonOf(item, present), Comparison::plus),
                  executor));
    }
    return FutureCombinators.all(reads).thenApply(done -> Optional.of(reader));
  }

  private Comparison comparisonOf(KeyValueBackupFormat.Item saved, Optional<V> present) {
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
    return deleteAll(found -> true, key -> true);
  }

  /** Completes once no node has a selected key. */
  private CompletableFuture<?> deleteAll(
      Predicate<KeyScanPage.Found> selected, Predicate<Key> isRecent) {
    return scan(true)
        .thenCompose(scan ->
            scan.forEachPage(
                executor,
                page ->
                    AsyncStepLoops.each(
                        executor,
                        AsyncStepLoops.batches(
                            scan.present(page).stream()
                                .filter(selected)
                                .map(KeyScanPage.Found::key)
                                .toList(),
                            ITEMS_AT_ONCE),
                        batch ->
                            FutureCombinators.each(
                                batch,
                                key -> delete(keys.decode(key.bytes()), isRecent.test(key))))))
        .thenCompose(deleted -> scan(true));
  }

  /** Writes first and deletes last, so that a failure leaves no key of the backup absent. */
  @Override
  public CompletableFuture<Long> replace(InputStream in, Report arguments) {
    return scan(true).thenCompose(scan -> new Replacement(scan).run(in));
  }

  /**
   * One call of {@link #replace}. It tells restored keys from others by their versions, so its
   * memory does not grow with the store.
   */
  private final class Replacement {
    private final KeyValueScan scan;

    /** Restored versions have at least this time. */
    private final long sinceTime;

    /** The versions that had that time before the restore. */
    private final Map<Key, Tag> recent = new ConcurrentSkipListMap<>();

    Replacement(KeyValueScan scan) {
      this.scan = scan;
      this.sinceTime = Tag.timeOf(scan.wallMillis() + 1);
    }

    CompletableFuture<Long> run(InputStream in) {
      return scan.forEachPage(executor, this::noteRecent)
          .thenCompose(noted -> scan.withVersionsAbove(sinceTime, () -> writeAndDelete(in)));
    }

    private CompletableFuture<Long> writeAndDelete(InputStream in) {
      return scan.restore(in, this::write)
          .thenCompose(count ->
              deleteAll(this::isObsolete, recent::containsKey).thenApply(deleted -> count));
    }

    private CompletableFuture<Void> noteRecent(KeyScanPage page) {
      page.found().stream()
          .filter(found -> found.cell().tag().time() >= sinceTime)
          .forEach(found -> recent.put(found.key(), found.cell().tag()));
      if (recent.size() > MAX_RECENT_KEYS) {
        throw new RefusedException(
            "over "
                + MAX_RECENT_KEYS
                + " keys are newer than the restore; stop the writers, and check the clocks");
      }
      return CompletableFuture.allOf();
    }

    private CompletableFuture<?> write(Key key, byte[] value, Optional<Duration> timeToLive) {
      return overwrite(key, value, timeToLive, recent.containsKey(key));
    }

    private boolean isObsolete(KeyScanPage.Found found) {
      Tag tag = found.cell().tag();
      return tag.time() < sinceTime || tag.equals(recent.get(found.key()));
    }
  }
}
