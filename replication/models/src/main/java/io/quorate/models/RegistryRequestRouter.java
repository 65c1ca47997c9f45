package io.quorate.models;

import io.quorate.core.NodeId;
import io.quorate.core.RefusedException;
import java.util.Optional;
import java.util.concurrent.CompletableFuture;

/**
 * Passes each request of another node to this node's replica, or to its driver if it is a member.
 */
record RegistryRequestRouter(RegistryReplica replica, Optional<RegistryMember> member)
    implements RegistryMessenger.Receiver {
  @Override
  public CompletableFuture<RegistryMessage> answer(NodeId from, RegistryMessage request) {
    return replica
        .answer(request)
        .or(() -> member.map(own -> answer(own, from, request)))
        .orElseThrow(
            () -> new RefusedException("the address belongs to a replica, not to a member"));
  }

  private static CompletableFuture<RegistryMessage> answer(
      RegistryMember member, NodeId from, RegistryMessage request) {
    return switch (request) {
      case RegistryMessage.Outcomes upload ->
          member.add(upload).thenApply(_ -> new RegistryMessage.Stored());
      case RegistryMessage.FindOutcomes find ->
          member.outcomes.exists(find.name(), find.trial()).thenApply(RegistryMessage.Found::new);
      default -> member.driver.answer(from, request);
    };
  }

  @Override
  public void onDisconnected(NodeId peer) {
    member.flatMap(own -> own.driver.fleet()).ifPresent(fleet -> fleet.leases().disconnect(peer));
  }
}
