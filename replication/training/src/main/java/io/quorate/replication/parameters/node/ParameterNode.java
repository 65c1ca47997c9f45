package io.quorate.replication.parameters.node;

import io.quorate.core.AgreedValue;
import io.quorate.core.Environment;
import io.quorate.core.EventLoop;
import io.quorate.core.Lifecycle;
import io.quorate.core.NodeId;
import io.quorate.core.RefusedException;
import io.quorate.core.Registration;
import io.quorate.core.admin.Admin;
import io.quorate.core.argument.ArgumentBounds;
import io.quorate.core.callback.ReplyFuture;
import io.quorate.core.catalog.ComponentId;
import io.quorate.core.catalog.Phase;
import io.quorate.core.catalog.Spec;
import io.quorate.core.cluster.ClusterNode;
import io.quorate.core.future.FailureInspector;
import io.quorate.core.lifecycle.ClosingStage;
import io.quorate.core.lifecycle.Scope;
import io.quorate.core.lifecycle.StepRetryRule;
import io.quorate.core.maintenance.CatalogAccess;
import io.quorate.core.maintenance.StoreClaims;
import io.quorate.core.pubsub.Message;
import io.quorate.core.pubsub.MessageBus;
import io.quorate.core.pubsub.TopicKind;
import io.quorate.core.pubsub.TopicOptions;
import io.quorate.replication.checkpoint.CheckpointInfo;
import io.quorate.replication.checkpoint.CheckpointStore;
import io.quorate.replication.cluster.BackgroundFailureLogger;
import io.quorate.replication.cluster.JobStoreRegistry;
import io.quorate.replication.cluster.TableRowRegistry;
import io.quorate.replication.parameters.Lookup;
import io.quorate.replication.parameters.ParameterOptions;
import io.quorate.replication.parameters.ParameterStore;
import io.quorate.replication.parameters.ParameterTable;
import io.quorate.replication.parameters.ReaderOptions;
import io.quorate.replication.parameters.RowUsage;
import io.quorate.replication.parameters.core.ParameterJobSettings;
import io.quorate.replication.parameters.core.SlotLeaderCore;
import io.quorate.replication.parameters.core.SlotRoutingTable;
import io.quorate.replication.parameters.core.SnapshotId;
import io.quorate.replication.parameters.rows.RowServer;
import io.quorate.replication.training.TrainingModel;
import io.quorate.replication.training.TrainingOptions;
import io.quorate.replication.training.core.CheckpointSchedule;
import io.quorate.replication.training.core.JobState;
import io.quorate.replication.training.node.JobTableRegistry;
import io.quorate.replication.training.node.LeaderLookup;
import java.io.InputStream;
import java.io.OutputStream;
import java.time.Duration;
import java.util.List;
import java.util.Map;
import java.util.Objects;
import java.util.Optional;
import java.util.Set;
import java.util.concurrent.Callable;
import java.util.concurrent.CompletableFuture;
import java.util.concurrent.ConcurrentSkipListMap;
import java.util.concurrent.CopyOnWriteArrayList;
import java.util.concurrent.Executor;
import java.util.concurrent.atomic.AtomicBoolean;
import java.util.function.Supplier;
import org.slf4j.Logger;
import org.slf4j.LoggerFactory;

/**
 * The tables of one job on one node: the node's own rows, access to those of others, and the
 * placement while the node leads. State is owned by the event loop.
 */
public final class ParameterNode {
  private static final Logger log = LoggerFactory.getLogger(ParameterNode.class);

  /** The file names of snapshots have room for 18 digits. */
  private static final long MAX_TERM = 999_999_999_999_999_999L;

  private static final long PLAN_NANOS = 100_000_000;

  /** The time for which the model of a finished job waits for its rows after a restart. */
  private static final long RELOAD_NANOS = 20_000_000_000L;

