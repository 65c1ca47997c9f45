package io.quorate.core.admin;

import io.quorate.core.NodeId;
import io.quorate.core.argument.Text;
import io.quorate.core.catalog.ComponentId;
import io.quorate.core.future.FailureInspector;
import io.quorate.core.future.FutureCombinators;
import io.quorate.core.status.ClusterSurvey;
import io.quorate.core.status.HealthEvaluator;
import io.quorate.core.status.NodeStatus;
import io.quorate.core.status.StatusReportCodec;
import java.util.EnumSet;
import java.util.List;
import java.util.Optional;
import java.util.Set;
import java.util.concurrent.CompletableFuture;
import java.util.function.Function;

/**
 * Collects the reports for a node's probes, and evaluates them with {@link HealthEvaluator}. Each
 * probe completes with the reason for its failure, if it fails. Thread-safe.
 *
 * <p>After a start, readiness waits for up to a minute for maintained stores. The first readiness
 * probe after a long pause waits for a linearizable read. A node may stop only if the remaining
 * voters reach each other, and a learner only while its group has a majority.
 */
final class ProbeEvaluator {
  private static final String EXCLUDE = "exclude=";

  private final NodeId self;
  private final ComponentRegistry components;

  /** Gathers the reports that a given node can reach. */
  private final Function<NodeId, CompletableFuture<ClusterSurvey>> surveys;

  ProbeEvaluator(
      NodeId self,
      ComponentRegistry components,
      Function<NodeId, CompletableFuture<ClusterSurvey>> surveys) {
    this.self = self;
    this.components = components;
    this.surveys = surveys;
  }

  /** Parses a query such as {@code exclude=quorum,data}. Ignores other parameters. */
  static Set<HealthEvaluator.Check> excludedBy(String query) {
    Set<HealthEvaluator.Check> excluded = EnumSet.noneOf(HealthEvaluator.Check.class);
    for (String parameter : query.split("&", -1)) {
      if (parameter.startsWith(EXCLUDE)) {
        for (String name : parameter.substring(EXCLUDE.length()).split(",", -1)) {
          excluded.add(
              switch (name) {
                case "data" -> HealthEvaluator.Check.DATA;
                case "quorum" -> HealthEvaluator.Check.QUORUM;
                default ->
                    throw new IllegalArgumentException(
                        "exclude must be data or quorum, was " + Text.quote(name));
              });
        }
      }
    }
    return excluded;
  }

  private CompletableFuture<NodeStatus> own() {
    return components.report().thenApply(report -> StatusReportCodec.node(report.toMap()));
  }

  CompletableFuture<Optional<String>> live() {
    return own().thenApply(node -> first(node, HealthEvaluator.stopped(node), " has stopped"));
  }

  CompletableFuture<Optional<String>> ready(Set<HealthEvaluator.Check> excluded) {
    return components
        .tryRead(false)
        .thenCompose(tried -> own())
        .thenCompose(node -> {
          Set<HealthEvaluator.Check> checks = components.checks();
          checks.removeAll(excluded);
          List<ComponentId> unready = HealthEvaluator.unready(node, checks);
          if (unready.isEmpty()
              && checks.contains(HealthEvaluator.Check.DATA)
              && node.membership().isPresent()) {
            components.admit();
          }
          return unready.isEmpty()
              ? hungDisk(node)
              : CompletableFuture.completedFuture(first(node, unready, " is not ready"));
        });
  }

  /** A problem that all nodes share must not take them all out of service. */
  private CompletableFuture<Optional<String>> hungDisk(NodeStatus node) {
    Optional<String> objection =
        HealthEvaluator.unreadyDisk(node)
            .map(reason -> "node " + self + " is not ready\n" + reason);
    return objection.isEmpty()
        ? CompletableFuture.completedFuture(objection)
        : surveys
            .apply(self)
            .thenApply(survey -> objection.filter(any -> !HealthEvaluator.allDisksHang(survey)));
  }

  private static Optional<String> first(NodeStatus node, List<ComponentId> ids, String predicate) {
    return ids.stream()
        .findFirst()
        .map(id -> HealthEvaluator.title(id) + predicate + "\n" + HealthEvaluator.reason(node, id));
  }

  CompletableFuture<Optional<String>> health() {
    return surveys.apply(self).thenApply(survey -> HealthEvaluator.unhealthy(survey, self.value()));
  }

  CompletableFuture<Optional<String>> canStop() {
    return surveys
        .apply(self)
        .thenCompose(survey -> risks(survey).thenCompose(found -> orHandoffRisks(found, survey)))
        .thenApply(risks -> risks.stream().reduce((some, more) -> some + "\n" + more));
  }

  private CompletableFuture<List<String>> risks(ClusterSurvey survey) {
    List<String> risks = HealthEvaluator.stopRisks(survey, self.value());
    return !risks.isEmpty()
        ? CompletableFuture.completedFuture(risks)
        : FutureCombinators.values(
                HealthEvaluator.witnesses(survey, self.value()).stream()
                    .map(this::risksSeenBy)
                    .toList())
            .thenApply(all -> all.stream().flatMap(List::stream).toList());
  }

  private CompletableFuture<List<String>> orHandoffRisks(List<String> found, ClusterSurvey survey) {
    return found.isEmpty()
        ? components
            .reportAfterHandoff()
            .thenApply(report ->
                HealthEvaluator.handoffRisks(survey, StatusReportCodec.node(report.toMap())))
        : CompletableFuture.completedFuture(found);
  }

  private CompletableFuture<List<String>> risksSeenBy(String witness) {
    return surveys
        .apply(NodeId.of(witness))
        .thenApply(survey ->
            HealthEvaluator.stopRisks(survey, self.value()).stream()
                .map(risk -> "Seen from " + witness + ": " + risk)
                .toList())
        .exceptionally(
            failure -> List.of(witness + " does not answer: " + FailureInspector.reason(failure)));
  }
}
