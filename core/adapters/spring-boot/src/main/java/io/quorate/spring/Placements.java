package io.quorate.spring;

import io.quorate.consensus.store.ConsistentStore;
import io.quorate.core.NodeId;
import io.quorate.partitioning.ConsistentHashRing;
import io.quorate.partitioning.Member;
import io.quorate.partitioning.RingOptions;
import io.quorate.replication.quorum.Placement;
import io.quorate.replication.quorum.PlacementChange;
import io.quorate.replication.quorum.PlacementRegister;
import io.quorate.replication.quorum.PlacementState;
import io.quorate.replication.quorum.QuorumStore;
import java.util.Collection;
import java.util.Optional;
import java.util.TreeSet;
import java.util.concurrent.CompletableFuture;
import java.util.concurrent.TimeUnit;
import java.util.function.Consumer;

/**
 * The placements of the quorum stores in a cluster that grows. The nodes agree on them in a Raft
 * group, and the list of nodes moves the keys.
 */
final class Placements {
  static final String GROUP = "quorate-placements";
  private static final int REPLICAS = 3;

  private final MemberSettings members;
  private final ConsistentStore<String, byte[]> agreed;

  Placements(MemberSettings members, ConsistentStore<String, byte[]> agreed) {
    this.members = members;
    this.agreed = agreed;
  }

  /** Three copies of each key, or as many as there are members. */
  static Placement on(Collection<NodeId> members) {
    RingOptions ring = RingOptions.defaults().withReplicas(Math.min(REPLICAS, members.size()));
    return Placement.of(ConsistentHashRing.of(Member.all(members, NodeId::value), ring));
  }

  /** The register for the store in {@code directory}, which is the same on all nodes. */
  PlacementRegister register(String directory) {
    PlacementRegister register = PlacementRegister.on(agreed.item(directory));
    return members.first().contains(agreed.environment().self())
        ? new FoundersRegister(register, PlacementState.first(on(members.first())))
        : register;
  }

  /** Moves keys whenever the list of nodes changes. */
  void follow(String directory, PlacementRegister register, QuorumStore<?, ?> store) {
    members.repeat(
        "the keys in " + directory + " have no agreed placement yet",
        () -> register.form(on(members.first())));
    members.follow(
        "quorum/" + directory,
        nodes ->
            store
                .placement()
                .thenCompose(
                    state ->
                        !state.isMoving() && nodes.equals(new TreeSet<>(state.nodes()))
                            ? CompletableFuture.completedFuture(state)
                            : store.change(PlacementChange.to(on(nodes)))));
  }

  /**
   * The register for a member with which the cluster began. It knows the first placement, so it
   * serves even if the others have not been restarted yet and no placement is agreed on.
   */
  private record FoundersRegister(PlacementRegister agreed, PlacementState first)
      implements PlacementRegister {
    @Override
    public CompletableFuture<Optional<PlacementState>> read() {
      return agreed
          .read()
          .handle((state, failure) -> failure == null ? state : Optional.<PlacementState>empty())
          .completeOnTimeout(Optional.empty(), 1, TimeUnit.SECONDS)
          .thenApply(state -> state.or(() -> Optional.of(first)));
    }

    @Override
    public CompletableFuture<Boolean> compareAndSet(PlacementState next) {
      return agreed.compareAndSet(next);
    }

    @Override
    public Watch watch(Consumer<PlacementState> listener) {
      return agreed.watch(listener);
    }
  }
}