  private final Environment environment;
  private final TrainingOptions training;
  private final StoreClaims.Claim claim;
  private final AtomicBoolean namesReleased = new AtomicBoolean();
  private final ParameterOptions options;
  private final ParameterJobSettings job;
  private final Scope loop;
  private final ParameterMessenger messenger;
  private final PlanLookup plans;
  private final RowClient client;
  private final Optional<RowServerDriver> host;
  private final TableOperations operations;
  private final PeerUploadMonitor uploads;
  private final List<Registration> registrations = new CopyOnWriteArrayList<>();

  /** Empty unless the tables were opened on a cluster. */
  private final Optional<AgreedTableLeader> agreed;

  private final TableLeadership leadership;

  /** Empty without a cluster, and while the tables are only maintained. */
  private volatile Optional<TableLeaderStandby> standby = Optional.empty();

  /** The members that have ever opened the tables; none without a cluster. */
  private volatile Supplier<Set<NodeId>> openers = Set::of;

  private final Map<Integer, Callable<InputStream>> imports = new ConcurrentSkipListMap<>();
  private final List<MessageBus> announcements = new CopyOnWriteArrayList<>();

  private final CompletableFuture<Void> ended = new CompletableFuture<>();

  /** The last wait of {@link #ready}, which callers share. */
  private CompletableFuture<Void> placing = CompletableFuture.completedFuture(null);

  private ParameterNode(
      Environment environment,
      TrainingOptions training,
      ParameterOptions options,
      Supplier<Optional<NodeId>> leader,
      StoreClaims.Claim claim) {
    this.claim = claim;
    this.environment = environment;
    this.training = training;
    this.options = options;
    this.job = new ParameterJobSettings(training, options.tables(), options.slots());
    EventLoop events = environment.eventLoop("parameters");
    this.loop = new Scope(events, environment.clock(), "parameter store");
    this.messenger = new ParameterMessenger(environment, job, events);
    LeaderLookup lookup =
        new LeaderLookup(
            loop, environment.blockingExecutor("parameters-leader-" + job.name), leader);
    this.plans = new PlanLookup(job, loop, messenger, lookup);
    this.client = new RowClient(job, loop, messenger, plans);
    this.host =
        options.memoryBytes() == 0
            ? Optional.empty()
            : Optional.of(
                new RowServerDriver(
                    environment,
                    job,
                    loop,
                    messenger,
                    plans,
                    options.directory(),
                    options.memoryBytes()));
    this.operations =
        new TableOperations(environment, job.name, events, loop, plans, host, options.copies());
    this.uploads =
        new PeerUploadMonitor(environment.self(), loop, operations.channel(), operations::holders);
    this.agreed =
        Optional.of(leader)
            .filter(AgreedTableLeader.class::isInstance)
            .map(AgreedTableLeader.class::cast);
    this.leadership = new TableLeadership(environment.self(), loop, messenger, agreed);
  }

  /** Opens this node's part on a cluster; waits for the disk. */
  public static ParameterNode open(
      ClusterNode cluster, TrainingOptions training, ParameterOptions options) {
    AgreedTableLeader leader =
        new AgreedTableLeader(cluster.agreed("tables-leader." + training.job()));
    ParameterNode node = open(cluster.environment(), training, options, leader);
    ComponentId id = new ComponentId("tables", node.job.name);
    node.openers = () -> CatalogAccess.of(cluster).knownHolders(id);
    if (node.claim.isForMaintenance()) {
      node.closeWhenLed(cluster);
    } else {
      node.registrations.add(leader.follow(node.loop));
      node.standBy(cluster, leader);
      node.host.ifPresent(rows ->
          node.registrations.add(
              ClosingStage.HANDOFFS.add(node.environment, () -> node.handOff(rows))));
      new TableShape(options.directory(), node.job.layout())
          .shared()
          .publish(cluster, TableShape.valueName(training.job()), node.loop);
    }
    node.registrations.add(cluster.watchNodes(node.operations::follow));
    return node;
  }

