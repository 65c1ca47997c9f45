package io.quorate.replication.training.node;

import io.quorate.core.Environment;
import io.quorate.core.Lifecycle;
import io.quorate.core.NodeId;
import io.quorate.core.OperationException;
import io.quorate.core.RefusedException;
import io.quorate.core.Registration;
import io.quorate.core.admin.Report;
import io.quorate.core.catalog.Phase;
import io.quorate.core.catalog.Spec;
import io.quorate.core.cluster.ClusterNode;
import io.quorate.core.cluster.ListedNode;
import io.quorate.core.future.FailureInspector;
import io.quorate.core.future.FutureCombinators;
import io.quorate.core.lifecycle.ClosingStage;
import io.quorate.core.lifecycle.Scope;
import io.quorate.core.status.HealthFinding;
import io.quorate.replication.cluster.BackgroundFailureLogger;
import io.quorate.replication.cluster.JobStoreRegistry;
import io.quorate.replication.cluster.StoreNodeListCodec;
import io.quorate.replication.training.BatchSource;
import io.quorate.replication.training.BrokenReplicaException;
import io.quorate.replication.training.TrainingException;
import io.quorate.replication.training.TrainingMaster;
import io.quorate.replication.training.TrainingModel;
import io.quorate.replication.training.TrainingReport;
import io.quorate.replication.training.core.JobState;
import io.quorate.replication.training.core.RunInputs;
import java.util.ArrayList;
import java.util.List;
import java.util.Locale;
import java.util.Optional;
import java.util.concurrent.CompletableFuture;
import java.util.concurrent.CopyOnWriteArrayList;
import java.util.function.Supplier;
import org.slf4j.Logger;
import org.slf4j.LoggerFactory;

/**
 * One node's part in a job on a cluster. It joins the job's record, runs {@link JobRoleRunner}
 * while its attempt is active, and ends with the recorded outcome. Thread-safe; the state belongs
 * to the job's loop.
 *
 * <p>If the node still has a request when its attempt ends, a second driver upholds the request in
 * the background, and takes part in the attempt that grants it.
 */
public final class JobDriver implements Lifecycle {
  private static final Logger log = LoggerFactory.getLogger(JobDriver.class);

  private final ClusterNode cluster;
  private final NodeId self;
  private final String job;
  private final RunArguments arguments;
  private final JobFactory factory;
  private final Scope scope;
  private final JobLedger ledger;
  private final DataReader reader;
  private final RunArgumentReconciler reconciler;
  private final RunResultReader results;
  private final List<Registration> registrations = new CopyOnWriteArrayList<>();
  private final CompletableFuture<Void> ready = new CompletableFuture<>();

  /** The finished attempt; empty if this node was closed first. */
  private final CompletableFuture<Optional<JobState>> outcome = new CompletableFuture<>();

  /** Completes once {@link #inputs} is set. */
  private final CompletableFuture<Void> entered = new CompletableFuture<>();

  private Supplier<CompletableFuture<RunInputs>> inputs;

  /** The batches, pinned to the attempt that was compared last. */
  private RunData<?> data;

  private volatile Optional<JobRoleRunner> roles = Optional.empty();

  /** The attempt for which roles run or are about to; 0 for none. */
  private long rolesAttempt;

  private CompletableFuture<Void> rolesStopped = CompletableFuture.completedFuture(null);
  private boolean isOpen;
  private boolean isJoining;

  /** The plan and the data with which this node has joined. */
  private List<Object> joined = List.of();

  /** The attempt whose outcome this node awaits; 0 until it has joined. */
  private long attempt;

  private List<NodeId> listed = List.of();
  private volatile boolean ending;
  private boolean isClosed;
  private boolean isBackground;
  private Optional<JobDriver> successor = Optional.empty();

