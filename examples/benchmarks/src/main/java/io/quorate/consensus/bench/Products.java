package io.quorate.consensus.bench;

import java.nio.file.Path;
import java.util.LinkedHashMap;
import java.util.Map;

/** The products that {@link RaftBench} compares. */
public final class Products {
  /** Starts a product. */
  public interface Start {
    Peer start(Path directory) throws Exception;
  }

  private Products() {}

  /** The products by name, in the order of measurement. */
  public static Map<String, Start> all() {
    Map<String, Start> products = new LinkedHashMap<>();
    products.put("quorate", at -> new QuoratePeer(at, true, 1));
    products.put("quorate-2loops", at -> new QuoratePeer(at, true, 2));
    products.put("quorate-memory", at -> new QuoratePeer(at, false, 1));
    products.put("quorate-disk", at -> new QuoratePeer(at, true, 1, true));
    products.put("one-group", products.get("quorate"));
    products.put("sharded", ShardedPeer::new);
    products.put("cluster-leader", at -> new ClusterPeer(at, 3, ClusterPeer.Route.LEADER));
    products.put("cluster-follower", at -> new ClusterPeer(at, 3, ClusterPeer.Route.FOLLOWER));
    products.put("cluster-store", at -> new ClusterPeer(at, 3, ClusterPeer.Route.ALL_NODES));
    products.put(
        "cluster-sharded", at -> new ClusterPeer(at, 3, ClusterPeer.Route.SHARDS_ON_ALL_NODES));
    products.put("bare", BarePeer::new);
    products.put("bare-stream", BareStreamPeer::new);
    products.put("jgroups-raft", at -> new JGroupsRaftPeer(at, true));
    products.put("sofa-jraft", at -> new SofaJRaftPeer(at, PeerState::inHeap));
    products.put("sofa-jraft-rocksdb", at -> new SofaJRaftPeer(at, PeerState::inRocksDb));
    products.put("ratis", RatisPeer::new);
    products.put("microraft-netty", at -> new MicroRaftPeer(new KryoWire()));
    products.put("microraft-memory", at -> new MicroRaftPeer(new MicroRaftPeer.HandOver()));
    products.put("jgroups-raft-memory", at -> new JGroupsRaftPeer(at, false));
    return products;
  }
}
