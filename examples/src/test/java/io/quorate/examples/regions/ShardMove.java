package io.quorate.examples.regions;

import io.quorate.consensus.cluster.Cluster;
import io.quorate.consensus.cluster.ClusterOptions;
import io.quorate.consensus.sharded.ShardOptions;
import io.quorate.consensus.sharded.ShardedStore;
import io.quorate.core.codec.Codec;
import java.util.List;
import java.util.stream.Stream;

/**
 * Replaces one of three nodes of a sharded store by a node in another region. The move lasts from
 * its first bytes on the link until {@code quorate replace} has ended.
 */
final class ShardMove {
  private static final int BYTES = 100_000_000;
  private static final int FLOWING_BYTES = 200_000;

  /** A slower move crawls. */
  private static final double GOAL = 0.3;

  private static final List<String> INITIAL_MEMBERS =
      Stream.of(1, 2, 3).map(n -> "n" + n + "=" + Rig.host(1) + ":740" + n).toList();
  private static final String NEWCOMER = "n4=" + Rig.host(2) + ":7404";

  private ShardMove() {}

  /** Takes the path of {@code quorate-cli.jar}. */
  public static void main(String... arguments) {
    Rig.run(() -> measure(new Operator(arguments[0], Rig.host(1) + ":7401")));
  }

  private static void measure(Operator operator) throws Exception {
    double plainSeconds = PlainTcp.seconds(BYTES);
    var stores = INITIAL_MEMBERS.stream().map(ShardMove::open).toList();
    stores.forEach(store -> store.ready().join());
    Origin.fill(stores.get(0)::put, BYTES);
    new RemoteProcess(2, Rig.java(Newcomer.class)).answer();
    long before = Rig.linkBytes();
    double[] start = {Double.NaN};
    Thread watcher =
        new Thread(() -> {
          Rig.until(() -> Rig.linkBytes() - before > FLOWING_BYTES);
          start[0] = Rig.seconds();
        });
    watcher.start();
    operator.seconds("replace", "n3", "n4", "--execute");
    if (Rig.linkBytes() - before < BYTES) {
      throw new IllegalStateException("the new node has not received all shards");
    }
    watcher.join();
    Rig.judgeRate("shards", Rig.seconds() - start[0], plainSeconds, GOAL);
  }

  private static ShardedStore<String, byte[]> open(String node) {
    String initialMembers = String.join(",", INITIAL_MEMBERS);
    Cluster cluster =
        Cluster.open(
            ClusterOptions.of(node, initialMembers).withDirectory(Rig.file(node.substring(0, 2))));
    return cluster.sharded("profiles", Codec.STRING, Codec.BYTES, ShardOptions.forNodes(3));
  }

  /** The node in the other region. */
  static final class Newcomer {
    private Newcomer() {}

    public static void main(String... arguments) throws InterruptedException {
      open(NEWCOMER);
      System.out.println("open");
      Thread.currentThread().join();
    }
  }
}
