package io.quorate.life;

import io.quorate.consensus.cluster.Cluster;
import io.quorate.consensus.sharded.ShardOptions;
import io.quorate.consensus.sharded.ShardedStore;
import io.quorate.consensus.store.ConsistentStore;
import io.quorate.core.Environment;
import io.quorate.core.NodeId;
import io.quorate.core.RefusedException;
import io.quorate.core.codec.Codec;
import io.quorate.partitioning.Member;
import io.quorate.partitioning.SlotOptions;
import io.quorate.partitioning.SlotTable;
import io.quorate.replication.checkpoint.CheckpointOptions;
import io.quorate.replication.checkpoint.CheckpointStore;
import io.quorate.replication.crdt.GCounter;
import io.quorate.replication.eventual.EventualOptions;
import io.quorate.replication.eventual.EventualStore;
import io.quorate.replication.eventual.MergingStore;
import io.quorate.replication.quorum.Placement;
import io.quorate.replication.quorum.PlacementRegister;
import io.quorate.replication.quorum.QuorumOptions;
import io.quorate.replication.quorum.QuorumStore;
import java.util.ArrayList;
import java.util.List;
import java.util.Optional;
import java.util.SortedSet;
import java.util.TreeSet;
import java.util.concurrent.CompletableFuture;
import java.util.function.Function;

/** The components of one process, opened as a user opens them. */
final class Shop {
  final Cluster cluster;
  final ConsistentStore<String, String> settings;
  final ConsistentStore<String, String> booked;
  final ShardedStore<String, String> accounts;
  private final CompletableFuture<QuorumStore<String, String>> profiles;
  private final CompletableFuture<EventualStore<String, String>> clicks;
  private final CompletableFuture<MergingStore<String, GCounter>> views;
  final CheckpointStore checkpoints;

  /** The stores that updates have added, each as a write. */
  final List<Function<String, CompletableFuture<?>>> added = new ArrayList<>();

  Shop(Cluster cluster, long seed, int version) {
    Environment node = cluster.environment();
    this.cluster = cluster;
    this.settings = cluster.store("settings", Codec.STRING, Codec.STRING);
    this.booked = cluster.store("booked", Codec.STRING, Codec.STRING);
    this.accounts = sharded("accounts");
    this.profiles = quorum("profiles", seed % 2 == 0);
    SortedSet<NodeId> known = new TreeSet<>(founders());
    known.add(node.self());
    this.clicks =
        EventualStore.open(node, known, Codec.STRING, Codec.STRING, EventualOptions.in("clicks"));
    this.views =
        MergingStore.open(
            node,
            known,
            Codec.STRING,
            GCounter.CODEC,
            GCounter.ZERO,
            GCounter::merge,
            EventualOptions.in("views"));
    known.remove(node.self());
    CheckpointOptions options = CheckpointOptions.in("ranker");
    this.checkpoints =
        CheckpointStore.open(
            node, known.isEmpty() ? options : options.withPeers(List.copyOf(known), 2));
    for (int update = 1; update <= version; update++) {
      if ((seed / 2 + update) % 2 == 0) {
        ShardedStore<String, String> store = sharded("added" + update);
        added.add(key -> store.put(key, key));
      } else {
        CompletableFuture<QuorumStore<String, String>> store = quorum("added" + update, true);
        added.add(key -> store.thenCompose(open -> open.put(key, key)));
      }
    }
  }

  private List<NodeId> founders() {
    return Machine.founders;
  }

  private ShardedStore<String, String> sharded(String name) {
    return cluster.sharded(
        name, Codec.STRING, Codec.STRING, new ShardOptions(2, 3, Optional.empty()));
  }

  private CompletableFuture<QuorumStore<String, String>> quorum(String name, boolean everywhere) {
    List<NodeId> founders = founders();
    PlacementRegister register = PlacementRegister.on(cluster.coordination().item(name));
    Placement first =
        everywhere || founders.size() < 3
            ? Placement.everywhere(1, founders)
            : Placement.of(
                SlotTable.of(
                    Member.all(founders, NodeId::value),
                    SlotOptions.defaults().withSlots(16).withReplicas(3)));
    cluster
        .coordination()
        .ready()
        .thenRun(() -> Retry.until(cluster.environment(), () -> register.form(first)));
    return QuorumStore.open(
        cluster.environment(),
        register,
        Codec.STRING,
        Codec.STRING,
        QuorumOptions.in(name).withName(name));
  }

  QuorumStore<String, String> profiles() {
    return opened(profiles);
  }

  EventualStore<String, String> clicks() {
    return opened(clicks);
  }

  MergingStore<String, GCounter> views() {
    return opened(views);
  }

  private static <T> T opened(CompletableFuture<T> store) {
    if (!store.isDone() || store.isCompletedExceptionally()) {
      throw new RefusedException("a store is not open");
    }
    return store.join();
  }
}
