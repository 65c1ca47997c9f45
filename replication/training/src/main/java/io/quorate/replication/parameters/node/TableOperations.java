package io.quorate.replication.parameters.node;

import io.quorate.core.Environment;
import io.quorate.core.EventLoop;
import io.quorate.core.Lifecycle;
import io.quorate.core.NodeId;
import io.quorate.core.RefusedException;
import io.quorate.core.admin.Operable;
import io.quorate.core.admin.Recoverable;
import io.quorate.core.admin.Report;
import io.quorate.core.admin.checks.WriteHandoff;
import io.quorate.core.catalog.Spec;
import io.quorate.core.cluster.Handoff;
import io.quorate.core.cluster.ListedNode;
import io.quorate.core.cluster.Reconfiguration;
import io.quorate.core.lifecycle.Scope;
import io.quorate.core.lifecycle.StepRetryRule;
import io.quorate.replication.cluster.DecommissionProtocol;
import io.quorate.replication.cluster.StoreComponent;
import io.quorate.replication.cluster.StoreNodeListCodec;
import java.io.InputStream;
import java.util.Collection;
import java.util.List;
import java.util.Optional;
import java.util.Set;
import java.util.TreeSet;
import java.util.concurrent.CompletableFuture;
import java.util.function.BiFunction;
import java.util.function.BooleanSupplier;
import java.util.function.Supplier;

/**
 * Exposes the tables of a job to operators and to the cluster. The methods of the interfaces may be
 * called by any thread; the state belongs to the event loop.
 */
final class TableOperations implements Operable, WriteHandoff {
  private static final StepRetryRule POLLING = StepRetryRule.pausing(100_000_000L, 100_000_000L);
  private static final long TIMEOUT_NANOS = 600_000_000_000L;

  private final NodeId self;
  private final Scope scope;
  private final PlanLookup plans;
  private final Optional<RowServerDriver> host;
  private final SnapshotChannel channel;
  private final Optional<SnapshotHandoff> snapshots;
  private final Optional<TableRecovery> recovery;
  private final DecommissionProtocol decommission;

  /** The copies of each row that the application has chosen. */
  private final int copies;

  /** The list of the cluster; empty for tables that were opened without one. */
  private volatile List<NodeId> listed = List.of();

  /** Stays true, so that a later move of rows does not take all nodes out of service. */
  private boolean hasData;

  private volatile Supplier<Optional<String>> outage = Optional::empty;

  TableOperations(
      Environment environment,
      String job,
      EventLoop loop,
      Scope scope,
      PlanLookup plans,
      Optional<RowServerDriver> host,
      int copies) {
    this.copies = copies;
    this.self = environment.self();
    this.scope = scope;
    this.plans = plans;
    this.host = host;
    this.recovery = host.map(rows -> new TableRecovery(environment, job, scope, rows));
    this.channel = new SnapshotChannel(environment, job, loop, scope, host);
    this.snapshots =
        host.map(rows -> new SnapshotHandoff(environment.storage(), scope, rows, channel));
    this.decommission =
        new DecommissionProtocol(environment, "tables-handover." + job, loop, this::finish);
  }

  /** The tables as their cluster drives them. */
  StoreComponent component(Lifecycle store, Spec spec, String nodesRecord) {
    return new StoreComponent(store, spec, nodesRecord, this) {
      @Override
      public CompletableFuture<Void> ready() {
        return hasData();
      }

      @Override
      public CompletableFuture<Handoff> converge(Reconfiguration change) {
        return moveTo(change.nodes(), change.former());
      }
    };
  }

  /**
   * Reports the tables as not serving while {@code reason}, which is called on the loop, has one.
   */
  void reportOutages(Supplier<Optional<String>> reason) {
    outage = reason;
  }

  void follow(List<ListedNode> nodes) {
    listed = StoreNodeListCodec.idsOf(nodes);
  }

