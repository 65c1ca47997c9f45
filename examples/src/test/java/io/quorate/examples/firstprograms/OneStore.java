package io.quorate.examples.firstprograms;

import static io.quorate.core.Blocking.await;

import io.quorate.consensus.cluster.Cluster;
import io.quorate.consensus.coordination.Coordination;
import io.quorate.core.codec.Codec;
import java.nio.file.Files;
import java.time.Duration;
import java.util.*;
import java.util.concurrent.*;

/** Typed stores and an election share one group: the elected node writes, and all nodes read. */
final class OneStore {
  public static void main(String... args) throws Exception {
    var nodes = Cluster.local(Files.createTempDirectory("nodes"), 3, "a", "b", "c");
    nodes.forEach(node -> await(node.ready()));
    var shared = nodes.stream().map(Cluster::coordination).toList();
    CompletableFuture<Coordination> elected = new CompletableFuture<>();
    for (Coordination node : shared) {
      node.election("indexer", Duration.ofSeconds(5))
          .listen(token -> token.ifPresent(won -> elected.complete(node)));
    }
    await(await(elected).store("models", Codec.STRING, Codec.STRING).put("ranker", "v124"));
    await(await(elected).store("weights", Codec.STRING, Codec.LONG).put("ranker", 80L));
    var models = shared.get(1).store("models", Codec.STRING, Codec.STRING);
    var weights = shared.get(2).store("weights", Codec.STRING, Codec.LONG);
    System.out.println(await(models.get("ranker")).orElseThrow().value());
    System.out.println(await(weights.get("ranker")).orElseThrow().value());
    nodes.forEach(Cluster::close);
  }
}
