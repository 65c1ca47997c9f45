package io.quorate.compatibility;

import io.quorate.core.Environment;
import io.quorate.core.NodeId;
import java.util.List;
import java.util.concurrent.CompletableFuture;

/** A member of a large Raft group, in any version. */
public interface ChainNode {
  /** Opens the member in one version. */
  interface Opening {
    ChainNode open(Environment environment, List<NodeId> members);
  }

  CompletableFuture<?> put(String key, String value);

  /** Reads linearizably from this member's own state. */
  CompletableFuture<String> get(String key);

  boolean leads();

  long term();
}
