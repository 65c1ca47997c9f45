package io.quorate.consensus.coordination;

import io.quorate.consensus.raft.client.ClientService;
import io.quorate.consensus.raft.client.NodeQueries;
import io.quorate.core.Environment;
import io.quorate.core.NodeId;
import io.quorate.core.RefusedException;
import io.quorate.core.callback.Futures;
import java.util.ArrayList;
import java.util.Collection;
import java.util.Iterator;
import java.util.List;
import java.util.SortedMap;
import java.util.TreeMap;
import java.util.concurrent.CompletableFuture;

/** Finds the nodes that run and can do their part in the group of a list. Thread-safe. */
final class RunningNodes {
  private final NodeQueries queries;
  private final List<String> groups;
  private final boolean hasZone;

  /** A node counts if all {@code groups} work on it. */
  RunningNodes(Environment environment, String... groups) {
    this.queries = new NodeQueries(environment);
    this.hasZone = environment.zone().isPresent();
    this.groups = List.of(groups);
  }

  /** Fails with the reason if {@code node} does not run, or its disk is broken. */
  CompletableFuture<?> ask(NodeId node) {
    return Futures.each(groups, group -> ask(node, group));
  }

  private CompletableFuture<Void> ask(NodeId node, String group) {
    long id = ClientService.idOf(group);
    return queries
        .roster(id, node)
        // Nodes of 4aa5a810 and earlier refuse this query, and count as working.
        .thenCompose(
            runs -> queries.state(id, node).handle((state, old) -> old != null || state.works()))
        .thenAccept(
            works -> {
              if (!works) {
                throw new RefusedException(
                    "group " + group + " has not started on " + node + ", or its disk is broken");
              }
            });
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
