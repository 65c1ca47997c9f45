package io.quorate.core.admin;

import io.quorate.core.NodeId;
import io.quorate.core.callback.Failures;
import io.quorate.core.callback.NoServiceException;
import java.util.SortedMap;
import java.util.SortedSet;
import java.util.TreeMap;
import java.util.TreeSet;
import java.util.concurrent.CompletableFuture;
import java.util.function.Function;

/** Collects the report of a node, and of each node that a collected report names. */
final class Gathering {
  private final Function<NodeId, CompletableFuture<Report>> ask;
  private final CompletableFuture<Report> result = new CompletableFuture<>();

  /** Guarded by this, as is {@link #answers}. */
  private final SortedSet<String> asked = new TreeSet<>();

  private final SortedMap<String, Report> answers = new TreeMap<>();

  Gathering(Function<NodeId, CompletableFuture<Report>> ask) {
    this.ask = ask;
  }

  CompletableFuture<Report> run(NodeId first) {
    visit(first.value());
    return result;
  }

  private synchronized void visit(String node) {
    if (asked.add(node)) {
      CompletableFuture.completedFuture(node)
          .thenApply(NodeId::of)
          .thenCompose(ask)
          .exceptionally(failure -> missing(node, Failures.cause(failure)))
          .whenComplete((report, never) -> answered(node, report));
    }
  }

  /** Nodes of releases up to e35e56a9 lack the service, and are reported as older. */
  private static Report missing(String node, Throwable cause) {
    return Report.of("node", node)
        .with("state", cause instanceof NoServiceException ? "older" : "silent")
        .with("reason", Failures.reason(cause));
  }

  private synchronized void answered(String node, Report report) {
    report.reports("components").forEach(part -> part.texts("members").forEach(this::visit));
    answers.put(node, report);
    if (answers.size() == asked.size()) {
      result.complete(
          Report.of("nodes", answers.values()).with("gaps", Health.gaps(answers.values())));
    }
  }
}