  /** Secures the rows of a closing node in the archive, or else on other nodes. */
  private CompletableFuture<Void> handOff(RowServerDriver rows) {
    boolean hasArchive =
        JobStoreRegistry.of(environment)
            .named(job.name)
            .flatMap(JobStoreRegistry.Entry::archive)
            .isPresent();
    return CompletableFuture.allOf(
        uploads.whenRowsAreSpare(rows::highestStep),
        hasArchive ? CompletableFuture.allOf() : shareSoleCopies());
  }

  private CompletableFuture<Void> shareSoleCopies() {
    return operations
        .handOffBeforeClose(openers.get())
        .exceptionally(failure -> {
          log.warn(
              "rows not handed off, keep this node's disk job={} reason={}",
              job.name,
              FailureInspector.reason(failure));
          return null;
        });
  }

  private void standBy(ClusterNode cluster, AgreedTableLeader leader) {
    TableLeaderStandby.Tables tables =
        new TableLeaderStandby.Tables(
            job.name,
            plans,
            leader,
            leadership,
            term -> newLeader(term, false, 1),
            this::archivedRows);
    TableLeaderStandby own = new TableLeaderStandby(cluster, loop, tables, options.silence());
    standby = Optional.of(own);
    operations.reportOutages(own::outage);
    registrations.add(JobTableRegistry.of(environment).addStandby(job.name, this::reloaded));
    loop.execute(own::begin);
  }

  private CompletableFuture<SnapshotId> reloaded(long step) {
    return loop.repeat(
        () -> plans.served(step),
        StepRetryRule.pausing(PLAN_NANOS, PLAN_NANOS).within(RELOAD_NANOS));
  }

  /** Ends the maintenance once an application leads the tables again, on any node. */
  private void closeWhenLed(ClusterNode cluster) {
    AgreedValue<byte[]> leader = cluster.agreed("tables-leader." + job.name);
    Supplier<CompletableFuture<Long>> version =
        () ->
            loop.repeat(leader::read, StepRetryRule.pausing(PLAN_NANOS, 50 * PLAN_NANOS))
                .thenApply(found -> found.map(AgreedValue.Version::version).orElse(0L));
    CompletableFuture<Long> first = version.get();
    registrations.add(
        leader.watch(unconfirmed ->
            BackgroundFailureLogger.watch(
                loop,
                "read the leader",
                first
                    .thenCombine(version.get(), (before, now) -> now > before)
                    .thenCompose(led ->
                        led && !namesReleased.get()
                            ? StoreClaims.of(environment)
                                .endMaintenance(new ComponentId("tables", job.name))
                            : CompletableFuture.allOf()))));
  }

  /** Hands the tables over to {@code cluster}, which closes them through {@code store}. */
  public void adopt(ClusterNode cluster, Lifecycle store) {
    Spec spec =
        Spec.of(Spec.Data.LOCAL)
            .withDirectories(RowServer.directoryOf(options.directory(), job))
            .withValues("tables-leader." + job.name, TableShape.valueName(job.name));
    registrations.add(
        cluster.adopt(
            "tables", job.name, operations.component(store, spec, "tables-nodes." + job.name)));
  }

  /** Opens this node's part; waits for the disk. */
  public static ParameterNode open(
      Environment environment,
      TrainingOptions training,
      ParameterOptions options,
      Supplier<Optional<NodeId>> leader) {
    StoreClaims.Claim claim =
        StoreClaims.of(environment).claim(new ComponentId("tables", training.job()));
    ParameterNode node =
        claim.during(() -> new ParameterNode(environment, training, options, leader, claim));
    node.loop.execute(() ->
        node.host
            .filter(any -> !claim.isForMaintenance())
            .ifPresent(driver -> {
              node.messenger.serve(driver);
              driver.begin();
            }));
    Registration ending = ClosingStage.COMPONENTS.add(environment, node::close);
    node.registrations.add(
        Admin.of(environment).register("tables", node.job.name, node.operations));
    SnapshotGatherer rows =
        new SnapshotGatherer(node.loop, node.operations.channel(), node.operations::holders);
    node.registrations.add(TableRowRegistry.of(environment).add(node.job.name, rows, node.uploads));
    node.ended.whenComplete((done, never) -> {
      ending.close();
      claim.end().close();
    });
    return node;
  }

