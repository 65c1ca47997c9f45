package io.quorate.consensus.coordination;

import io.quorate.consensus.raft.client.ClientService;
import io.quorate.consensus.raft.client.NodeQueries;
import io.quorate.core.Environment;
import io.quorate.core.NodeId;
import java.util.ArrayList;
import java.util.Collection;
import java.util.Iterator;
import java.util.List;
import java.util.SortedMap;
import java.util.TreeMap;
import java.util.concurrent.CompletableFuture;

/** Finds the nodes that run and have opened the group of a list. Thread-safe. */
final class RunningNodes {
  private final NodeQueries queries;
  private final long groupId;
  private final boolean hasZone;

  RunningNodes(Environment environment, String group) {
    this.queries = new NodeQueries(environment);
    this.hasZone = environment.zone().isPresent();
    this.groupId = ClientService.idOf(group);
  }

  /** Fails with the reason if {@code node} does not run. */
  CompletableFuture<?> ask(NodeId node) {
    return queries.roster(groupId, node);
  }

  /** The zones of those of {@code nodes} that answer; none if this node has no zone. */
  CompletableFuture<SortedMap<NodeId, String>> zones(Collection<NodeId> nodes) {
    return hasZone ? queries.zones(nodes) : CompletableFuture.completedFuture(new TreeMap<>());
  }

  /** The first {@code count} running nodes of {@code candidates}, or fewer if there are no more. */
  CompletableFuture<List<NodeId>> first(int count, Collection<NodeId> candidates) {
    return collect(count, List.copyOf(candidates).iterator(), new ArrayList<>());
  }

  private CompletableFuture<List<NodeId>> collect(
      int count, Iterator<NodeId> candidates, List<NodeId> found) {
    if (found.size() >= count || !candidates.hasNext()) {
      return CompletableFuture.completedFuture(found);
    }
    NodeId next = candidates.next();
    return ask(next)
        .handle((answer, failure) -> failure == null && found.add(next))
        .thenCompose(added -> collect(count, candidates, found));
  }
}
