package io.quorate.core.admin;

import io.quorate.core.NodeId;
import io.quorate.core.future.FailureInspector;
import io.quorate.core.status.ClusterSurvey;
import io.quorate.core.status.NodeStatus;
import io.quorate.core.status.StatusReportCodec;
import java.util.SortedMap;
import java.util.SortedSet;
import java.util.TreeMap;
import java.util.TreeSet;
import java.util.concurrent.CompletableFuture;
import java.util.function.Function;

/** Collects the report of a node, and of each node that a collected report names. */
final class NodeReportCollector {
  private final Function<NodeId, CompletableFuture<Report>> ask;
  private final CompletableFuture<ClusterSurvey> result = new CompletableFuture<>();

  /** Guarded by this, as is {@link #answers}. */
  private final SortedSet<String> asked = new TreeSet<>();

  private final SortedMap<String, NodeStatus> answers = new TreeMap<>();

  private final String first;

  NodeReportCollector(NodeId first, Function<NodeId, CompletableFuture<Report>> ask) {
    this.first = first.value();
    this.ask = ask;
  }

  CompletableFuture<ClusterSurvey> run() {
    visit(first);
    return result;
  }

  private synchronized void visit(String node) {
    if (asked.add(node)) {
      CompletableFuture.completedFuture(node)
          .thenApply(NodeId::of)
          .thenCompose(ask)
          .thenApply(report -> StatusReportCodec.node(report.toMap()))
          .exceptionally(failure ->
              StatusReportCodec.missing(
                  node, FailureInspector.reason(FailureInspector.cause(failure))))
          .whenComplete((report, never) -> answered(node, report));
    }
  }

  private synchronized void answered(String node, NodeStatus report) {
    report.parts().forEach(part -> part.status().members().forEach(this::visit));
    answers.put(node, report);
    if (answers.size() == asked.size()) {
      result.complete(new ClusterSurvey(answers.values(), first));
    }
  }
}
