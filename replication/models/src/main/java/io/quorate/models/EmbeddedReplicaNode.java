package io.quorate.models;

import io.quorate.core.Environment;
import io.quorate.core.EnvironmentOptions;
import io.quorate.core.NodeId;
import io.quorate.core.argument.Text;
import java.io.IOException;
import java.io.UncheckedIOException;
import java.util.Optional;
import java.util.UUID;

/**
 * The environment of a replica that the registry has started itself, with a random name and a
 * scratch folder.
 */
record EmbeddedReplicaNode(Environment environment, Optional<ScratchFolder> scratch) {
  static EmbeddedReplicaNode start(ReplicaOptions options) {
    NodeId self =
        NodeId.of(options.name() + ".run-" + UUID.randomUUID().toString().substring(0, 8));
    EnvironmentOptions node =
        options.environment().apply(EnvironmentOptions.of(self, options.cluster()));
    if (node.dataDirectory().isPresent()) {
      return new EmbeddedReplicaNode(Environment.real(node), Optional.empty());
    }
    ScratchFolder scratch;
    try {
      scratch = ScratchFolder.create(options.scratch());
    } catch (IOException e) {
      throw new UncheckedIOException(
          "the replica cannot create its scratch folder in "
              + Text.quote(options.scratch().toString()),
          e);
    }
    try {
      return new EmbeddedReplicaNode(
          Environment.real(node.withDataDirectory(scratch.path())), Optional.of(scratch));
    } catch (RuntimeException e) {
      scratch.close();
      throw e;
    }
  }

  /** Closes the environment, and deletes the scratch folder. Blocks. */
  void close() {
    environment.close();
    scratch.ifPresent(ScratchFolder::close);
  }
}
