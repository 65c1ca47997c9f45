package io.quorate.consensus.cluster;

import io.quorate.consensus.catalog.CatalogAgent;
import io.quorate.consensus.catalog.NodeObserver;
import io.quorate.consensus.coordination.Coordination;
import io.quorate.core.Environment;
import io.quorate.core.admin.Admin;
import io.quorate.core.identity.Identity;
import io.quorate.core.lifecycle.Scope;

/** The services that the parts of one {@link Cluster} share. */
record ClusterContext(
    Coordination coordination,
    Scope scope,
    Identity identity,
    Admin admin,
    NodeObserver observer,
    GroupBootstrap bootstrap,
    NodeAddressRegistry nodes,
    CatalogAgent catalog) {
  Environment environment() {
    return coordination.all().environment();
  }
}