  private JobDriver(ClusterNode cluster, JobLedger ledger, JobFactory factory) {
    Environment environment = cluster.environment();
    this.cluster = cluster;
    this.self = environment.self();
    this.job = ledger.job();
    this.arguments = factory.arguments();
    this.data = factory.data();
    this.factory = factory;
    this.scope = new Scope(environment.eventLoop(JobLedger.LOOP), environment.clock(), "the job");
    this.ledger = ledger;
    this.reader =
        new DataReader(
            scope,
            environment.blockingExecutor("training-run-" + job),
            arguments.options().limits().maxFailures());
    this.reconciler = new RunArgumentReconciler(cluster, reader, ledger, factory, new Entering());
    this.results = new RunResultReader(environment, reader, ledger, factory);
  }

  /** Joins {@code job}. Returns at once. */
  public static JobDriver start(ClusterNode cluster, String job, JobFactory factory) {
    JobDriver driver = new JobDriver(cluster, new JobLedger(cluster, job), factory);
    Part part = driver.new Part();
    driver.registrations.add(cluster.adopt(JobLedger.KIND, job, part));
    driver.rolesStopped = driver.ledger.follow(part);
    driver.watch(part);
    JobTableRegistry.of(cluster.environment()).addJob(job);
    return driver;
  }

  private void watch(Part part) {
    registrations.add(ClosingStage.JOBS.add(cluster.environment(), part::shutdown));
    registrations.add(cluster.watchNodes(nodes -> scope.execute(() -> follow(nodes))));
  }

  /** The cluster does not adopt the successor, so the application can open the job again. */
  private void startSuccessor() {
    JobDriver next = new JobDriver(cluster, ledger, factory);
    Part part = next.new Part();
    next.isBackground = true;
    next.reconciler.succeed(reconciler);
    successor = Optional.of(next);
    ledger.attach(part);
    next.watch(part);
  }

  private void follow(List<ListedNode> nodes) {
    boolean wasListed = listed.contains(self);
    listed = nodes.stream().map(ListedNode::id).toList();
    ledger.listed(listed);
    if (ending) {
      return;
    }
    roles.ifPresent(JobRoleRunner::adjustOwnWorker);
    if (wasListed && !listed.contains(self)) {
      // A master saves its checkpoints on its own node, so the node must not lead while it leaves.
      close();
    } else if (listed.contains(self)) {
      CompletableFuture<JobState> pruned =
          ledger.update(same -> same).thenCompose(this::removeUnlisted);
      if (wasListed) {
        BackgroundFailureLogger.watch(scope, "update the nodes of job " + job, pruned);
      } else {
        scope.then(pruned.thenCompose(done -> reconciler.open()), this::opened);
      }
    }
  }

  /**
   * Reads the list after the record, so that a node that was just added is not taken for removed.
   */
  private CompletableFuture<JobState> removeUnlisted(JobState known) {
    List<NodeId> gone = new ArrayList<>(known.nodes().participants());
    gone.addAll(ledger.run().nodes());
    if (listed.containsAll(gone)) {
      return CompletableFuture.completedFuture(known);
    }
    return cluster
        .listedNodes()
        .thenCompose(nodes -> {
          gone.removeAll(StoreNodeListCodec.idsOf(nodes));
          return ledger
              .decide((run, state) -> run.remove(gone))
              .thenCompose(pruned -> ledger.update(state -> state.remove(gone)));
        });
  }

  private void opened(Object done, Throwable failure) {
    if (failure == null) {
      isOpen = true;
      observe(ledger.state());
    } else {
      end(Optional.empty(), failure);
    }
  }

  private void observe(JobState state) {
    if (!isOpen || ending || isJoining) {
      return;
    }
    Optional<JobState> found =
        state.find(its -> its.attempt() == attempt && arguments.accepts(its) && isAsJoined(its));
    if (found.isPresent()) {
      follow(found.get());
    } else if (state.plan().run() > arguments.lastRun()) {
      state
          .find(its -> attempt == 0 && arguments.accepts(its))
          .ifPresentOrElse(
              this::follow, () -> overtaken("superseded by run " + state.plan().run()));
    } else if (attempt > 0 && !arguments.accepts(state)) {
      overtaken("dropped");
    } else {
      // Other nodes have changed the run, or this node has not entered it yet.
      if (attempt > 0) {
        reconciler.reset();
      }
      attempt = 0;
      if (state.attempt() != rolesAttempt || state.phase() != Phase.ACTIVE) {
        stopRoles(false);
      }
      reconciler.compare(state);
    }
  }

