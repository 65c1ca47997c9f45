package io.quorate.examples.firstprograms;

import static io.quorate.core.Blocking.await;

import io.quorate.consensus.cluster.Cluster;
import io.quorate.core.codec.Codec;
import io.quorate.replication.quorum.*;
import java.io.OutputStream;
import java.nio.file.*;
import java.util.*;

/** Loads profiles into a store, counts them and exports them. Argument: the number of profiles. */
final class NightlyLoad {
  private static final int BATCH = 10_000;

  public static void main(String... args) throws Exception {
    int profiles = args.length > 0 ? Integer.parseInt(args[0]) : 1_000_000;
    Cluster node = Cluster.local(Files.createTempDirectory("nodes"), 1, "a").get(0);
    var store = QuorumStore.open(node, "profiles", Codec.STRING, Codec.STRING);
    await(node.ready());
    for (int first = 0; first < profiles; first += BATCH) {
      Map<String, String> batch = new HashMap<>();
      for (int i = first; i < Math.min(first + BATCH, profiles); i++) {
        batch.put("user-" + i, "likes number " + i);
      }
      await(store.putAll(batch));
    }
    System.out.println(await(store.count()) + " profiles");
    Path file = Files.createTempFile("profiles", ".backup");
    try (OutputStream export = Files.newOutputStream(file)) {
      System.out.println(await(store.backup(export)) + " exported");
    }
    node.close();
  }
}
