package io.quorate.examples.firstprograms;

import static io.quorate.core.Blocking.await;

import io.quorate.consensus.cluster.Cluster;
import io.quorate.consensus.store.ConsistentStore;
import io.quorate.core.codec.Codec;
import java.nio.file.*;
import java.time.Duration;
import java.util.*;

/** A cluster that grows from one node to five, then loses two at once. */
final class GrowingCluster {
  public static void main(String... args) throws Exception {
    Path files = Files.createTempDirectory("nodes");
    List<Cluster> nodes = Cluster.local(files, 1, "a", "b", "c", "d", "e");
    await(nodes.get(0).ready());
    List<ConsistentStore<String, String>> stores = new ArrayList<>();
    for (Cluster node : nodes) {
      await(nodes.get(0).nodes().add(node.environment().self(), Duration.ofMinutes(1)));
      stores.add(node.store("towns", Codec.STRING, Codec.STRING));
      await(stores.get(0).put("members", "" + stores.size()));
    }
    nodes.get(0).close();
    nodes.get(1).close();
    ConsistentStore<String, String> survivor = stores.get(4);
    System.out.println(await(survivor.get("members")).orElseThrow().value() + " members");
    await(survivor.put("members", "3 of 5"));
    System.out.println(await(survivor.get("members")).orElseThrow().value() + " are left");
    nodes.forEach(Cluster::close);
  }
}