  /** Other nodes may have begun the awaited attempt with other arguments than this node's. */
  private boolean isAsJoined(JobState state) {
    return state.phase() != Phase.ACTIVE
        || rolesAttempt == attempt
        || joined.equals(List.of(state.plan(), dataOf(state)));
  }

  private void overtaken(String fate) {
    end(
        Optional.empty(),
        new TrainingException("run " + arguments.plan().run() + " of job " + job + " was " + fate));
  }

  /** Acts on the state of this node's own attempt. */
  private void follow(JobState own) {
    reconciler.reached(own);
    String settings = arguments.plan().settings();
    if (own.phase() == Phase.ACTIVE) {
      takePart(own, true);
    } else if (own.phase() == Phase.FAILED) {
      end(Optional.of(own), ledger.failureOf(own));
    } else if (own.plan().settings().equals(settings)) {
      Optional<RunInputs> recorded = ledger.run().inputsOf(own);
      inputs =
          () ->
              recorded
                  .map(CompletableFuture::completedFuture)
                  .orElseGet(() -> results.inputs(own, data));
      entered.complete(null);
      end(Optional.of(own), null);
    } else {
      end(
          Optional.of(own),
          new TrainingException(
              String.format(
                  Locale.ROOT,
                  "job %s has finished with %s, but was opened with %s: begin a new run with"
                      + " MasterBuilder.run",
                  job,
                  own.plan().settings(),
                  settings)));
    }
  }

  private void join(JobState compared) {
    JobState.Plan plan = arguments.with(compared.plan().run(), compared.plan().steps());
    Optional<String> comparedData = dataOf(compared);
    isJoining = true;
    scope.then(
        ledger.update(now ->
            ending || now.attempt() == 0 || !now.plan().equals(compared.plan())
                ? now
                : joined(now, plan)),
        (state, failure) -> {
          isJoining = false;
          if (failure != null) {
            end(Optional.empty(), failure);
            return;
          }
          if (state.plan().equals(compared.plan())) {
            attempt = state.attempt();
            joined = List.of(compared.plan(), comparedData);
          } else {
            reconciler.reset();
          }
          observe(ledger.state());
        });
  }

  /**
   * Adds this node to the job. Tables can do without a master only if they are on the cluster and
   * their checkpoint store is open here. Some applications open it only in the master's callback.
   */
  private JobState joined(JobState state, JobState.Plan plan) {
    boolean hasStandby =
        JobTableRegistry.of(cluster.environment()).hasStandby(job)
            && JobStoreRegistry.of(cluster.environment()).named(state.master().store()).isPresent();
    JobState next = state.join(self, plan);
    return hasStandby ? next : next.leadTables(self, plan);
  }

  private Optional<String> dataOf(JobState state) {
    return ledger.run().inputsOf(state).map(RunInputs::data);
  }

  private void takePart(JobState state, boolean mayLead) {
    if (rolesAttempt == state.attempt()) {
      return;
    }
    stopRoles(false);
    rolesAttempt = state.attempt();
    RunData<?> pinned = data;
    CompletableFuture<RunData<?>> prepared = CompletableFuture.completedFuture(pinned);
    Supplier<CompletableFuture<RunInputs>> found = () -> results.inputs(state, pinned);
    if (pinned.isPreprocessed()) {
      CompletableFuture<RunInputs> fitted = found.get();
      found = () -> fitted;
      prepared = fitted.thenCompose(all -> reader.read(() -> pinned.pinnedTo(all)));
    }
    if (mayLead) {
      inputs = found;
      entered.complete(null);
    }
    scope.then(
        prepared.thenCombine(rolesStopped, (batches, stopped) -> batches),
        (batches, failure) -> {
          if (ending || rolesAttempt != state.attempt()) {
            return;
          }
          if (failure == null) {
            start(new JobRoleRunner.Attempt(job, state.attempt(), state.plan(), batches), mayLead);
          } else {
            broken(
                new TrainingException(
                    "the preprocessing has failed: " + FailureInspector.text(failure), failure),
                mayLead);
          }
        });
  }

