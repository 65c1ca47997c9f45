package io.quorate.examples.firstprograms;

import io.quorate.consensus.cluster.Cluster;
import io.quorate.consensus.coordination.Coordination;
import io.quorate.core.codec.Codec;
import java.nio.file.Files;
import java.time.Duration;
import java.util.*;

/** Three nodes share their settings, and one lock keeps two nodes from changing them at once. */
final class SharedSettings {
  static void change(Coordination shared, String change) {
    var settings = shared.store("settings", Codec.STRING, Codec.STRING);
    var lock = shared.lock("settings").acquire(Duration.ofMinutes(1)).join().orElseThrow();
    String before = settings.get("features").join().map(found -> found.value()).orElse("");
    settings.put("features", before + change).join();
    lock.close();
  }

  public static void main(String... args) throws Exception {
    var nodes = Cluster.local(Files.createTempDirectory("nodes"), 3, "a", "b", "c");
    nodes.forEach(node -> node.ready().join());
    var shared = nodes.stream().map(Cluster::coordination).toList();
    List<Thread> changes = new ArrayList<>();
    for (int i = 0; i < 30; i++) {
      Coordination node = shared.get(i % 3);
      changes.add(new Thread(() -> change(node, "x")));
    }
    changes.forEach(Thread::start);
    for (Thread change : changes) {
      change.join();
    }
    var settings = shared.get(0).store("settings", Codec.STRING, Codec.STRING);
    System.out.println(settings.get("features").join().orElseThrow().value().length() + " changes");
    nodes.forEach(Cluster::close);
  }
}
