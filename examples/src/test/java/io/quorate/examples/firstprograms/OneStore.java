package io.quorate.examples.firstprograms;

import io.quorate.consensus.coordination.Coordination;
import io.quorate.consensus.raft.Raft;
import io.quorate.core.*;
import io.quorate.core.codec.Codec;
import java.nio.file.Files;
import java.time.Duration;
import java.util.*;
import java.util.concurrent.*;

/** Typed stores and an election share one group: the elected node writes, and all nodes read. */
final class OneStore {
  public static void main(String... args) throws Exception {
    var nodes = Environment.local(Files.createTempDirectory("nodes"), "a", "b", "c");
    var members = nodes.stream().map(Environment::self).toList();
    var shared = nodes.stream().map(env -> Coordination.open(Raft.open(env), members)).toList();
    CompletableFuture<Coordination> elected = new CompletableFuture<>();
    for (Coordination node : shared) {
      node.election("indexer", Duration.ofSeconds(5))
          .listen(token -> token.ifPresent(won -> elected.complete(node)));
    }
    elected.get().store("models", Codec.STRING, Codec.STRING).put("ranker", "v124").get();
    elected.get().store("weights", Codec.STRING, Codec.LONG).put("ranker", 80L).get();
    var models = shared.get(1).store("models", Codec.STRING, Codec.STRING);
    var weights = shared.get(2).store("weights", Codec.STRING, Codec.LONG);
    System.out.println(models.get("ranker").get().orElseThrow().value());
    System.out.println(weights.get("ranker").get().orElseThrow().value());
    nodes.forEach(Environment::close);
  }
}
