package io.quorate.examples.firstprograms;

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
    nodes.get(0).ready().get();
    List<ConsistentStore<String, String>> stores = new ArrayList<>();
    for (Cluster node : nodes) {
      nodes.get(0).nodes().add(node.environment().self(), Duration.ofMinutes(1)).get();
      stores.add(node.store("towns", Codec.STRING, Codec.STRING));
      stores.get(0).put("members", "" + stores.size()).get();
    }
    nodes.get(0).close();
    nodes.get(1).close();
    ConsistentStore<String, String> survivor = stores.get(4);
    System.out.println(survivor.get("members").get().orElseThrow().value() + " members");
    survivor.put("members", "3 of 5").get();
    System.out.println(survivor.get("members").get().orElseThrow().value() + " are left");
    nodes.forEach(Cluster::close);
  }
}
