package io.quorate.examples.firstprograms;

import static io.quorate.core.Blocking.await;

import io.quorate.consensus.cluster.Cluster;
import io.quorate.consensus.coordination.*;
import io.quorate.core.*;
import io.quorate.core.codec.Codec;
import io.quorate.replication.quorum.QuorumStore;
import java.nio.file.*;
import java.time.Duration;
import java.util.*;

/** A new node replaces a dead one in all components, with one call. */
final class OneList {
  public static void main(String... args) throws Exception {
    Path files = Files.createTempDirectory("nodes");
    List<Cluster> nodes = Cluster.local(files, 3, "a", "b", "c", "d");
    List<QuorumStore<String, String>> towns = new ArrayList<>();
    nodes.forEach(node -> towns.add(QuorumStore.open(node, "towns", Codec.STRING, Codec.STRING)));
    nodes.subList(0, 3).forEach(node -> await(node.ready()));
    await(towns.get(0).put("ada", "London"));
    nodes.get(1).close();
    NodeList list = nodes.get(0).nodes();
    await(list.replace(NodeId.of("b"), NodeId.of("d"), Duration.ofMinutes(1)));
    System.out.println(await(list.current()));
    System.out.println(await(towns.get(3).get("ada")).value().orElseThrow());
    nodes.forEach(Cluster::close);
  }
}