  private void start(JobRoleRunner.Attempt own, boolean mayLead) {
    JobRoleRunner started;
    try {
      started = new JobRoleRunner(cluster, ledger, factory, own, mayLead);
    } catch (IllegalStateException | OperationException e) {
      broken(e, mayLead);
      return;
    }
    roles = Optional.of(started);
    FutureCombinators.pipe(started.started(), ready);
    scope.then(
        started.broken(),
        (error, never) -> {
          if (rolesAttempt == own.number()) {
            broken(error, mayLead);
          }
        });
  }

  private void broken(Throwable error, boolean isOwnRun) {
    if (error instanceof BrokenReplicaException replica) {
      log.error("replica is broken, the node leaves the job job={}", job, replica);
      ledger.reportBroken(replica);
    }
    if (isOwnRun) {
      leave(attempt, error);
    } else {
      log.info("node does not assist the earlier run reason={}", FailureInspector.reason(error));
      stopRoles(false);
    }
  }

  private void stopRoles(boolean saving) {
    if (rolesAttempt > 0) {
      rolesAttempt = 0;
      CompletableFuture<Void> earlier = rolesStopped;
      rolesStopped =
          roles.map(own -> CompletableFuture.allOf(earlier, own.stop(saving))).orElse(earlier);
      // The last roles may hold the only copy of an unsaved model.
      roles = roles.filter(any -> ending);
    }
  }

  /**
   * A rejected worker will not come back, whereas a node with a broken disk is repaired or
   * replaced.
   */
  private void leave(long left, Throwable error) {
    if (!ending) {
      int needed =
          error instanceof TrainingException || error instanceof IllegalArgumentException ? 2 : 1;
      // The class marks a message that may come from the application, which reports then omit.
      String reason =
          error instanceof TrainingException
              ? FailureInspector.reason(error)
              : FailureInspector.text(error);
      end(Optional.empty(), error, ledger.update(left, state -> state.lose(self, reason, needed)));
    }
  }

  /** Ends this node's part. */
  @Override
  public void close() {
    scope.finish(() -> {
      isClosed = true;
      successor.ifPresent(JobDriver::close);
      end(Optional.empty(), null);
    });
  }

  private void end(Optional<JobState> state, Throwable failure) {
    end(state, failure, CompletableFuture.allOf());
  }

  private void end(Optional<JobState> state, Throwable failure, CompletableFuture<?> lastWrite) {
    if (ending) {
      return;
    }
    ending = true;
    boolean keepsRequest = reconciler.outlastsAttempt();
    stopRoles(state.isEmpty() && failure == null);
    CompletableFuture<?> writes = CompletableFuture.allOf(lastWrite, reconciler.close());
    scope.then(
        rolesStopped.thenCompose(
            done -> JobRoleRunner.within(scope, JobRoleRunner.RECORD_NANOS, writes)),
        (done, never) -> settle(state, failure, keepsRequest));
  }

  private void settle(Optional<JobState> state, Throwable failure, boolean keepsRequest) {
    if (keepsRequest && !isClosed) {
      startSuccessor();
    } else {
      ledger.detach(
          !isBackground && state.isEmpty() && (isClosed || ledger.state().phase() == Phase.ACTIVE));
    }
    registrations.forEach(Registration::close);
    FutureCombinators.settle(
        ready,
        null,
        failure == null && state.isEmpty() ? new RefusedException("the job is closed") : failure);
    entered.completeExceptionally(failure == null ? closedEarly() : failure);
    FutureCombinators.settle(outcome, state, failure);
  }

  public Optional<TrainingMaster> master() {
    return roles.flatMap(JobRoleRunner::master).map(MasterDriver::view);
  }

  @Override
  public CompletableFuture<Void> ready() {
    return ready.copy();
  }

  @Override
  public CompletableFuture<Void> ended() {
    return outcome.thenRun(() -> {});
  }

