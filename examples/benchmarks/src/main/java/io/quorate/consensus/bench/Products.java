package io.quorate.consensus.bench;

import java.nio.file.Path;
import java.util.LinkedHashMap;
import java.util.Map;

/** The products whose three members share one JVM. */
public final class Products {
  /** Starts a product. */
  public interface Start {
    Peer start(Path directory) throws Exception;
  }

  private Products() {}

  /** The products by name. */
  public static Map<String, Start> all() {
    Map<String, Start> products = new LinkedHashMap<>();
    products.put("quorate", QuoratePeer::new);
    products.put("one-group", products.get("quorate"));
    products.put("cluster-leader", at -> new ClusterPeer(at, 3, ClusterPeer.Route.LEADER));
    products.put("cluster-follower", at -> new ClusterPeer(at, 3, ClusterPeer.Route.FOLLOWER));
    products.put("cluster-store", at -> new ClusterPeer(at, 3, ClusterPeer.Route.ALL_NODES));
    products.put(
        "cluster-sharded", at -> new ClusterPeer(at, 3, ClusterPeer.Route.SHARDS_ON_ALL_NODES));
    products.put(
        "cluster-routed", at -> new ClusterPeer(at, 3, ClusterPeer.Route.SHARDS_ON_PREFERRED_NODE));
    products.put("bare", BarePeer::new);
    products.put("jgroups-raft", JGroupsRaftPeer::new);
    products.put("sofa-jraft", SofaJRaftPeer::new);
    products.put("microraft-netty", at -> new MicroRaftPeer(new KryoWire()));
    return products;
  }
}
