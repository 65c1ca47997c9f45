package io.quorate.consensus.catalog;

import io.quorate.consensus.raft.client.ClientService;
import io.quorate.consensus.raft.client.NodeQueryClient;
import io.quorate.core.Environment;
import io.quorate.core.NodeId;
import io.quorate.core.RefusedException;
import io.quorate.core.admin.Admin;
import io.quorate.core.admin.Report;
import io.quorate.core.catalog.ComponentId;
import io.quorate.core.future.FailureInspector;
import io.quorate.core.future.FutureCombinators;
import io.quorate.core.remote.RequestTimeouts;
import io.quorate.core.remote.Result;
import io.quorate.core.status.ClusterSurvey;
import io.quorate.core.status.NodeStatus;
import io.quorate.core.status.StatusReportCodec;
import java.time.Duration;
import java.util.ArrayList;
import java.util.Collection;
import java.util.List;
import java.util.SortedMap;
import java.util.TreeMap;
import java.util.concurrent.CompletableFuture;
import java.util.concurrent.ConcurrentSkipListMap;

/**
 * Asks nodes for their status, and tracks for how long they have been unreachable. It decides
 * nothing. Thread-safe.
 */
public final class NodeObserver {
  private final Environment environment;
  private final Admin admin;
  private final RequestTimeouts timeouts;
  private final NodeQueryClient queries;

  /** The time of the first of a node's consecutive unanswered requests. */
  private final SortedMap<NodeId, Long> unreachableSinceNanos = new ConcurrentSkipListMap<>();

  public NodeObserver(Environment environment, Admin admin) {
    this.environment = environment;
    this.admin = admin;
    this.queries = new NodeQueryClient(environment);
    this.timeouts = new RequestTimeouts(environment.clock(), Duration.ofSeconds(3));
  }

  /** The status of {@code nodes} and all their components. Never fails. */
  public CompletableFuture<ClusterSurvey> survey(Collection<NodeId> nodes) {
    return survey(nodes, Report.EMPTY);
  }

  /** As {@link #survey(Collection)}, with only the components of one kind. */
  public CompletableFuture<ClusterSurvey> survey(Collection<NodeId> nodes, String kind) {
    return survey(nodes, Report.of("kind", kind));
  }

  /** The status of this node with only {@code component}, at a cost that others do not raise. */
  public CompletableFuture<ClusterSurvey> surveyOwn(ComponentId component) {
    return survey(List.of(environment.self()), component.toString());
  }

  private CompletableFuture<ClusterSurvey> survey(Collection<NodeId> nodes, Report request) {
    return FutureCombinators.values(nodes.stream().map(node -> ask(node, request)).toList())
        .thenApply(all -> new ClusterSurvey(all, environment.self().value()));
  }

  private CompletableFuture<NodeStatus> ask(NodeId node, Report request) {
    return timeouts
        .ask(node, timeout -> admin.ask(node, "report", request, timeout))
        .handle((report, failure) -> {
          boolean answered = failure == null || Result.ofFailure(failure) instanceof Result.NotOpen;
          if (answered) {
            unreachableSinceNanos.remove(node);
          } else {
            unreachableSinceNanos.putIfAbsent(node, environment.clock().monotonicNanos());
          }
          return failure == null
              ? StatusReportCodec.node(report.toMap())
              : StatusReportCodec.missing(node.value(), FailureInspector.reason(failure));
        });
  }

  /** The nodes whose last request has failed, each with the time since its first failure. */
  public SortedMap<NodeId, Duration> unreachable() {
    long nowNanos = environment.clock().monotonicNanos();
    SortedMap<NodeId, Duration> times = new TreeMap<>();
    unreachableSinceNanos.forEach(
        (node, since) -> times.put(node, Duration.ofNanos(nowNanos - since)));
    return times;
  }

  /** Discards the failures of all other nodes, which the caller no longer asks regularly. */
  public void retain(Collection<NodeId> nodes) {
    unreachableSinceNanos.keySet().retainAll(nodes);
  }

  /**
   * Fails with the reason unless {@code node} answers that its replicas of {@code groups} work.
   * Cheaper than a survey.
   */
  public CompletableFuture<?> probe(NodeId node, List<String> groups) {
    return FutureCombinators.each(groups, group -> probe(node, group));
  }

  private CompletableFuture<Void> probe(NodeId node, String group) {
    long id = ClientService.idOf(group);
    return queries
        .roster(id, node)
        .thenCompose(runs -> queries.works(id, node))
        .thenAccept(works -> {
          if (!works) {
            throw new RefusedException(
                "group " + group + " has not started on " + node + ", or its disk is broken");
          }
        });
  }

  /**
   * The first {@code count} of {@code candidates} that pass a probe, or fewer if there are no more.
   */
  public CompletableFuture<List<NodeId>> first(
      int count, Collection<NodeId> candidates, List<String> groups) {
    List<NodeId> found = new ArrayList<>();
    CompletableFuture<Void> asked = CompletableFuture.allOf();
    for (NodeId node : candidates) {
      asked =
          asked.thenCompose(done ->
              found.size() >= count
                  ? CompletableFuture.allOf()
                  : probe(node, groups).thenRun(() -> found.add(node)).exceptionally(down -> null));
    }
    return asked.thenApply(done -> found);
  }

  /** The zones of those of {@code nodes} that answer; none if this node has no zone. */
  public CompletableFuture<SortedMap<NodeId, String>> zones(Collection<NodeId> nodes) {
    return environment.zone().isPresent()
        ? queries.zones(nodes)
        : CompletableFuture.completedFuture(new TreeMap<>());
  }
}
