package io.quorate.consensus.cluster;

import io.quorate.consensus.coordination.Coordination;
import io.quorate.consensus.raft.Role;
import io.quorate.consensus.raft.client.ClientService;
import io.quorate.consensus.raft.client.NodeQueries;
import io.quorate.core.NodeId;
import io.quorate.core.callback.Failures;
import io.quorate.core.callback.Scope;
import io.quorate.core.cluster.ListedNode;
import java.time.Duration;
import java.util.List;
import java.util.Map;
import java.util.Optional;
import java.util.SortedSet;
import java.util.TreeMap;
import java.util.concurrent.CompletableFuture;
import org.slf4j.Logger;
import org.slf4j.LoggerFactory;

/**
 * Removes nodes that stay silent, one at a time, while this node leads. A zone that is silent as a
 * whole stays: it may be cut off, and still accept local writes. Owned by the scope.
 */
final class SilentNodes {
  private static final Logger log = LoggerFactory.getLogger(Cluster.class);
  private static final long ROUND_NANOS = 5_000_000_000L;
  private static final int MIN_NODES = 3;
  private static final Duration PATIENCE = Duration.ofMinutes(10);

  private final Duration limit;
  private final Coordination coordination;
  private final NodeEntries entries;
  private final Scope scope;
  private final NodeQueries queries;

  /** The first of the unanswered probes in a row, for each node that has any. */
  private final Map<NodeId, Long> silentSinceNanos = new TreeMap<>();

  private boolean removing;

  private SilentNodes(Duration limit, Coordination coordination, NodeEntries entries, Scope scope) {
    this.limit = limit;
    this.coordination = coordination;
    this.entries = entries;
    this.scope = scope;
    this.queries = new NodeQueries(coordination.all().environment());
  }

  static void removeAfter(
      Duration limit, Coordination coordination, NodeEntries entries, Scope scope) {
    scope.every(ROUND_NANOS, new SilentNodes(limit, coordination, entries, scope)::probe);
  }

  private SortedSet<NodeId> members() {
    return coordination.node().status().configuration().members();
  }

  private void probe() {
    if (coordination.node().status().role() != Role.LEADER) {
      silentSinceNanos.clear();
      return;
    }
    silentSinceNanos.keySet().retainAll(members());
    long group = ClientService.idOf(coordination.node().group());
    for (NodeId node : members()) {
      scope.then(queries.roster(group, node), (answer, failure) -> probed(node, failure == null));
    }
  }

  private void probed(NodeId node, boolean answered) {
    if (answered) {
      silentSinceNanos.remove(node);
      return;
    }
    long sinceNanos = silentSinceNanos.computeIfAbsent(node, first -> scope.nowNanos());
    if (Duration.ofNanos(scope.nowNanos() - sinceNanos).compareTo(limit) >= 0
        && !removing
        && !isZoneSilent(node)
        && !scope.isClosed()
        && members().size() > MIN_NODES) {
      removing = true;
      scope.then(
          coordination.nodes().current().thenCompose(now -> remove(node, now)), this::removed);
    }
  }

  private boolean isZoneSilent(NodeId node) {
    List<ListedNode> all = entries.latest();
    Optional<String> zone =
        all.stream().filter(each -> each.id().equals(node)).findAny().flatMap(ListedNode::zone);
    return zone.isPresent()
        && all.stream()
            .filter(each -> each.zone().equals(zone))
            .allMatch(each -> silentSinceNanos.containsKey(each.id()));
  }

  /** The members of the group lag behind the list while an earlier removal is incomplete. */
  private CompletableFuture<Void> remove(NodeId node, SortedSet<NodeId> listed) {
    if (!listed.equals(members())) {
      return CompletableFuture.completedFuture(null);
    }
    log.warn("removing a silent node node={} silence={}", node, limit);
    return coordination.nodes().remove(node, PATIENCE);
  }

  private void removed(Void result, Throwable failure) {
    removing = false;
    if (failure != null && !scope.isClosed()) {
      log.warn("silent node not removed yet reason={}", Failures.reason(failure));
    }
  }
}
