package io.quorate.replication.training.node;

import io.quorate.core.Environment;
import io.quorate.core.NodeId;
import io.quorate.core.admin.Admin;
import io.quorate.core.admin.Report;
import io.quorate.core.catalog.ComponentId;
import io.quorate.core.future.FutureCombinators;
import io.quorate.core.lifecycle.Scope;
import io.quorate.core.status.ComponentDetail;
import io.quorate.core.status.ReportedComponent;
import io.quorate.core.status.StatusReportCodec;
import io.quorate.replication.training.core.JobState;
import io.quorate.replication.training.core.RunChangeRule.Survey;
import java.time.Duration;
import java.util.List;
import java.util.Map;
import java.util.Optional;
import java.util.TreeMap;
import java.util.concurrent.CompletableFuture;

/** Reads requests and steps from the reports of a job's other nodes. Owned by the job's loop. */
final class RunRequestPoll {
  /** The time for which an unreachable participant counts as restarting, and not as stopped. */
  private static final long RESTART_NANOS = 20_000_000_000L;

  private static final Duration TIMEOUT = Duration.ofSeconds(4);

  private final NodeId self;
  private final Admin admin;
  private final Scope scope;
  private final String job;
  private final Map<NodeId, Long> unreachableSinceNanos = new TreeMap<>();

  private long attempt;

  RunRequestPoll(Environment environment, Scope scope, String job) {
    this.self = environment.self();
    this.admin = Admin.of(environment);
    this.scope = scope;
    this.job = job;
  }

  /**
   * Adds the other nodes' requests for the attempt after {@code state} to {@code survey}, and the
   * participants that have stopped. Never fails. Calls must not overlap.
   */
  CompletableFuture<Survey> collect(JobState state, List<NodeId> nodes, Survey survey) {
    if (attempt != state.attempt()) {
      attempt = state.attempt();
      unreachableSinceNanos.clear();
    }
    unreachableSinceNanos.keySet().retainAll(nodes);
    return FutureCombinators.all(
            nodes.stream()
                .filter(node -> !node.equals(self))
                .map(node -> ask(node, survey))
                .toList())
        .thenApply(all -> survey);
  }

  private CompletableFuture<Void> ask(NodeId node, Survey survey) {
    long askedNanos = scope.nowNanos();
    return reportOf(node)
        .thenAccept(report -> {
          if (report.isPresent()) {
            unreachableSinceNanos.remove(node);
            RunRequest.from(report.get(), attempt)
                .ifPresent(its -> survey.requests().put(node, its));
          } else if (scope.nowNanos()
                  - unreachableSinceNanos.computeIfAbsent(node, first -> askedNanos)
              >= RESTART_NANOS) {
            survey.stopped().add(node);
          }
        });
  }

  /** Returns whether {@code node} has answered the last poll with its job open. */
  boolean hasAnswered(NodeId node) {
    return !unreachableSinceNanos.containsKey(node);
  }

  /** Completes on the loop; empty if the node is unreachable, or does not have the job open. */
  private CompletableFuture<Optional<ComponentDetail.Training>> reportOf(NodeId node) {
    return partOn(node)
        .thenApply(part ->
            part.flatMap(its -> its.detail(ComponentDetail.Training.class))
                .filter(detail -> !detail.left()));
  }

  /** Completes with the steps that {@code master} reports, or with 0 if it is unreachable. */
  CompletableFuture<Long> stepOn(NodeId master) {
    return partOn(master)
        .thenApply(part -> part.flatMap(StatusReportCodec::trainingStep).orElse(0L));
  }

  private CompletableFuture<Optional<ReportedComponent>> partOn(NodeId node) {
    return admin
        .ask(node, "report", Report.of("kind", JobLedger.KIND), TIMEOUT)
        .handleAsync(
            (report, silence) -> Optional.ofNullable(report).flatMap(this::partIn), scope::finish);
  }

  private Optional<ReportedComponent> partIn(Report node) {
    return StatusReportCodec.node(node.toMap()).part(new ComponentId(JobLedger.KIND, job));
  }
}
