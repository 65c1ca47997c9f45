package io.quorate.consensus.catalog;

import io.quorate.core.Environment;
import io.quorate.core.NodeId;
import io.quorate.core.admin.Admin;
import io.quorate.core.admin.Report;
import io.quorate.core.callback.Failures;
import io.quorate.core.callback.Futures;
import io.quorate.core.callback.NoServiceException;
import io.quorate.core.flow.Timeouts;
import io.quorate.core.status.NodeStatus;
import io.quorate.core.status.StatusCodec;
import io.quorate.core.status.Survey;
import java.time.Duration;
import java.util.Collection;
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
  private final Timeouts timeouts;

  /** The time of the first of a node's consecutive unanswered requests. */
  private final SortedMap<NodeId, Long> unreachableSinceNanos = new ConcurrentSkipListMap<>();

  public NodeObserver(Environment environment, Admin admin) {
    this.environment = environment;
    this.admin = admin;
    this.timeouts = new Timeouts(environment.clock(), Duration.ofSeconds(3));
  }

  /** The status of {@code nodes} and all their components. Never fails. */
  public CompletableFuture<Survey> survey(Collection<NodeId> nodes) {
    return survey(nodes, Report.EMPTY);
  }

  /** As {@link #survey(Collection)}, with only the components of one kind. */
  public CompletableFuture<Survey> survey(Collection<NodeId> nodes, String kind) {
    return survey(nodes, Report.of("kind", kind));
  }

  private CompletableFuture<Survey> survey(Collection<NodeId> nodes, Report request) {
    return Futures.values(nodes.stream().map(node -> ask(node, request)).toList())
        .thenApply(all -> new Survey(all, environment.self().value()));
  }

  private CompletableFuture<NodeStatus> ask(NodeId node, Report request) {
    return timeouts
        .ask(node, timeout -> admin.ask(node, "report", request, timeout))
        .handle(
            (report, failure) -> {
              boolean answered =
                  failure == null || Failures.cause(failure) instanceof NoServiceException;
              if (answered) {
                unreachableSinceNanos.remove(node);
              } else {
                unreachableSinceNanos.putIfAbsent(node, environment.clock().monotonicNanos());
              }
              return failure == null
                  ? StatusCodec.node(report.toMap())
                  : StatusCodec.missing(
                      node.value(),
                      answered ? NodeStatus.State.OLDER : NodeStatus.State.SILENT,
                      Failures.reason(failure));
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
}