  /** Leads the tables in {@code term}; returns checkpoints that name the corresponding rows. */
  public CheckpointStore lead(long term, CheckpointStore checkpoints) {
    return lead(term, checkpoints, true);
  }

  private CheckpointStore lead(long term, CheckpointStore checkpoints, boolean trains) {
    ArgumentBounds.requireRange("term", term, 0, MAX_TERM);
    plans.markUsed();
    // An archive carries the names of snapshots to other clusters, which may count the same terms.
    // The tokens of elections contain the time already, and are larger.
    long leastTerm = archivesOf(checkpoints).isEmpty() ? 0 : environment.clock().wallMillis();
    SlotLeaderDriver leader = newLeader(Math.max(term, leastTerm), trains, options.servers());
    Runnable takeOver = () -> leadership.takeOver(leader, term, trains);
    // In a cluster, the present leader keeps serving until the new master has claimed its job.
    if (agreed.isEmpty() || !trains) {
      loop.execute(takeOver);
    }
    return new JointCheckpointStore(
        checkpoints,
        leader,
        loop,
        job.name,
        new JointCheckpointStore.Start(
            takeOver,
            step -> trains ? importAll(leader, step) : CompletableFuture.completedFuture(null),
            newest -> archivedRows(checkpoints, newest)));
  }

  /** Prepares the restore of the rows of {@code checkpoint}; empty if the store has no archive. */
  private Optional<ArchivedRowRestore> archivedRows(
      CheckpointStore store, CheckpointInfo checkpoint) {
    ArchivedRowRestore.Tables tables =
        new ArchivedRowRestore.Tables(
            job, loop, operations.channel(), operations::holders, openers, options.servers());
    return Optional.of(archivesOf(store))
        .filter(archives -> !archives.isEmpty())
        .map(archives -> new ArchivedRowRestore(tables, store, checkpoint, archives));
  }

  /** The archive of {@code store}. An application's wrapper may hide any store of this node. */
  private List<TableRowRegistry.Archive> archivesOf(CheckpointStore store) {
    JobStoreRegistry stores = JobStoreRegistry.of(environment);
    return stores
        .entryOf(store)
        .map(entry -> entry.archive().stream().toList())
        .orElseGet(stores::archives);
  }

  private SlotLeaderDriver newLeader(long term, boolean trains, int servers) {
    SlotLeaderCore core =
        new SlotLeaderCore(
            term,
            // Leaves room for all tickets of a leader that was started a millisecond earlier.
            environment.clock().wallMillis() << 20,
            job,
            options.copies(),
            servers,
            CheckpointSchedule.steps(training),
            options.silence().toNanos());
    return new SlotLeaderDriver(
        environment,
        job,
        loop,
        messenger,
        core,
        trains,
        training.limits().stepTimeout(),
        this::announce);
  }

  /** Stores the source of a table's initial rows. */
  public void importRows(ParameterTable table, Callable<InputStream> source) {
    imports.put(job.indexOf(table), Objects.requireNonNull(source, "source"));
  }

  /** Imports one table after the other, except those that already have rows. */
  private CompletableFuture<Void> importAll(SlotLeaderDriver leader, long step) {
    CompletableFuture<Void> all = CompletableFuture.completedFuture(null);
    for (Map.Entry<Integer, Callable<InputStream>> next : imports.entrySet()) {
      int table = next.getKey();
      String name = job.table(table).table.name();
      if (!leader.hasStored(name)) {
        all =
            all.thenCompose(done ->
                new RowImport(job, table, step, next.getValue(), loop, messenger, plans, files())
                    .begin()
                    .thenAccept(rows ->
                        log.info("rows imported job={} table={} rows={}", job.name, name, rows)));
      }
    }
    return all;
  }

