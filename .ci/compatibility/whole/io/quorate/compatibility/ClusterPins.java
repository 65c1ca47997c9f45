package io.quorate.compatibility;

import io.quorate.consensus.cluster.Cluster;
import io.quorate.core.codec.Codec;
import io.quorate.replication.checkpoint.CheckpointId;
import io.quorate.replication.checkpoint.CheckpointInfo;
import io.quorate.replication.checkpoint.CheckpointStore;
import io.quorate.replication.checkpoint.SaveProgress;
import io.quorate.replication.checkpoint.ShardSource;
import java.util.List;
import java.util.Map;

/** Two old checkpoints that only their pins keep. One of the pins has a holder. */
final class ClusterPins {
  private static final String HOLDER = "audit";

  /** More than a store keeps by default. */
  private static final int SAVES = 8;

  private final List<CheckpointStore> stores;

  ClusterPins(List<Cluster> nodes) {
    stores = nodes.stream().map(node -> CheckpointStore.open(node, "pinned")).toList();
  }

  void write() {
    Services.await(stores.getFirst().pin(save(1)));
    Services.await(stores.getFirst().pin(save(2), HOLDER));
    saveFrom(3);
  }

  void check() {
    saveFrom(100);
    CheckpointStore store = stores.getFirst();
    List<CheckpointInfo> old =
        Services.await(store.list()).stream().filter(each -> each.step() < 3).toList();
    List<Long> steps = old.stream().map(CheckpointInfo::step).toList();
    Components.require(steps.equals(List.of(2L, 1L)), "the pinned checkpoints are " + steps);
    List<CheckpointId> held = Services.await(store.pinnedBy(HOLDER));
    Components.require(held.equals(List.of(old.getFirst().id())), "the holder has pinned " + held);
  }

  private void saveFrom(long first) {
    for (long step = first; step < first + SAVES; step++) {
      save(step);
    }
  }

  private CheckpointId save(long step) {
    Map<String, ShardSource> shards = Map.of("step", ShardSource.of(Codec.LONG.encode(step)));
    return Services.await(stores.getFirst().save(step, Map.of(), shards, SaveProgress.NONE)).id();
  }
}
