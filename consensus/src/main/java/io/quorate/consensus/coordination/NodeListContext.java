package io.quorate.consensus.coordination;

import io.quorate.consensus.catalog.CatalogStore;
import io.quorate.consensus.catalog.NodeListVersion;
import io.quorate.consensus.catalog.NodeObserver;
import io.quorate.consensus.store.ConsistentStore;
import io.quorate.core.lifecycle.Scope;
import java.util.Optional;

/**
 * The parts with which a process reads and changes a {@link NodeList}.
 *
 * @param catalog empty for a list in an application's own store
 * @param groupName the Raft group of {@code store}
 */
record NodeListContext(
    ConsistentStore<String, NodeListVersion> store,
    Optional<CatalogStore> catalog,
    String groupName,
    Scope scope,
    NodeObserver observer) {}
