package io.quorate.replication.parameters.node;

import io.quorate.core.EventLoop;
import io.quorate.core.NodeId;
import io.quorate.core.RefusedException;
import io.quorate.replication.parameters.core.ParameterJobSettings;
import io.quorate.replication.parameters.core.ParameterRequest;
import io.quorate.replication.parameters.core.ParameterResponse;
import io.quorate.replication.parameters.core.RowServerStatus;
import io.quorate.replication.parameters.core.SlotAssignmentPlan;
import io.quorate.replication.parameters.core.SlotRoutingTable;
import io.quorate.replication.parameters.core.SnapshotId;
import io.quorate.replication.training.node.LeaderLookup;
import java.util.Optional;
import java.util.concurrent.CompletableFuture;
import org.slf4j.Logger;
import org.slf4j.LoggerFactory;

/**
 * Keeps the newest plan, and requests it from the leader, one request at a time. Owned by its event
 * loop.
 */
final class PlanLookup {
  private static final Logger log = LoggerFactory.getLogger(PlanLookup.class);

  /** The shortest interval between requests. */
  private static final long PAUSE_NANOS = 10_000_000;

  private final ParameterJobSettings job;
  private final EventLoop loop;
  private final ParameterMessenger messenger;
  private final LeaderLookup leader;
  private SlotRoutingTable routes;
  private long plansReceived;
  private volatile boolean isUsed;

  /**
   * The reason why the leader refuses this node, such as different options; empty if it does not.
   */
  private String refusal = "";

  private Optional<CompletableFuture<SlotRoutingTable>> asking = Optional.empty();

  PlanLookup(
      ParameterJobSettings job, EventLoop loop, ParameterMessenger messenger, LeaderLookup leader) {
    this.job = job;
    this.loop = loop;
    this.messenger = messenger;
    this.leader = leader;
    this.routes = new SlotRoutingTable(SlotAssignmentPlan.NONE, job);
  }

  /** Counts the plans that leaders have sent, including repeated ones. */
  long plansReceived() {
    return plansReceived;
  }

  /** Records that the application reads rows on this node. Thread-safe. */
  void markUsed() {
    isUsed = true;
  }

  boolean isUsed() {
    return isUsed;
  }

  SlotRoutingTable routes() {
    return routes;
  }

  /** The reason why the leader refuses this node, if it does. */
  Optional<String> refusal() {
    return Optional.of(refusal).filter(reason -> !reason.isEmpty());
  }

  /** The reason why a lookup has failed, for messages. */
  String problem(boolean noVersion) {
    return !refusal.isEmpty()
        ? refusal
        : noVersion ? "there is no checkpoint yet" : "rows did not come in time";
  }

  /** Requests the plan after a pause. Never fails, since callers that need a new plan ask again. */
  CompletableFuture<SlotRoutingTable> refresh() {
    if (asking.isEmpty()) {
      CompletableFuture<SlotRoutingTable> answer = new CompletableFuture<>();
      asking = Optional.of(answer);
      loop.schedule(
          PAUSE_NANOS,
          () ->
              hello(RowServerStatus.ASKING)
                  .whenComplete((plan, failure) -> {
                    asking = Optional.empty();
                    answer.complete(routes);
                  }));
    }
    return asking.get();
  }

  /** Requests the newest version; is refused unless it is served, and has at least {@code step}. */
  CompletableFuture<SnapshotId> served(long step) {
    return refresh()
        .thenApply(now -> {
          if (!now.isOpen() || now.plan.published().step() < step) {
            throw new RefusedException(problem(false));
          }
          return now.plan.published();
        });
  }

  /** Reports this node's status to the leader; returns the plan. */
  CompletableFuture<SlotAssignmentPlan> hello(RowServerStatus status) {
    ParameterRequest hello = new ParameterRequest.Hello(job.description(), status);
    return leader
        .ask()
        .thenCompose(node ->
            node.map(known -> messenger.ask(known, hello))
                .orElseGet(() ->
                    CompletableFuture.completedFuture(new ParameterResponse.Later("no leader"))))
        .thenApply(this::follow);
  }

  private SlotAssignmentPlan follow(ParameterResponse answer) {
    return switch (answer) {
      case ParameterResponse.Planned(SlotAssignmentPlan plan) -> {
        refusal = "";
        plansReceived++;
        if (plan.term() >= routes.plan.term()) {
          routes = new SlotRoutingTable(plan, job);
        }
        yield plan;
      }
      case ParameterResponse.Refused(String reason) -> {
        if (!reason.equals(refusal)) {
          refusal = reason;
          log.warn("leader refused this node job={} reason={}", job.name, refusal);
        }
        throw new IllegalStateException(reason);
      }
      case ParameterResponse.Values _,
          ParameterResponse.Taken _,
          ParameterResponse.Later _,
          ParameterResponse.Over _,
          ParameterResponse.Part _,
          ParameterResponse.Written _,
          ParameterResponse.Renewed _,
          ParameterResponse.Described _,
          ParameterResponse.Scanned _ ->
          throw new IllegalStateException("the leader has no plan");
    };
  }

  /** The leader, if known. */
  Optional<NodeId> leader() {
    return leader.last();
  }
}