  /** The thread for users' streams. */
  private Executor files() {
    return environment.blockingExecutor("parameters-files-" + job.name);
  }

  /** Writes all rows of the newest version. */
  public CompletableFuture<Long> exportRows(ParameterTable table, OutputStream out) {
    int index = job.indexOf(table);
    Objects.requireNonNull(out, "out");
    return call(() -> {
      plans.markUsed();
      return standby.isEmpty() || (leadership.current().isPresent() && plans.routes().isOpen())
          ? exportAsLeader(index, out)
          : standby.get().job().thenCompose(state -> export(state, index, out));
    });
  }

  /** The version of an ended job needs no hold, so any node can export it. */
  private CompletableFuture<Long> export(Optional<JobState> state, int table, OutputStream out) {
    Optional<JobState> ended =
        state.filter(its -> its.phase() != Phase.ACTIVE && its.checkpoint().isPresent());
    if (ended.isEmpty()) {
      return exportAsLeader(table, out);
    }
    StepRetryRule waiting =
        StepRetryRule.pausing(PLAN_NANOS, PLAN_NANOS)
            .within(training.limits().stepTimeout().toNanos());
    return loop.repeat(() -> plans.served(ended.get().step()), waiting)
        .thenComposeAsync(
            snapshot ->
                new RowExport(job, table, snapshot, loop, messenger, plans, files(), out).begin(),
            loop::finish);
  }

  private CompletableFuture<Long> exportAsLeader(int table, OutputStream out) {
    Optional<SlotLeaderDriver> leader = leadership.current();
    if (leader.isEmpty()) {
      return CompletableFuture.failedFuture(
          new RefusedException(
              "only the leader of the tables can export rows: call lead or serve first"));
    }
    SnapshotId snapshot = leader.get().newest();
    if (snapshot.equals(SnapshotId.BEGIN)) {
      return CompletableFuture.failedFuture(new RefusedException("there is no checkpoint yet"));
    }
    leader.get().hold(snapshot);
    return new RowExport(job, table, snapshot, loop, messenger, plans, files(), out)
        .begin()
        .whenComplete((rows, failure) -> loop.execute(() -> leader.get().release(snapshot)));
  }

  /** Restores the rows of the newest checkpoint on the nodes. */
  public CompletableFuture<Optional<TrainingModel>> serve(long term, CheckpointStore checkpoints) {
    CheckpointStore joint = lead(term, checkpoints, false);
    return call(() -> {
      CompletableFuture<Optional<TrainingModel>> served = TrainingModel.newest(joint);
      standby.ifPresent(own -> own.protect(served));
      return served;
    });
  }

  private <T> CompletableFuture<T> call(Supplier<CompletableFuture<T>> work) {
    return ReplyFuture.of(environment, loop.call(work));
  }

  /** Publishes each new version to {@code bus} while this node leads. */
  public CompletableFuture<Void> announce(MessageBus bus) {
    TopicOptions options = TopicOptions.of(TopicKind.MEMORY).withPartitions(1).asCompacted();
    return bus.create(ParameterStore.topic(job.name), options)
        .thenRun(() -> announcements.add(bus));
  }

  private void announce(SnapshotId snapshot) {
    for (MessageBus bus : announcements) {
      bus.publish(
              ParameterStore.topic(job.name),
              Message.of(Long.toString(snapshot.step())).withKey("version"))
          .whenComplete((receipt, failure) -> {
            if (failure != null) {
              // Readers also poll from time to time.
              log.debug("version not announced job={} version={}", job.name, snapshot, failure);
            }
          });
    }
  }

  /** Creates a reader on this node. */
  public RowVersionReader reader(ReaderOptions readerOptions) {
    RowVersionReader reader =
        new RowVersionReader(environment, job, loop, client, plans, readerOptions);
    loop.execute(reader::poll);
    return reader;
  }

  /** The settings that all nodes of the job share. */
  public ParameterJobSettings job() {
    return job;
  }

  /** The client that fetches rows and submits gradients. */
  public RowClient client() {
    return client;
  }

