package io.quorate.replication.checkpoint;

import io.quorate.core.IndeterminateException;
import io.quorate.core.NodeId;
import io.quorate.core.future.FutureCombinators;
import io.quorate.core.lifecycle.Scope;
import java.util.ArrayList;
import java.util.List;
import java.util.SortedSet;
import java.util.TreeSet;
import java.util.concurrent.CompletableFuture;

/**
 * Deletes the checkpoints on peers that have the id of a restored one, but other contents. A new
 * cluster numbers its checkpoints from 1, as its predecessor did. The restored checkpoint keeps the
 * id, because restored stores may refer to it. Owned by the event loop.
 */
final class ConflictingCheckpointCleaner {
  private final CheckpointPeers peers;
  private final List<NodeId> nodes;
  private final Scope scope;
  private final SortedSet<CheckpointId> replaced = new TreeSet<>();

  ConflictingCheckpointCleaner(CheckpointPeers peers, List<NodeId> nodes, Scope scope) {
    this.peers = peers;
    this.nodes = nodes;
    this.scope = scope;
  }

  /** Fails if an id was used twice and an unreachable peer may still hold the other checkpoint. */
  CompletableFuture<Void> delete(CheckpointBackup.Restored restored) {
    replaced.addAll(restored.replaced());
    return CheckpointHolderSurvey.ask(peers, nodes, nodes.size(), scope)
        .thenCompose(holders -> {
          List<CompletableFuture<?>> deletions = new ArrayList<>();
          for (CheckpointInfo info : restored.checkpoints()) {
            holders.of(info.id()).forEach(node -> deletions.add(deleteOn(node, info)));
          }
          return FutureCombinators.all(deletions).thenRun(() -> requireAll(holders.answered()));
        });
  }

  private CompletableFuture<Void> deleteOn(NodeId node, CheckpointInfo info) {
    return peers
        .describe(node, info.id())
        // The copy that follows replaces a damaged checkpoint, and a deleted one is no obstacle.
        .exceptionally(failure -> info)
        .thenCompose(other -> {
          if (other.equals(info)) {
            return CompletableFuture.completedFuture(null);
          }
          replaced.add(info.id());
          return peers.delete(node, other);
        });
  }

  private void requireAll(SortedSet<NodeId> answered) {
    List<NodeId> unreachable = nodes.stream().filter(node -> !answered.contains(node)).toList();
    if (!replaced.isEmpty() && !unreachable.isEmpty()) {
      throw new IndeterminateException(
          unreachable
              + " may hold other checkpoints with the ids "
              + replaced
              + ": repeat the restore when they answer or are removed");
    }
  }
}
