package io.quorate.consensus.bench;

import io.quorate.consensus.cluster.Cluster;
import io.quorate.consensus.raft.Read;
import io.quorate.consensus.raft.Role;
import io.quorate.core.codec.Codec;
import java.nio.file.Path;
import java.util.Arrays;
import java.util.List;
import java.util.concurrent.TimeUnit;

/** Puts a value on a follower, reads it there, and repeats: {@code OwnWrites DIRECTORY}. */
public final class OwnWrites {
  private static final int WARM_UP_SECONDS = 15;
  private static final int MEASURED_SECONDS = 5;

  private OwnWrites() {}

  public static void main(String[] arguments) throws Exception {
    Path directory = Path.of(arguments[0]);
    Disk.delete(directory);
    List<Cluster> nodes = TlsCluster.openAll(directory, 3);
    try {
      for (Cluster node : nodes) {
        node.ready().get(1, TimeUnit.MINUTES);
      }
      var store =
          nodes.stream()
              .filter(node -> node.coordination().node().status().role() == Role.FOLLOWER)
              .findFirst()
              .orElseThrow()
              .store("map", Codec.STRING, Codec.BYTES);
      int[] pairs = new int[WARM_UP_SECONDS + MEASURED_SECONDS];
      for (int second = 0; second < pairs.length; second++) {
        long endNanos = System.nanoTime() + TimeUnit.SECONDS.toNanos(1);
        while (System.nanoTime() - endNanos < 0) {
          long version = store.put("key", new byte[100]).get();
          if (store.get("key", Read.atLeast(version)).get().orElseThrow().version() != version) {
            throw new IllegalStateException("the read has missed version " + version);
          }
          pairs[second]++;
        }
      }
      System.out.println(
          "a put and Read.atLeast on a follower, pairs in each second: "
              + Arrays.stream(pairs).skip(WARM_UP_SECONDS).sorted().boxed().toList());
    } finally {
      nodes.forEach(Cluster::close);
      Disk.delete(directory);
    }
  }
}
