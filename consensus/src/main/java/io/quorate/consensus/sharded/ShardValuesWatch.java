package io.quorate.consensus.sharded;

import io.quorate.consensus.raft.Read;
import io.quorate.consensus.store.ConsistentStore;
import io.quorate.consensus.store.Scan;
import io.quorate.consensus.store.StoreEvent;
import io.quorate.consensus.store.StoreWatch;
import io.quorate.consensus.store.WatchOptions;
import io.quorate.consensus.store.access.PresentValuesReader;
import io.quorate.consensus.store.access.StoreAccess;
import io.quorate.consensus.store.state.KeyChange;
import io.quorate.consensus.store.state.KeyFilter;
import io.quorate.consensus.store.state.KeyedRecord;
import io.quorate.consensus.store.state.ScanRange;
import io.quorate.consensus.store.state.StoreRecord;
import io.quorate.consensus.store.typed.WatchListener;
import io.quorate.core.Environment;
import io.quorate.core.Registration;
import java.util.OptionalLong;
import java.util.concurrent.CompletableFuture;

/** A watch of one shard that begins with the present values. Thread-safe. */
final class ShardValuesWatch implements StoreWatch {
  private final ShardWatch.Shard shard;
  private final WatchOptions<byte[]> keys;
  private final ShardSubscription<?, ?> subscription;
  private final PresentValuesReader reader;
  private final CompletableFuture<Throwable> failure = new CompletableFuture<>();
  private final CompletableFuture<Long> begun;

  /** Starts to watch the stored {@code keys}, which name neither an index nor present values. */
  ShardValuesWatch(
      Environment environment,
      ShardWatch.Shard shard,
      WatchOptions<byte[]> keys,
      ShardSubscription<?, ?> subscription) {
    this.shard = shard;
    this.keys = keys;
    this.subscription = subscription;
    this.reader = new PresentValuesReader(environment, new ShardSource(), new EventWriter());
    this.begun = reader.begin();
  }

  @Override
  public CompletableFuture<Long> begun() {
    return begun;
  }

  @Override
  public CompletableFuture<Throwable> failure() {
    return failure;
  }

  @Override
  public void close() {
    reader.close();
  }

  private final class ShardSource implements PresentValuesReader.Source {
    @Override
    public CompletableFuture<StoreAccess.Stretch> scan() {
      ScanRange range =
          keys.key().map(key -> new KeyFilter(key, !keys.prefix())).orElse(KeyFilter.ALL).range();
      ConsistentStore<byte[], byte[]> store =
          shard.clients().shard(shard.layout().get(), shard.number());
      CompletableFuture<Scan<byte[], byte[]>> scanned =
          range.to() == null
              ? store.scan(range.from(), range.limit(), Read.LINEARIZABLE)
              : store.scan(range.from(), range.to(), range.limit(), Read.LINEARIZABLE);
      return scanned.thenApply(found ->
          new StoreAccess.Stretch(
              found.index(), found.items().stream().map(ShardSource::recordOf).toList()));
    }

    private static KeyedRecord recordOf(Scan.Item<byte[], byte[]> item) {
      return new KeyedRecord(item.key(), new StoreRecord(item.value(), item.version(), 0));
    }

    @Override
    public Registration watch(long fromIndex, StoreAccess.PageReader changes) {
      ShardWatch watch =
          new ShardWatch(
              shard,
              keys.from(fromIndex),
              (source, event) -> {
                WatchListener.pass(event, changes);
                subscription.suspendIfFull(source);
              });
      watch
          .failure()
          .whenComplete((reason, broken) -> changes.failed(reason != null ? reason : broken));
      return watch.begin(OptionalLong.empty());
    }
  }

  private final class EventWriter implements StoreAccess.PageReader {
    @Override
    public void gap(long resumeIndex) {
      subscription.add(new StoreEvent.Gap<>(resumeIndex));
    }

    @Override
    public void change(KeyChange change) {
      subscription.add(
          change.value() == null
              ? new StoreEvent.Deleted<>(change.key(), change.index(), change.expired())
              : new StoreEvent.Put<>(change.key(), change.value(), change.index()));
    }

    @Override
    public void failed(Throwable reason) {
      failure.complete(reason);
    }
  }
}
