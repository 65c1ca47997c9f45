package io.quorate.core.maintenance;

import io.quorate.core.NodeId;
import io.quorate.core.catalog.ComponentId;
import java.util.Set;
import java.util.concurrent.CompletableFuture;

/** The holders of the catalog's entries, as the stores of a node need them. Thread-safe. */
public interface StoreHolders {
  /** The holders in this node's copy of the catalog; empty if that lacks the entry. */
  Set<NodeId> knownHolders(ComponentId id);

  /** Stores this node as a holder of one generation of {@code id}; false if that was dropped. */
  CompletableFuture<Boolean> hold(ComponentId id, long generation);
}