  /** The report on the node of the last master. After a restart, it is read from the checkpoint. */
  public CompletableFuture<Optional<TrainingReport>> report() {
    return outcome
        .thenCompose(finished ->
            finished
                .filter(state -> state.master().node().equals(Optional.of(self)))
                .map(state -> reportOf(state).thenApply(Optional::of))
                .orElse(CompletableFuture.completedFuture(Optional.empty())))
        .exceptionallyCompose(failure -> {
          // An unsaved model exists only in this report.
          Optional<TrainingReport> unsaved =
              roles.flatMap(JobRoleRunner::report).filter(own -> own.saveFailure().isPresent());
          return unsaved.isPresent()
              ? CompletableFuture.completedFuture(unsaved)
              : CompletableFuture.failedFuture(failure);
        });
  }

  private CompletableFuture<TrainingReport> reportOf(JobState state) {
    return roles
        .flatMap(JobRoleRunner::report)
        .map(CompletableFuture::completedFuture)
        .orElseGet(() ->
            model()
                .thenApply(model ->
                    new TrainingReport(
                        model.step(), model.parameters(), state.note(), Optional.empty())));
  }

  /** Reads the last checkpoint of the finished job. */
  public CompletableFuture<TrainingModel> model() {
    return outcome.thenCompose(finished -> modelOf(finished.orElseThrow(this::closedEarly)));
  }

  /** After a restart, the application looks up rows as soon as it has the model. */
  private CompletableFuture<TrainingModel> modelOf(JobState finished) {
    if (roles.isPresent() || !finished.master().tables() || finished.checkpoint().isEmpty()) {
      return results.model(finished);
    }
    return JobTableRegistry.of(cluster.environment())
        .awaitRows(job, finished.step())
        .thenCompose(waited -> results.model(finished));
  }

  private RefusedException closedEarly() {
    return new RefusedException("job " + job + " was closed on this node before it finished");
  }

  /** Opens {@code own} with the inputs of this node's run. */
  public <B> CompletableFuture<BatchSource<B>> batches(BatchSource<B> own) {
    return entered
        .thenCompose(first -> scope.call(() -> inputs.get()))
        .thenCompose(found -> results.batches(own, found));
  }

  /** Carries out the results of comparing this node's arguments with the record. */
  private final class Entering implements RunArgumentReconciler.Outcomes {
    @Override
    public void enter(JobState state, RunData<?> pinned) {
      data = pinned;
      join(state);
    }

    @Override
    public void assist(JobState state, RunData<?> pinned) {
      data = pinned;
      takePart(state, false);
    }

    @Override
    public void waiting() {
      ready.complete(null);
    }

    @Override
    public void superseded(long run) {
      overtaken("superseded by run " + run);
    }

    @Override
    public void satisfied() {
      end(Optional.empty(), null);
    }

    @Override
    public void refuse(JobState state, Throwable error) {
      leave(state.attempt(), error);
    }
  }

  /**
   * The job as its cluster and its ledger see it. Its failure affects neither readiness nor the
   * node.
   */
  private final class Part implements ClusterNode.Component, JobLedger.Observer {
    @Override
    public Spec spec() {
      return Spec.of(Spec.Data.NONE);
    }

    @Override
    public CompletableFuture<?> use(List<ListedNode> nodes) {
      return CompletableFuture.completedFuture(null);
    }

    @Override
    public CompletableFuture<Void> ready() {
      return CompletableFuture.completedFuture(null);
    }

    @Override
    public CompletableFuture<Void> ended() {
      return outcome.handle((done, failure) -> null);
    }

    @Override
    public void close() {
      JobDriver.this.close();
    }

    @Override
    public void observe(JobState state) {
      JobDriver.this.observe(state);
    }

    @Override
    public Report report() {
      return roles
          .map(JobRoleRunner::describe)
          .orElseGet(JobLedger.Observer.NONE::report)
          .with(reconciler.report());
    }

    @Override
    public Optional<HealthFinding> finding() {
      return reconciler.finding();
    }

    @Override
    public CompletableFuture<Void> giveWay() {
      return shutdown();
    }
  }
}
