package io.quorate.examples.conditions;

import io.quorate.core.NodeId;
import io.quorate.core.codec.Codec;
import io.quorate.replication.quorum.Placement;
import io.quorate.replication.quorum.QuorumOptions;
import io.quorate.replication.quorum.QuorumStore;
import java.util.Map;
import java.util.TreeMap;
import java.util.concurrent.CompletableFuture;

/**
 * A store that shares the nodes and connections of a component. It fills the links for components
 * whose own calls cannot, because they are small or follow each other.
 */
final class Neighbour implements Workload.Storing {
  private static final int ITEM_BYTES = 100_000;

  private final QuorumStore<String, byte[]> writer;

  Neighbour(Cluster cluster) {
    Placement placement = Placement.everywhere(1, cluster.members());
    Map<NodeId, CompletableFuture<QuorumStore<String, byte[]>>> stores = new TreeMap<>();
    for (NodeId member : cluster.members()) {
      stores.put(
          member,
          QuorumStore.open(
              cluster.sim().node(member).environment(),
              placement,
              Codec.STRING,
              Codec.BYTES,
              QuorumOptions.in("neighbour")));
    }
    this.writer = cluster.await(stores.get(cluster.victim()));
  }

  @Override
  public int itemBytes() {
    return ITEM_BYTES;
  }

  @Override
  public CompletableFuture<?> store(int item) {
    return writer.put("item-" + item, Workload.payload(item, ITEM_BYTES));
  }
}
