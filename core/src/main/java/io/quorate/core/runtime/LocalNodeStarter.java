package io.quorate.core.runtime;

import io.quorate.core.Environment;
import io.quorate.core.EnvironmentOptions;
import io.quorate.core.NodeId;
import io.quorate.core.transport.Address;
import java.nio.file.Path;
import java.util.ArrayList;
import java.util.List;

/** Starts several nodes in this process. */
final class LocalNodeStarter {
  private LocalNodeStarter() {}

  static List<Environment> start(Path directory, List<String> names) {
    if (names.stream().distinct().count() < names.size()) {
      throw new IllegalArgumentException("names must differ, were " + names);
    }
    // Ports are reused: a node that looks for a stopped peer must not find a node of another test.
    String cluster =
        "local-" + Integer.toHexString(directory.toAbsolutePath().toString().hashCode());
    List<Environment> nodes = new ArrayList<>();
    List<Address> there = new ArrayList<>();
    try {
      for (String name : names) {
        Environment node =
            Environment.real(
                EnvironmentOptions.of(NodeId.of(name), cluster)
                    .withDataDirectory(directory.resolve(name))
                    .withPeers(there));
        nodes.add(node);
        there.add(node.transport().address());
      }
    } catch (RuntimeException e) {
      nodes.forEach(Environment::close);
      throw e;
    }
    return List.copyOf(nodes);
  }
}
