package io.quorate.replication.checkpoint;

import io.quorate.core.future.FutureCombinators;
import io.quorate.core.lifecycle.Scope;
import java.util.ArrayList;
import java.util.List;
import java.util.Map;
import java.util.SortedMap;
import java.util.TreeMap;
import java.util.concurrent.CompletableFuture;

/** Writes the shards of one checkpoint, several at a time. Owned by the event loop. */
final class ShardWriter {
  private static final int SMALL_SHARD_BYTES = 1 << 16;

  /** The most files that one save keeps open. Equals the largest allowed parallelism. */
  private static final int MAX_OPEN_FILES = 64;

  /** The shards that one task writes and then forces. */
  record Group(int lane, List<Map.Entry<String, ShardSource>> sources) {}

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
    List<CompletableFuture<Void>> all = new ArrayList<>();
    for (Group group : groups(sources, taken)) {
      all.add(
          scope
              .blocking(
                  threadAllocator.executor(group.lane()),
                  () -> files.writeShards(id, group.sources()))
              .thenAccept(shards -> {
                for (ShardInfo shard : shards) {
                  written.put(shard.name(), shard);
                  progress.shardWritten(shard, written.size(), sources.size());
                }
              }));
    }
    // All writes must have ended before the directory may be changed again.
    return FutureCombinators.all(all)
        .whenComplete((done, failure) -> taken.forEach(threadAllocator::free))
        .thenApply(done -> List.copyOf(written.values()));
  }

  /**
   * Deals the shards to the lanes in turn. Only small arrays share a group, since a user's source
   * may be slow, fail, or wait for the progress of an earlier shard.
   */
  static List<Group> groups(SortedMap<String, ShardSource> sources, List<Integer> lanes) {
    List<Group> groups = new ArrayList<>();
    Map<Integer, Group> shared = new TreeMap<>();
    int number = 0;
    for (Map.Entry<String, ShardSource> source : sources.entrySet()) {
      int lane = lanes.get(number++ % lanes.size());
      boolean isSmall =
          source.getValue() instanceof ArrayShardSource array
              && array.length() <= SMALL_SHARD_BYTES;
      Group group = isSmall ? shared.get(lane) : null;
      if (group == null || group.sources().size() >= MAX_OPEN_FILES / lanes.size()) {
        group = new Group(lane, new ArrayList<>());
        groups.add(group);
        if (isSmall) {
          shared.put(lane, group);
        }
      }
      group.sources().add(source);
    }
    return groups;
  }
}
