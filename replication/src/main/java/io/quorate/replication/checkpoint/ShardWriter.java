package io.quorate.replication.checkpoint;

import io.quorate.core.future.FutureCombinators;
import io.quorate.core.lifecycle.Scope;
import java.util.ArrayList;
import java.util.Iterator;
import java.util.List;
import java.util.Map;
import java.util.SortedMap;
import java.util.TreeMap;
import java.util.concurrent.CompletableFuture;
import java.util.function.Consumer;
import java.util.stream.IntStream;

/** Writes the shards of one checkpoint, several at a time. Owned by the event loop. */
final class ShardWriter {
  private final Scope scope;
  private final CheckpointFiles files;
  private final StreamThreadAllocator threadAllocator;
  private final int parallelism;
  private final SaveProgress progress;

  ShardWriter(
      Scope scope,
      CheckpointFiles files,
      StreamThreadAllocator threadAllocator,
      int parallelism,
      SaveProgress progress) {
    this.scope = scope;
    this.files = files;
    this.threadAllocator = threadAllocator;
    this.parallelism = parallelism;
    this.progress = progress;
  }

  /**
   * Writes all shards, distributed over this checkpoint's lanes; completes once all writes have
   * ended.
   */
  CompletableFuture<List<ShardInfo>> write(
      CheckpointId id, SortedMap<String, ShardSource> sources) {
    List<Integer> taken = new ArrayList<>();
    for (int i = 0; i < Math.min(parallelism, sources.size()); i++) {
      taken.add(threadAllocator.take());
    }
    SortedMap<String, ShardInfo> written = new TreeMap<>();
    Consumer<ShardInfo> onWritten =
        shard -> {
          written.put(shard.name(), shard);
          progress.shardWritten(shard, written.size(), sources.size());
        };
    List<Map.Entry<String, ShardSource>> entries = List.copyOf(sources.entrySet());
    List<CompletableFuture<Void>> all = new ArrayList<>();
    for (int lane : taken) {
      Iterator<Map.Entry<String, ShardSource>> share =
          IntStream.iterate(all.size(), i -> i < entries.size(), i -> i + taken.size())
              .mapToObj(entries::get)
              .iterator();
      all.add(writeOn(lane, id, share, onWritten));
    }
    // All writes must have ended before the directory may be changed again.
    return FutureCombinators.all(all)
        .whenComplete((done, failure) -> taken.forEach(threadAllocator::free))
        .thenApply(done -> List.copyOf(written.values()));
  }

  /** Writes one lane's {@code share} of the shards, group by group, until a write fails. */
  private CompletableFuture<Void> writeOn(
      int lane,
      CheckpointId id,
      Iterator<Map.Entry<String, ShardSource>> share,
      Consumer<ShardInfo> onWritten) {
    return scope
        .blocking(threadAllocator.executor(lane), () -> files.writeShards(id, share))
        .thenCompose(group -> {
          group.forEach(onWritten);
          return share.hasNext()
              ? writeOn(lane, id, share, onWritten)
              : CompletableFuture.completedFuture(null);
        });
  }
}
