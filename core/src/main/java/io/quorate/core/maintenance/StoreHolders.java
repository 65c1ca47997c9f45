package io.quorate.core.maintenance;

import io.quorate.core.NodeId;
import io.quorate.core.catalog.ComponentId;
import java.util.Set;
import java.util.concurrent.CompletableFuture;
import java.util.function.Predicate;

/** The holders of the catalog's entries, as the stores of a node need them. Thread-safe. */
public interface StoreHolders {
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
