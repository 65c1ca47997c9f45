package io.quorate.examples.firstprograms;

import static io.quorate.core.Blocking.await;

import io.quorate.consensus.cluster.Cluster;
import io.quorate.consensus.coordination.Coordination;
import io.quorate.core.codec.Codec;
import java.nio.file.Files;
import java.time.Duration;
import java.util.concurrent.Executors;

/** Three nodes share their settings, and one lock keeps two nodes from changing them at once. */
final class SharedSettings {
  static void change(Coordination shared, String change) {
    var settings = shared.store("settings", Codec.STRING, Codec.STRING);
    String before = await(settings.get("features")).map(found -> found.value()).orElse("");
    await(settings.put("features", before + change));
  }

  public static void main(String... args) throws Exception {
    var nodes = Cluster.local(Files.createTempDirectory("nodes"), 3, "a", "b", "c");
    nodes.forEach(node -> await(node.ready()));
    var shared = nodes.stream().map(Cluster::coordination).toList();
    try (var threads = Executors.newVirtualThreadPerTaskExecutor()) {
      for (int i = 0; i < 30; i++) {
        Coordination node = shared.get(i % 3);
        var lock = node.lock("settings");
        threads.execute(() -> lock.runWithLock(Duration.ofMinutes(1), _ -> change(node, "x")));
      }
    }
    var settings = shared.get(0).store("settings", Codec.STRING, Codec.STRING);
    System.out.println(await(settings.get("features")).orElseThrow().value().length() + " changes");
    nodes.forEach(Cluster::close);
  }
}
