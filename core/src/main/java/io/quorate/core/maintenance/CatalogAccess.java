package io.quorate.core.maintenance;

import io.quorate.core.AgreedValue;
import io.quorate.core.NodeId;
import io.quorate.core.catalog.ComponentId;
import io.quorate.core.catalog.JobRecord;
import io.quorate.core.cluster.ClusterNode;
import java.util.Set;
import java.util.SortedSet;
import java.util.concurrent.CompletableFuture;
import java.util.function.Predicate;

/** The catalog of a node's cluster, as the library's stores and jobs need it. Thread-safe. */
public interface CatalogAccess {
  /** The catalog of {@code cluster}. */
  static CatalogAccess of(ClusterNode cluster) {
    return StoreClaims.of(cluster.environment()).catalog().orElseThrow();
  }

  /** The agreed record of a job. The catalog shows its phase, and dropping the job deletes it. */
  AgreedValue<JobRecord> job(ComponentId id);

  /**
   * Reads the nodes that may have opened {@code id}, or all members if it has no entry. No other
   * member has acknowledged any of its writes.
   */
  CompletableFuture<SortedSet<NodeId>> holders(ComponentId id);

  /**
   * The holders in this node's copy of the catalog, including removed nodes; empty without the
   * entry.
   */
  Set<NodeId> knownHolders(ComponentId id);

  /** Stores this node as a holder of one generation of {@code id}; false if that was dropped. */
  default CompletableFuture<Boolean> hold(ComponentId id, long generation) {
    return hold(id, generation, holders -> true);
  }

  /**
   * As above, but a new holder joins only if {@code admits} accepts the present ones. Atomic.
   *
   * @since 0.3.0
   */
  CompletableFuture<Boolean> hold(ComponentId id, long generation, Predicate<Set<NodeId>> admits);
}
