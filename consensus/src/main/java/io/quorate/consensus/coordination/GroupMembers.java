package io.quorate.consensus.coordination;

import io.quorate.consensus.raft.RaftNode;
import io.quorate.consensus.raft.Read;
import io.quorate.consensus.replica.Ends;
import io.quorate.core.NodeId;
import io.quorate.core.RefusedException;
import java.time.Duration;
import java.util.List;
import java.util.SortedSet;
import java.util.TreeSet;
import java.util.concurrent.CompletableFuture;
import java.util.concurrent.atomic.AtomicBoolean;
import java.util.function.IntSupplier;

/** A Raft group of which all nodes are members, and a few of them voters. */
final class GroupMembers implements NodeList.Component {
  private static final Duration PATIENCE = Duration.ofSeconds(20);

  private final RaftNode<?, ?, ?> group;
  private final IntSupplier voters;
  private final RunningNodes running;

  /** True if a change has failed since this node was removed; its own log may not show that. */
  private final AtomicBoolean removed = new AtomicBoolean();

  GroupMembers(RaftNode<?, ?, ?> group, IntSupplier voters, RunningNodes running) {
    this.group = group;
    this.voters = voters;
    this.running = running;
  }

  /** Returns whether this node's part in the group has stopped, so that it cannot change it. */
  boolean isStopped() {
    return group.failure().isPresent();
  }

  /**
   * Returns whether {@code self} is outside the group, and so cannot change it. Reports the finding
   * of a failed change only once, since the node may be added again.
   */
  boolean isOutside(NodeId self) {
    return removed.getAndSet(false) || !group.status().configuration().members().contains(self);
  }

  /** Returns whether more of {@code nodes} should vote. */
  boolean lacksVoters(SortedSet<NodeId> nodes) {
    int present = group.status().configuration().voters().size();
    return present < Math.min(voters.getAsInt(), nodes.size());
  }

  /**
   * Keeps the voters that are still listed, and replaces the missing ones by nodes that run. If too
   * few nodes run, the group has fewer voters. Ends within a bounded time.
   */
  @Override
  public CompletableFuture<?> use(SortedSet<NodeId> nodes) {
    SortedSet<NodeId> present = group.status().configuration().voters();
    int count = Math.min(voters.getAsInt(), nodes.size());
    if (present.size() == count && nodes.containsAll(present)) {
      return set(present, nodes);
    }
    List<NodeId> kept = nodes.stream().filter(present::contains).toList();
    List<NodeId> others = nodes.stream().filter(node -> !present.contains(node)).toList();
    return running
        .first(count, kept)
        .thenCompose(
            up -> {
              List<NodeId> down =
                  kept.stream()
                      .filter(node -> !up.contains(node))
                      .limit(count - up.size())
                      .toList();
              return running
                  .first(count - up.size() - down.size(), others)
                  .thenCompose(added -> set(withMajority(up, added, down), nodes));
            });
  }

  /** The new voters. A group whose new voters have no majority could never be changed again. */
  private static SortedSet<NodeId> withMajority(
      List<NodeId> up, List<NodeId> added, List<NodeId> down) {
    SortedSet<NodeId> all = new TreeSet<>(up);
    all.addAll(added);
    all.addAll(down);
    if (all.isEmpty()) {
      throw new RefusedException("none of the listed nodes answers; start them, or list others");
    }
    if (2 * down.size() >= all.size()) {
      throw new RefusedException(
          "the voters "
              + all
              + " would have no majority, since "
              + down
              + " do not answer; start or remove these nodes, or add others");
    }
    return all;
  }

  private CompletableFuture<Void> set(SortedSet<NodeId> newVoters, SortedSet<NodeId> nodes) {
    SortedSet<NodeId> learners = new TreeSet<>(nodes);
    learners.removeAll(newVoters);
    return group
        .setMembers(newVoters, learners, PATIENCE)
        .exceptionallyCompose(
            failure ->
                group
                    .read(machine -> true, Read.LINEARIZABLE)
                    .handle((done, why) -> removed.getAndSet(Ends.isHopeless(why)))
                    .thenCompose(before -> CompletableFuture.failedFuture(failure)));
  }
}
