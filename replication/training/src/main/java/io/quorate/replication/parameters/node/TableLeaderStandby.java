package io.quorate.replication.parameters.node;

import io.quorate.core.AgreedValue;
import io.quorate.core.NodeId;
import io.quorate.core.RefusedException;
import io.quorate.core.Registration;
import io.quorate.core.catalog.ComponentId;
import io.quorate.core.catalog.Phase;
import io.quorate.core.cluster.ClusterNode;
import io.quorate.core.future.FailureInspector;
import io.quorate.core.lifecycle.Scope;
import io.quorate.core.maintenance.CatalogAccess;
import io.quorate.replication.checkpoint.CheckpointInfo;
import io.quorate.replication.checkpoint.CheckpointStore;
import io.quorate.replication.cluster.BackgroundFailureLogger;
import io.quorate.replication.cluster.JobStoreRegistry;
import io.quorate.replication.parameters.core.SlotRoutingTable;
import io.quorate.replication.parameters.core.SnapshotId;
import io.quorate.replication.training.TrainingException;
import io.quorate.replication.training.core.JobState;
import io.quorate.replication.training.core.JobStateCodec;
import io.quorate.replication.training.node.JobTableRegistry;
import io.quorate.replication.training.node.StateShardCodec;
import java.time.Duration;
import java.util.ArrayList;
import java.util.List;
import java.util.Optional;
import java.util.OptionalLong;
import java.util.concurrent.CompletableFuture;
import java.util.function.BiFunction;
import java.util.function.LongFunction;
import org.slf4j.Logger;
import org.slf4j.LoggerFactory;

/**
 * Serves the newest checkpoint of a training job whose tables have lost their leader. Owned by the
 * tables' loop.
 *
 * <p>The node takes over while it holds the job's election, so it never displaces a master, and
 * then leaves the election to the next master. Of several nodes that have missed the same leader,
 * only the first can replace its announcement. Tables that the process has merely opened stay
 * without a leader, since a restore needs that.
 */
final class TableLeaderStandby {
  private static final Logger log = LoggerFactory.getLogger(TableLeaderStandby.class);
  private static final long CHECK_NANOS = 500_000_000L;
  private static final long CAMPAIGN_NANOS = 5_000_000_000L;

  /** The least time between two takeovers by one node, since each reloads all rows. */
  private static final long PAUSE_NANOS = 20_000_000_000L;

  /** The time without placed rows after which the node reports an outage. */
  private static final long OUTAGE_NANOS = 30_000_000_000L;

  /**
   * The tables on this node.
   *
   * @param servingLeader creates a leader that takes no steps, for a term
   * @param archived prepares the restore of a checkpoint's rows; empty without an archive
   */
  record Tables(
      String job,
      PlanLookup plans,
      AgreedTableLeader agreed,
      TableLeadership leadership,
      LongFunction<SlotLeaderDriver> servingLeader,
      BiFunction<CheckpointStore, CheckpointInfo, Optional<ArchivedRowRestore>> archived) {}

  private record Snapshots(
      SnapshotId newest, List<SnapshotId> kept, Optional<ArchivedRowRestore> archived) {}

  private final ClusterNode cluster;
  private final NodeId self;
  private final Scope scope;
  private final Tables tables;
  private final long silenceNanos;
  private long plansSeen;
  private long plannedNanos;
  private long ledNanos;
  private long servedNanos;
  private long tookOverNanos;

  /** The version of the announcement whose leader is unreachable; -1 while a leader answers. */
  private long missedVersion = -1;

  /** The last call of {@code serve}, until this node enters the election for it. */
  private CompletableFuture<?> serving = CompletableFuture.allOf();

  private boolean hasCheckpoint;
  private boolean isBusy;
  private String obstacle = "";

  TableLeaderStandby(ClusterNode cluster, Scope scope, Tables tables, Duration silence) {
    this.cluster = cluster;
    this.self = cluster.environment().self();
    this.scope = scope;
    this.tables = tables;
    this.silenceNanos = silence.toNanos();
  }