  @Override
  public CompletableFuture<Report> report() {
    return scope.call(() ->
        CompletableFuture.completedFuture(
            Report.of("members", members())
                .with("ready", isReady() && outage.get().isEmpty())
                .with("caughtUp", Optional.of(isReady()).filter(hasRows -> hasRows))
                .with("problem", outage.get())
                .with("leader", plans.leader())
                .with(
                    "rows",
                    host.map(RowServerDriver::usage).orElse(RowServerDriver.NO_ROWS).rows())));
  }

  SnapshotChannel channel() {
    return channel;
  }

  /** Finds the nodes that may have snapshots. Without a cluster, only the leader knows them. */
  CompletableFuture<Collection<NodeId>> holders() {
    return listed.isEmpty()
        ? plans.refresh().thenApply(_ -> members())
        : CompletableFuture.completedFuture(members());
  }

  private Collection<NodeId> members() {
    Set<NodeId> members = new TreeSet<>(listed);
    if (listed.isEmpty()) {
      members.add(self);
      plans
          .routes()
          .plan
          .owners()
          .ifPresent(its -> its.members().forEach(member -> members.add(member.node())));
    }
    return members;
  }

  private boolean isReady() {
    hasData = hasData || host.map(RowServerDriver::isSettled).orElse(true);
    return hasData;
  }

  CompletableFuture<Void> hasData() {
    return await(this::isReady, "rows are still being copied", POLLING);
  }

  private CompletableFuture<Void> await(
      BooleanSupplier condition, String problem, StepRetryRule rule) {
    return scope.repeat(
        () ->
            condition.getAsBoolean()
                ? CompletableFuture.<Void>completedFuture(null)
                : CompletableFuture.<Void>failedFuture(new RefusedException(problem)),
        rule);
  }

  private CompletableFuture<Handoff> moveTo(List<ListedNode> nodes, List<NodeId> former) {
    return scope.call(() -> {
      decommission.beginFrom(former);
      return decommission.await(StoreNodeListCodec.idsOf(nodes));
    });
  }

  /** The rows of a running job move first, so that no later snapshot has rows on this node. */
  private CompletableFuture<?> finish(List<NodeId> nodes) {
    if (nodes.contains(self) || host.isEmpty()) {
      return hasData();
    }
    CompletableFuture<Void> left = host.get().leave();
    return await(
            () -> left.isDone() || !host.get().isLed(),
            "no other node has taken the rows",
            POLLING.within(TIMEOUT_NANOS))
        .thenCompose(moved -> snapshots.orElseThrow().give(nodes));
  }

  @Override
  public CompletableFuture<?> handOffWrites() {
    return handOff(SnapshotHandoff::shareSoleCopies);
  }

  /**
   * Passes on the rows that no other node has, since the disk may end with the process.
   *
   * @param holders the nodes that have opened the tables at some time
   */
  CompletableFuture<Void> handOffBeforeClose(Set<NodeId> holders) {
    return handOff((handoff, others) -> handoff.shareBeforeClose(others, holders));
  }

  /** With one copy of each row, a running job would write sole copies faster than they move. */
  private CompletableFuture<Void> handOff(
      BiFunction<SnapshotHandoff, List<NodeId>, CompletableFuture<Void>> share) {
    if (snapshots.isEmpty() || copies == 1) {
      return CompletableFuture.allOf();
    }
    return scope.call(() -> {
      List<NodeId> others = members().stream().filter(node -> !node.equals(self)).toList();
      return share.apply(snapshots.orElseThrow(), others);
    });
  }

  void close() {
    decommission.close();
    channel.close();
  }

  @Override
  public Optional<Recoverable> recoverable() {
    return recovery.map(Recoverable.class::cast);
  }

  @Override
  public CompletableFuture<Long> restore(InputStream in) {
    return recovery.orElseThrow(() -> new RefusedException(self + " keeps no rows")).restore(in);
  }
}
