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
import java.time.Duration;
import java.util.List;
import java.util.Map;
import java.util.Optional;
import java.util.TreeMap;
import java.util.concurrent.CompletableFuture;
import java.util.stream.Stream;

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

  /** A participant that had no request. While that holds, no other node needs to be asked. */
  private Optional<NodeId> objector = Optional.empty();

  private long attempt;

  RunRequestPoll(Environment environment, Scope scope, String job) {
    this.self = environment.self();
    this.admin = Admin.of(environment);
    this.scope = scope;
    this.job = job;
  }

  /**
   * Collects the requests for the attempt after {@code state}. Calls must not overlap.
   *
   * @param openers the nodes that have ever opened the job
   * @return no requests unless every other running participant has one; never fails
   */
  CompletableFuture<Map<NodeId, RunRequest>> collect(JobState state, List<NodeId> openers) {
    if (attempt != state.attempt()) {
      attempt = state.attempt();
      unreachableSinceNanos.clear();
    }
    if (objector.isEmpty()) {
      return askAll(state, openers);
    }
    NodeId node = objector.get();
    unreachableSinceNanos.clear();
    return reportOf(node)
        .thenCompose(
            report ->
                objects(state, node, report)
                    ? CompletableFuture.completedFuture(Map.of())
                    : askAll(state, openers));
  }

  private CompletableFuture<Map<NodeId, RunRequest>> askAll(JobState state, List<NodeId> openers) {
    List<NodeId> nodes =
        Stream.concat(state.nodes().participants().stream(), openers.stream())
            .distinct()
            .filter(node -> !node.equals(self))
            .toList();
    return FutureCombinators.values(nodes.stream().map(this::reportOf).toList())
        .thenApply(reports -> tally(state, nodes, reports));
  }

  private Map<NodeId, RunRequest> tally(
      JobState state, List<NodeId> nodes, List<Optional<ComponentDetail.Training>> reports) {
    Map<NodeId, RunRequest> requests = new TreeMap<>();
    boolean awaitsRestart = false;
    objector = Optional.empty();
    for (int i = 0; i < nodes.size(); i++) {
      NodeId node = nodes.get(i);
      Optional<ComponentDetail.Training> report = reports.get(i);
      if (report.isPresent()) {
        unreachableSinceNanos.remove(node);
        RunRequest.from(report.get(), attempt).ifPresent(its -> requests.put(node, its));
      } else if (state.nodes().participants().contains(node)) {
        unreachableSinceNanos.putIfAbsent(node, scope.nowNanos());
        awaitsRestart |= scope.nowNanos() - unreachableSinceNanos.get(node) < RESTART_NANOS;
      }
      if (objects(state, node, report)) {
        objector = Optional.of(node);
      }
    }
    return awaitsRestart || objector.isPresent() ? Map.of() : requests;
  }

  private static boolean objects(
      JobState state, NodeId node, Optional<ComponentDetail.Training> report) {
    return state.nodes().participants().contains(node)
        && report.filter(its -> RunRequest.from(its, state.attempt()).isEmpty()).isPresent();
  }

  /** Completes on the loop; empty if the node is unreachable, or does not have the job open. */
  private CompletableFuture<Optional<ComponentDetail.Training>> reportOf(NodeId node) {
    return partOn(node)
        .thenApply(
            part ->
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