  /** Looks up rows as of the newest checkpoint. Thread-safe. */
  public CompletableFuture<Lookup> lookup(ParameterTable table, long[] keys, Duration timeout) {
    int index = job.indexOf(table);
    plans.markUsed();
    long[] own = keys.clone();
    long deadlineNanos = environment.clock().monotonicNanos() + timeout.toNanos();
    return call(() -> {
      CompletableFuture<Lookup> result = new CompletableFuture<>();
      look(index, own, deadlineNanos, result);
      return result;
    });
  }

  private void look(int table, long[] keys, long deadlineNanos, CompletableFuture<Lookup> result) {
    SlotRoutingTable routes = plans.routes();
    SnapshotId snapshot = newest();
    boolean late = environment.clock().monotonicNanos() - deadlineNanos >= 0;
    if (late) {
      result.completeExceptionally(
          new RefusedException(plans.problem(snapshot.equals(SnapshotId.BEGIN))));
      return;
    }
    if (!routes.isOpen() || snapshot.equals(SnapshotId.BEGIN)) {
      plans.refresh().thenRun(() -> look(table, keys, deadlineNanos, result));
      return;
    }
    float[] values = new float[keys.length * job.table(table).width];
    client
        .look(
            table,
            keys,
            values,
            snapshot,
            // Another version may have replaced this one; then all rows are requested again.
            () ->
                !newest().equals(snapshot)
                    || environment.clock().monotonicNanos() - deadlineNanos >= 0)
        .whenComplete((done, failure) -> {
          if (failure == null) {
            result.complete(new Lookup(snapshot.step(), values));
          } else {
            look(table, keys, deadlineNanos, result);
          }
        });
  }

  /** The newest version; the leading node knows it first. */
  private SnapshotId newest() {
    return leadership
        .current()
        .map(SlotLeaderDriver::newest)
        .orElseGet(() -> plans.routes().plan.published());
  }

  /** The recent memory and disk usage of this node's rows. Also available as metrics. */
  public RowUsage usage() {
    return host.map(RowServerDriver::usage).orElse(RowServerDriver.NO_ROWS);
  }

  /** Moves this node's rows to others; completes when they have them. */
  public CompletableFuture<Void> leave() {
    return call(() ->
        host.map(RowServerDriver::leave).orElseGet(() -> CompletableFuture.completedFuture(null)));
  }

  /** Completes once all rows are placed. Thread-safe. */
  public CompletableFuture<Void> ready() {
    return call(() -> {
      if (placing.isDone()) {
        placing = new CompletableFuture<>();
        awaitPlan();
      }
      return placing;
    });
  }

  private void awaitPlan() {
    if (plans.refusal().isPresent()) {
      placing.completeExceptionally(new RefusedException(plans.refusal().get()));
    } else if (plans.routes().isOpen()) {
      placing.complete(null);
    } else {
      plans.refresh().thenRun(() -> loop.later(PLAN_NANOS, this::awaitPlan));
    }
  }

  /** Completes after {@link #close}. Thread-safe. */
  public CompletableFuture<Void> ended() {
    return ReplyFuture.ofEnd(environment, ended);
  }

  /**
   * Stops holding, fetching and leading; completes once the rows' threads are idle. Thread-safe.
   */
  public CompletableFuture<Void> close() {
    if (claim.isForMaintenance()) {
      // The application's instance opens the same services as soon as this method has returned.
      releaseNames();
    }
    loop.execute(() -> {
      if (loop.isClosed()) {
        return;
      }
      leadership.close();
      host.ifPresent(RowServerDriver::close);
      releaseNames();
      loop.close();
      host.ifPresentOrElse(
          rows -> rows.whenIdle(() -> ended.complete(null)), () -> ended.complete(null));
    });
    return ended;
  }

  private void releaseNames() {
    if (!namesReleased.getAndSet(true)) {
      messenger.close();
      operations.close();
      registrations.forEach(Registration::close);
    }
  }
}
