package io.quorate.consensus.coordination;

import io.quorate.consensus.raft.node.ClientService;
import io.quorate.consensus.raft.node.NodeHost;
import io.quorate.core.Environment;
import io.quorate.core.NodeId;
import java.time.Duration;
import java.util.ArrayList;
import java.util.Collection;
import java.util.Iterator;
import java.util.List;
import java.util.concurrent.CompletableFuture;

/** Finds the nodes that run and have opened the group of a list. Thread-safe. */
final class RunningNodes {
  private static final Duration TIMEOUT = Duration.ofSeconds(2);

  private final Environment environment;
  private final long groupId;

  RunningNodes(Environment environment, String group) {
    this.environment = environment;
    this.groupId = NodeHost.idOf(group);
  }

  /** Fails with the reason if {@code node} does not run. */
  CompletableFuture<?> ask(NodeId node) {
    return ClientService.of(environment)
        .endpoint()
        .request(node, ClientService.header(ClientService.HOSTS, groupId).toByteArray(), TIMEOUT);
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
