package io.quorate.models;

import io.quorate.core.Environment;
import io.quorate.core.EnvironmentOptions;
import io.quorate.core.NodeId;
import java.io.IOException;
import java.io.UncheckedIOException;
import java.nio.file.Files;
import java.nio.file.Path;
import java.util.Comparator;
import java.util.Optional;
import java.util.UUID;
import java.util.stream.Stream;

/**
 * The environment of a replica that the registry has started itself, with a random name and a
 * scratch folder.
 */
record OwnNode(Environment environment, Optional<Path> scratch) {
  static OwnNode start(ReplicaOptions options) {
    NodeId self =
        NodeId.of(options.name() + ".run-" + UUID.randomUUID().toString().substring(0, 8));
    EnvironmentOptions node =
        options.environment().apply(EnvironmentOptions.of(self, options.cluster()));
    if (node.dataDirectory().isPresent()) {
      return new OwnNode(Environment.real(node), Optional.empty());
    }
    Path scratch;
    try {
      scratch = Files.createTempDirectory("quorate-replica-");
    } catch (IOException e) {
      throw new UncheckedIOException(
          "the replica needs a temporary folder, or a data directory", e);
    }
    try {
      return new OwnNode(Environment.real(node.withDataDirectory(scratch)), Optional.of(scratch));
    } catch (RuntimeException e) {
      delete(scratch);
      throw e;
    }
  }

  /** Closes the environment, and deletes the scratch folder. Blocks. */
  void close() {
    environment.close();
    scratch.ifPresent(OwnNode::delete);
  }

  private static void delete(Path folder) {
    try (Stream<Path> all = Files.walk(folder)) {
      for (Path path : all.sorted(Comparator.reverseOrder()).toList()) {
        Files.delete(path);
      }
    } catch (IOException e) {
      throw new UncheckedIOException("the scratch folder " + folder + " was not deleted", e);
    }
  }
}
