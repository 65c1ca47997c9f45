package io.quorate.models;

import io.quorate.core.NodeId;
import io.quorate.core.RefusedException;
import java.util.Optional;
import java.util.concurrent.CompletableFuture;

/**
 * Passes each request of another node to this node's replica, or to its driver if it is a member.
 */
record RegistryRequestRouter(RegistryReplica replica, Optional<ReleaseDriver> driver)
    implements RegistryMessenger.Receiver {
  @Override
  public CompletableFuture<RegistryMessage> answer(NodeId from, RegistryMessage request) {
    return replica
        .answer(request)
        .or(() -> driver.map(own -> own.answer(from, request)))
        .orElseThrow(
            () -> new RefusedException("the address belongs to a replica, not to a member"));
  }

  @Override
  public void onDisconnected(NodeId peer) {
    driver.flatMap(ReleaseDriver::fleet).ifPresent(fleet -> fleet.leases().disconnect(peer));
  }
}