  void begin() {
    servedNanos = scope.nowNanos();
    tookOverNanos = servedNanos - PAUSE_NANOS;
    scope.every(CHECK_NANOS, this::check);
  }

  /** Prevents takeovers while {@code serve} waits for rows, since its leader sends no plans yet. */
  void protect(CompletableFuture<?> call) {
    serving = call;
  }

  /** The reason why lookups have not worked for some time, although there is a checkpoint. */
  Optional<String> outage() {
    return hasCheckpoint && scope.nowNanos() - servedNanos > OUTAGE_NANOS
        ? Optional.of(
            "the newest checkpoint is not served: " + tables.plans.refusal().orElseGet(this::cause))
        : Optional.empty();
  }

  private String cause() {
    if (!obstacle.isEmpty()) {
      return obstacle;
    }
    // A leader places the slots only once the running nodes have all rows on their disks.
    SlotRoutingTable routes = tables.plans.routes();
    return scope.nowNanos() - ledNanos < silenceNanos
            && !routes.isOpen()
            && !routes.sources().isEmpty()
        ? "its rows are still being loaded from " + routes.sources()
        : "start the nodes that hold its rows";
  }

  /** Reads the record of the job; empty if no {@code TrainingJob} has run it. */
  CompletableFuture<Optional<JobState>> job() {
    return CatalogAccess.of(cluster)
        .job(new ComponentId("training", tables.job))
        .read()
        .thenApplyAsync(
            found -> found.map(its -> JobStateCodec.decode(its.value())), scope::finish);
  }

  private void check() {
    PlanLookup plans = tables.plans;
    if (!plans.isUsed() && !JobTableRegistry.of(cluster.environment()).wasOpened(tables.job)) {
      servedNanos = scope.nowNanos();
      return;
    }
    boolean isLed = plans.plansReceived() != plansSeen;
    plansSeen = plans.plansReceived();
    if (isLed) {
      ledNanos = scope.nowNanos();
      missedVersion = -1;
      obstacle = "";
      hasCheckpoint = !plans.routes().plan.published().equals(SnapshotId.BEGIN);
      servedNanos = plans.routes().isOpen() ? scope.nowNanos() : servedNanos;
    }
    // A node without rows gets plans only on request.
    BackgroundFailureLogger.watch(scope, "request the plan", plans.refresh());
    if (!isBusy) {
      isBusy = true;
      scope.then(
          tables
              .leadership
              .stepDownIfReplaced()
              .thenCompose(
                  done -> isLed ? CompletableFuture.allOf() : job().thenCompose(this::missLeader)),
          (done, failure) -> {
            isBusy = false;
            obstacle = failure == null ? obstacle : FailureInspector.reason(failure);
          });
    }
  }

  private CompletableFuture<Void> missLeader(Optional<JobState> job) {
    hasCheckpoint =
        job.filter(its -> its.master().tables() && isWanted(its))
            .flatMap(JobState::checkpoint)
            .isPresent();
    if (hasCheckpoint && !serving.isDone()) {
      ClusterNode.Election election = cluster.election(JobTableRegistry.electionOf(tables.job));
      serving.whenComplete((model, failure) -> election.close());
      serving = CompletableFuture.allOf();
    }
    if (!hasCheckpoint || tables.leadership.current().isPresent()) {
      return CompletableFuture.allOf();
    }
    return tables
        .agreed
        .read()
        .thenComposeAsync(
            found ->
                isVacant(found, job.get())
                    ? campaign(found, storeOf(job.get()))
                    : CompletableFuture.allOf(),
            scope::finish);
  }

  /** Returns false if the application reads no rows here, and has closed the job's checkpoints. */
  private boolean isWanted(JobState job) {
    return tables.plans.isUsed()
        || !serving.isDone()
        || JobStoreRegistry.of(cluster.environment()).named(job.master().store()).isPresent();
  }

