package io.quorate.consensus.raft.admin;

import io.quorate.consensus.raft.RaftNode;
import io.quorate.consensus.raft.Role;
import io.quorate.consensus.raft.client.ClientService;
import io.quorate.consensus.raft.client.NodeQueryClient;
import io.quorate.consensus.raft.node.GroupInspection;
import io.quorate.core.Environment;
import io.quorate.core.Metrics;
import io.quorate.core.NodeId;
import io.quorate.core.status.ComponentDetail;
import java.util.SortedSet;
import java.util.concurrent.CompletableFuture;
import java.util.concurrent.atomic.AtomicLong;

/**
 * The leader's gauges for missing and lagging members. A reading returns the last measurement and
 * starts the next one, so that a group stays at rest while no monitoring reads it. Thread-safe.
 */
final class MemberGauges {
  private static final String UNREACHABLE = "raft_silent_members";
  private static final String LAG = "raft_member_lag";
  private static final long PAUSE_NANOS = 5_000_000_000L;

  private final RaftNode<?, ?, ?> node;
  private final GroupInspection inspection;
  private final Environment environment;
  private final AtomicLong nextNanos;
  private volatile Measurement measured = Measurement.NONE;

  private record Measurement(long unreachable, long lag) {
    static final Measurement NONE = new Measurement(0, 0);
  }

  MemberGauges(RaftNode<?, ?, ?> node, GroupInspection inspection, Environment environment) {
    this.node = node;
    this.inspection = inspection;
    this.environment = environment;
    this.nextNanos = new AtomicLong(environment.clock().monotonicNanos() + PAUSE_NANOS);
    Metrics metrics = environment.metrics();
    metrics.describe(UNREACHABLE, "On the leader: members that do not answer.");
    metrics.gauge(UNREACHABLE, () -> read().unreachable(), "group", node.group());
    metrics.describe(LAG, "On the leader: committed entries that the slowest member lacks.");
    metrics.gauge(LAG, () -> read().lag(), "group", node.group());
  }

  private Measurement read() {
    if (node.status().role() != Role.LEADER) {
      measured = Measurement.NONE;
      return measured;
    }
    long nowNanos = environment.clock().monotonicNanos();
    long dueNanos = nextNanos.get();
    if (nowNanos - dueNanos >= 0 && nextNanos.compareAndSet(dueNanos, nowNanos + PAUSE_NANOS)) {
      inspection
          .details()
          .thenCompose(details ->
              unreachable()
                  .thenApply(count ->
                      new Measurement(
                          count,
                          details.driver().map(ComponentDetail.Driver::largestLag).orElse(0L))))
          .whenComplete((report, closed) -> measured = closed == null ? report : Measurement.NONE);
    }
    return measured;
  }

  private CompletableFuture<Integer> unreachable() {
    NodeQueryClient queries = new NodeQueryClient(environment);
    SortedSet<NodeId> members = node.status().configuration().members();
    CompletableFuture<Integer> count = CompletableFuture.completedFuture(0);
    for (NodeId member : members) {
      count =
          count.thenCombine(
              queries
                  .roster(ClientService.idOf(node.group()), member)
                  .handle((answer, failure) -> failure == null ? 0 : 1),
              Integer::sum);
    }
    return count;
  }

  void close() {
    environment.metrics().remove(UNREACHABLE, "group", node.group());
    environment.metrics().remove(LAG, "group", node.group());
  }
}
