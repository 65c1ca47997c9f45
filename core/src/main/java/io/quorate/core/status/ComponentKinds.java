package io.quorate.core.status;

import io.quorate.core.catalog.ComponentId;
import java.util.List;
import java.util.Optional;

/** The library's own kinds of components. */
public final class ComponentKinds {
  public static final ComponentId CLUSTER = new ComponentId("cluster", "cluster");
  public static final ComponentId COORDINATION_GROUP = new ComponentId("group", "coordination");

  /** The stores that may acknowledge a write before another node has it. */
  public static final List<String> WEAK =
      List.of("quorum", "eventual", "merging", "checkpoints", "tables");

  private static final List<String> ON_RAFT =
      List.of("group", "sharded", "store", "view", "topics", "coordination", "list");

  private ComponentKinds() {}

  /** Returns whether a node can maintain stores of this kind without holding any of their data. */
  public static boolean hasStandbys(String kind) {
    return kind.equals("checkpoints");
  }

  /** The artifact that a member needs to open stores of this kind without the application. */
  static Optional<String> artifactOf(String kind) {
    return WEAK.contains(kind)
        ? Optional.of(kind.equals("tables") ? "quorate-training" : "quorate-replication")
        : Optional.empty();
  }

  /** The sharded store to which {@code group} belongs if it is a shard. */
  static ComponentId storeOfShard(ComponentId group) {
    return new ComponentId("sharded", group.name().replaceFirst("\\.\\d+$", ""));
  }

  /** Returns whether the readiness of this kind depends on other nodes. */
  static boolean isReplicated(String kind) {
    return WEAK.contains(kind) || ON_RAFT.contains(kind);
  }
}
