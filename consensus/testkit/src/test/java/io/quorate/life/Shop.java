package io.quorate.life;

import io.quorate.consensus.cluster.Cluster;
import io.quorate.consensus.raft.RaftNode;
import io.quorate.consensus.sharded.ShardOptions;
import io.quorate.consensus.sharded.ShardedStore;
import io.quorate.consensus.store.ConsistentStore;
import io.quorate.core.codec.Codec;
import io.quorate.models.ModelRegistry;
import io.quorate.replication.checkpoint.CheckpointStore;
import io.quorate.replication.crdt.GCounter;
import io.quorate.replication.eventual.EventualStore;
import io.quorate.replication.eventual.MergingStore;
import io.quorate.replication.quorum.QuorumStore;
import java.util.Optional;
import java.util.SortedMap;
import java.util.TreeMap;

/** The components of one process, opened as a user opens them. */
final class Shop {
  /** The store that some versions leave closed. */
  static final String OPTIONAL = "invoices";

  final Cluster cluster;
  final CounterService counter;
  final ConsistentStore<String, String> settings;
  final ConsistentStore<String, String> booked;
  final ShardedStore<String, String> accounts;
  private final QuorumStore<String, String> profiles;
  private final EventualStore<String, String> clicks;
  private final MergingStore<String, GCounter> views;
  final CheckpointStore checkpoints;

  /** Present in one of four lives. */
  final Optional<ModelRegistry<String, String>> models;

  /** A user's state machine, in every second life. In half of these, it is optional. */
  Optional<RaftNode<String, String, StockMachine>> stock = Optional.empty();

  /** The stores that not every version opens, by name. */
  final SortedMap<String, ShardedStore<String, String>> furtherSharded = new TreeMap<>();

  final SortedMap<String, QuorumStore<String, String>> furtherQuorum = new TreeMap<>();

  Shop(Cluster cluster, long seed, int version) {
    this.cluster = cluster;
    this.counter = CounterService.open(cluster, true);
    this.settings = cluster.store("settings", Codec.STRING, Codec.STRING);
    this.booked = cluster.store("booked", Codec.STRING, Codec.STRING);
    this.accounts = sharded("accounts");
    this.profiles = QuorumStore.open(cluster, "profiles", Codec.STRING, Codec.STRING);
    this.clicks = EventualStore.open(cluster, "clicks", Codec.STRING, Codec.STRING);
    this.views =
        MergingStore.open(
            cluster, "views", Codec.STRING, GCounter.CODEC, GCounter.ZERO, GCounter::merge);
    this.checkpoints = CheckpointStore.open(cluster, "ranker");
    this.models = seed % 4 == 2 ? Optional.of(ModelsWorkload.open(cluster)) : Optional.empty();
    if (seed % 4 == 3) {
      openStock();
    }
    for (int update = 1; update <= version; update++) {
      if ((seed / 2 + update) % 2 == 0) {
        furtherSharded.put("added" + update, sharded("added" + update));
      } else {
        openQuorum("added" + update);
      }
    }
  }

  void openStock() {
    stock = Optional.of(StockMachine.open(cluster, "stock"));
  }

  void openQuorum(String name) {
    furtherQuorum.put(name, QuorumStore.open(cluster, name, Codec.STRING, Codec.STRING));
  }

  private ShardedStore<String, String> sharded(String name) {
    return cluster.sharded(
        name, Codec.STRING, Codec.STRING, new ShardOptions(2, 3, Optional.empty()));
  }

  QuorumStore<String, String> profiles() {
    return profiles;
  }

  EventualStore<String, String> clicks() {
    return clicks;
  }

  MergingStore<String, GCounter> views() {
    return views;
  }
}
