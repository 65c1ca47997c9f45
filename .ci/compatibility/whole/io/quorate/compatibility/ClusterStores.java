package io.quorate.compatibility;

import io.quorate.consensus.cluster.Cluster;
import io.quorate.consensus.raft.RaftNode;
import io.quorate.consensus.sharded.ShardOptions;
import io.quorate.consensus.sharded.ShardedStore;
import io.quorate.consensus.store.ConsistentStore;
import io.quorate.core.codec.Codec;
import io.quorate.replication.checkpoint.CheckpointInfo;
import io.quorate.replication.checkpoint.CheckpointStore;
import io.quorate.replication.checkpoint.SaveProgress;
import io.quorate.replication.checkpoint.ShardSource;
import io.quorate.replication.crdt.OrSet;
import io.quorate.replication.eventual.EventualStore;
import io.quorate.replication.eventual.MergingStore;
import io.quorate.replication.quorum.QuorumOptions;
import io.quorate.replication.quorum.QuorumStore;
import java.io.ByteArrayOutputStream;
import java.util.Arrays;
import java.util.List;
import java.util.Map;
import java.util.Optional;
import java.util.concurrent.CompletableFuture;
import java.util.function.Function;
import java.util.stream.IntStream;

/** Every kind of store on one node of a cluster. Every tenth key is deleted after its write. */
final class ClusterStores {
  private static final int KEYS = 50;
  private static final byte[] WEIGHTS = Codec.STRING.encode("weights".repeat(1_000));

  private record Store(
      String name,
      Function<String, CompletableFuture<?>> put,
      Function<String, CompletableFuture<?>> delete,
      Function<String, CompletableFuture<Optional<String>>> get) {}

  private final List<Store> stores;
  private final CheckpointStore checkpoints;
  private final RaftNode<Long, Long, Halfway> sum;

  ClusterStores(Cluster cluster) {
    Codec<String> text = Codec.STRING;
    ConsistentStore<String, String> strong = cluster.store("strong", text, text);
    ShardedStore<String, String> sharded =
        cluster.sharded("sharded", text, text, new ShardOptions(2, 3, Optional.empty()));
    EventualStore<String, String> eventual = EventualStore.open(cluster, "eventual", text, text);
    MergingStore<String, OrSet<String>> merging =
        MergingStore.open(cluster, "merging", text, OrSet.codec(text), OrSet.empty(), OrSet::merge);
    stores =
        List.of(
            new Store(
                "strong",
                key -> strong.put(key, valueOf(key)),
                strong::delete,
                key -> strong.get(key).thenApply(found -> found.map(its -> its.value()))),
            new Store(
                "sharded",
                key -> sharded.put(key, valueOf(key)),
                sharded::delete,
                key -> sharded.get(key).thenApply(found -> found.map(its -> its.value()))),
            quorum(cluster, "quorum", false),
            quorum(cluster, "quorum-on-disk", true),
            new Store(
                "eventual",
                key -> eventual.put(key, valueOf(key)),
                eventual::delete,
                key -> eventual.get(key).thenApply(found -> found.value())),
            new Store(
                "merging",
                key -> merging.update(key, (set, actor) -> set.add(actor, valueOf(key))),
                merging::delete,
                key -> merging.get(key).thenApply(set -> set.elements().stream().findFirst())));
    checkpoints = CheckpointStore.open(cluster, "checkpoints");
    sum = cluster.raft().group("sum").open(new Halfway(false), Codec.LONG, Codec.LONG);
    cluster.follow(sum);
  }

  private static Store quorum(Cluster cluster, String name, boolean onDisk) {
    QuorumOptions options = QuorumOptions.in(name).withOnDisk(onDisk);
    QuorumStore<String, String> store =
        QuorumStore.open(cluster, name, Codec.STRING, Codec.STRING, options);
    return new Store(
        name,
        key -> store.put(key, valueOf(key)),
        store::delete,
        key -> store.get(key).thenApply(found -> found.value()));
  }

  private static String valueOf(String key) {
    return "value of " + key;
  }

  void write() {
    for (Store store : stores) {
      IntStream.range(0, KEYS)
          .mapToObj(i -> store.put.apply("k" + i))
          .toList()
          .forEach(Services::await);
      for (int i = 0; i < KEYS; i += 10) {
        Services.await(store.delete.apply("k" + i));
      }
    }
    Map<String, ShardSource> shards = Map.of("weights", ShardSource.of(WEIGHTS));
    Services.await(checkpoints.save(100, Map.of("seed", "42"), shards, SaveProgress.NONE));
    Services.await(sum.submit(42L));
  }

  void check() throws InterruptedException {
    for (Store store : stores) {
      for (int i = 0; i < KEYS; i++) {
        String key = "k" + i;
        Optional<String> expected = i % 10 == 0 ? Optional.empty() : Optional.of(valueOf(key));
        Components.await(
            () -> Services.await(store.get.apply(key)).equals(expected),
            key + " of the store " + store.name + " is not " + expected);
      }
    }
    CheckpointInfo newest = Services.await(checkpoints.latest()).orElseThrow();
    ByteArrayOutputStream weights = new ByteArrayOutputStream();
    Services.await(checkpoints.read(newest, "weights", weights));
    Components.require(Arrays.equals(weights.toByteArray(), WEIGHTS), "the checkpoint differs");
    Components.require(Services.await(sum.submit(0L)) == 42, "the state machine has another sum");
  }
}
