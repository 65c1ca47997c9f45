package io.quorate.examples.rights;

import io.quorate.consensus.cluster.Cluster;
import io.quorate.consensus.cluster.ClusterOptions;
import io.quorate.core.Environment;
import io.quorate.core.EnvironmentOptions;
import io.quorate.core.NodeId;
import java.io.IOException;
import java.nio.charset.StandardCharsets;
import java.nio.file.Files;
import java.nio.file.Path;
import java.util.ArrayList;
import java.util.List;

/** One node on real sockets with a file of rights, and its peers. */
final class Guarded implements AutoCloseable {
  static final NodeId NODE = NodeId.of("n1");

  final Cluster cluster;

  private final Path rights;
  private final List<Environment> peers = new ArrayList<>();

  Guarded(Path directory, String rules) throws IOException {
    rights = Files.writeString(directory.resolve("rights"), rules);
    ClusterOptions options =
        ClusterOptions.of("n1", "n1=127.0.0.1:0").withDirectory(directory.resolve("n1"));
    cluster = Cluster.open(options.withEnvironment(node -> node.withRights(rights)));
  }

  /** Saves the file as Notepad's "Unicode" does. */
  void change(String rules) throws IOException {
    Files.writeString(rights, "\uFEFF" + rules, StandardCharsets.UTF_16LE);
  }

  Environment peer(String name) {
    Environment peer = Environment.real(EnvironmentOptions.of(NodeId.of(name), "quorate"));
    peers.add(peer);
    peer.transport().setPeer(NODE, cluster.environment().transport().address());
    return peer;
  }

  @Override
  public void close() {
    peers.forEach(Environment::close);
    cluster.close();
  }
}