  private boolean isVacant(Optional<AgreedValue.Version<byte[]>> found, JobState job) {
    long version = found.map(AgreedValue.Version::version).orElse(0L);
    long nowNanos = scope.nowNanos();
    if (version != missedVersion) {
      missedVersion = version;
      plannedNanos = nowNanos;
    }
    // After its own restart, the leader of an ended job has no other node to wait for.
    boolean isKnown =
        job.phase() != Phase.ACTIVE && AgreedTableLeader.leaderIn(found).orElse(self).equals(self);
    return (isKnown || nowNanos - plannedNanos >= silenceNanos)
        && nowNanos - tookOverNanos >= PAUSE_NANOS
        && tables.plans.refusal().isEmpty();
  }

  private CheckpointStore storeOf(JobState job) {
    return JobStoreRegistry.of(cluster.environment())
        .named(job.master().store())
        .map(entry -> (CheckpointStore) entry.store())
        .orElseThrow(() ->
            new RefusedException(
                "open the checkpoint store of job " + tables.job + " on this node, or call serve"));
  }

  private CompletableFuture<Void> campaign(
      Optional<AgreedValue.Version<byte[]>> missed, CheckpointStore store) {
    ClusterNode.Election election = cluster.election(JobTableRegistry.electionOf(tables.job));
    CompletableFuture<OptionalLong> won = new CompletableFuture<>();
    Registration listening = election.listen(token -> token.ifPresent(any -> won.complete(token)));
    scope.finishAfter(CAMPAIGN_NANOS, () -> won.complete(OptionalLong.empty()));
    return won.thenComposeAsync(
            token ->
                token.isEmpty() || missedVersion < 0
                    ? CompletableFuture.allOf()
                    : snapshotsIn(store)
                        .thenCompose(snapshots -> takeOver(missed, token.getAsLong(), snapshots)),
            scope::finish)
        .whenComplete((done, failure) -> {
          listening.close();
          election.close();
        });
  }

  private CompletableFuture<Snapshots> snapshotsIn(CheckpointStore store) {
    return job()
        .thenCompose(job -> newestIn(store, job.flatMap(JobState::checkpoint)))
        .thenCombine(
            store.list(),
            (newest, local) -> {
              // This node may lack some checkpoints, so it lets no node delete a snapshot.
              SnapshotId snapshot = JointCheckpointStore.snapshotOf(newest, tables.job);
              List<SnapshotId> kept = new ArrayList<>(List.of(SnapshotId.BEGIN, snapshot));
              kept.addAll(JointCheckpointStore.snapshotsOf(local, tables.job));
              return new Snapshots(snapshot, kept, tables.archived.apply(store, newest));
            });
  }

  /** A master may have died before recording its last checkpoint, which readers already use. */
  private CompletableFuture<CheckpointInfo> newestIn(
      CheckpointStore store, Optional<JobState.Saved> saved) {
    JobState.Saved recorded =
        saved.orElseThrow(() -> new RefusedException("job " + tables.job + " was dropped"));
    return StateShardCodec.newestOf(store, tables.job)
        .exceptionally(withoutQuorum -> Optional.empty())
        .thenCompose(found ->
            found
                .filter(info -> info.step() >= recorded.step())
                .map(CompletableFuture::completedFuture)
                .orElseGet(() -> store.fetch(recorded.id())));
  }

  private CompletableFuture<Void> takeOver(
      Optional<AgreedValue.Version<byte[]>> missed, long token, Snapshots snapshots) {
    return scope
        .call(() -> tables.agreed.succeed(missed, self))
        .thenRunAsync(
            () -> {
              if (tables.leadership.current().isEmpty()) {
                log.info(
                    "node serves the tables job={} step={}", tables.job, snapshots.newest.step());
                tookOverNanos = scope.nowNanos();
                obstacle = "";
                SlotLeaderDriver leader = tables.servingLeader.apply(token);
                tables.leadership.install(leader);
                CompletableFuture<Void> begun =
                    leader.begin(snapshots.newest, snapshots.kept, snapshots.archived);
                // Another standby would interrupt a restore, and begin it again.
                snapshots.archived.ifPresent(_ -> protect(begun));
                scope.then(
                    begun,
                    (served, failure) ->
                        obstacle =
                            failure instanceof TrainingException ? failure.getMessage() : "");
              }
            },
            scope::finish);
  }
}
