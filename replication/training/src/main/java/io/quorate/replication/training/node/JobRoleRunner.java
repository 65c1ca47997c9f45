package io.quorate.replication.training.node;

import io.quorate.core.Environment;
import io.quorate.core.Lifecycle;
import io.quorate.core.NodeId;
import io.quorate.core.OperationException;
import io.quorate.core.Registration;
import io.quorate.core.admin.Report;
import io.quorate.core.catalog.Phase;
import io.quorate.core.cluster.ClusterNode;
import io.quorate.core.future.FailureInspector;
import io.quorate.core.future.FutureCombinators;
import io.quorate.core.lifecycle.Scope;
import io.quorate.core.lifecycle.StepRetryRule;
import io.quorate.replication.checkpoint.CheckpointStore;
import io.quorate.replication.cluster.BackgroundFailureLogger;
import io.quorate.replication.training.TrainingException;
import io.quorate.replication.training.TrainingReport;
import io.quorate.replication.training.core.JobState;
import java.util.Objects;
import java.util.Optional;
import java.util.OptionalLong;
import java.util.concurrent.CompletableFuture;
import java.util.function.Supplier;
import org.slf4j.Logger;
import org.slf4j.LoggerFactory;

/**
 * Runs this node's worker of one attempt, and the master if the job's election says so. Records the
 * master's outcome. The state belongs to the job's loop.
 *
 * <p>The master's own worker runs only beside another node's, except in a cluster of one member. So
 * one node alone trains no run that the others contradict, or whose checkpoints would get no copy.
 *
 * <p>Each step of a job of replicas needs the replica of the master's node. So a node resigns if
 * its replica is busy when the node is elected, or lags later.
 */
final class JobRoleRunner {
  private static final Logger log = LoggerFactory.getLogger(JobRoleRunner.class);

  /** The pause before a master that could not begin resigns, or a dismissed worker starts again. */
  private static final long PAUSE_NANOS = 1_000_000_000L;

  /** The longest wait for a last checkpoint. A closing cluster gives its jobs 30 s in all. */
  private static final long SUSPEND_NANOS = 20_000_000_000L;

  /** The longest wait of a closing node for a write to the record. */
  static final long RECORD_NANOS = 2_000_000_000L;

  private static final long WARNING_NANOS = 60_000_000_000L;

  /** The attempt in which this node takes part. */
  record Attempt(String job, long number, JobState.Plan plan, RunData<?> data) {}

  /** A running master; {@code recorded} completes once its end has been handled. */
  private record Leading(
      MasterDriver driver, FencedJournal journal, CompletableFuture<JobState> recorded) {}

  private final Environment environment;
  private final Scope scope;
  private final JobLedger ledger;
  private final JobFactory factory;
  private final Attempt attempt;

  /** Present in a job of replicas. The replica keeps its state when the node changes its role. */
  private final Optional<ReplicaSession> session;

  /** Empty on a node that only assists as a worker. */
  private final Optional<ClusterNode.Election> election;

  private final Registration listening;
  private final CompletableFuture<Void> started = new CompletableFuture<>();
  private final CompletableFuture<Throwable> broken = new CompletableFuture<>();

  private volatile Optional<Leading> leading = Optional.empty();

  private Optional<Lifecycle> worker = Optional.empty();

  /** True once this node has been the only member. Its run goes on when the cluster grows. */
  private boolean mayWorkAlone;

  private Optional<TrainingReport> report = Optional.empty();

  /** The token of the newest election result; empty if this node does not lead. */
  private OptionalLong token = OptionalLong.empty();

  /** The time of the last warning about a handover. */
  private OptionalLong warnedNanos = OptionalLong.empty();

  /** The end of the last change of the role. */
  private CompletableFuture<?> changed = CompletableFuture.completedFuture(null);

  JobRoleRunner(
      ClusterNode cluster, JobLedger ledger, JobFactory factory, Attempt attempt, boolean mayLead) {
    this.environment = cluster.environment();
    this.scope = new Scope(environment.eventLoop(JobLedger.LOOP), environment.clock(), "the job");
    this.ledger = ledger;
    this.factory = factory;
    this.attempt = attempt;
    this.session = factory.session(attempt.number);
    session.ifPresent(own -> FutureCombinators.pipe(own.broken(), broken));
    this.election =
        mayLead
            ? Optional.of(factory.election(cluster, JobTableRegistry.electionOf(attempt.job)))
            : Optional.empty();
    this.listening =
        election.map(own -> own.listen(next -> scope.execute(() -> become(next)))).orElse(() -> {});
    if (!mayLead) {
      scope.execute(() -> become(OptionalLong.empty()));
    }
  }

  /** Thread-safe. */
  private Optional<NodeId> leader() {
    return election.isPresent() ? election.get().leader() : ledger.state().master().node();
  }

  /** Completes once the first role runs. */
  CompletableFuture<Void> started() {
    return started;
  }

  /** Completes with an error that affects only this node. */
  CompletableFuture<Throwable> broken() {
    return broken;
  }

  /** Thread-safe. */
  Optional<MasterDriver> master() {
    return leading.map(Leading::driver);
  }

  /** The report of the last master on this node that has taken all steps. */
  Optional<TrainingReport> report() {
    return report;
  }

  /** Thread-safe. */
  Report describe() {
    return Report.of("role", leading.isPresent() ? "master" : "worker")
        .with("leader", leader())
        .with("step", master().map(MasterDriver::stepsDone).filter(steps -> steps > 0));
  }

  private void become(OptionalLong next) {
    if (scope.isClosed()) {
      return;
    }
    token = next;
    inTurn(() -> stopRole().thenCompose(stopped -> start(next)));
  }

  private void inTurn(Supplier<CompletableFuture<Void>> change) {
    changed =
        changed
            .thenCompose(earlier -> change.get())
            .handle((done, failure) ->
                failure != null && broken.complete(FailureInspector.cause(failure)));
  }

  /** The master goes first, so that it reports no loss of its own worker. */
  private CompletableFuture<Void> stopRole() {
    Optional<Lifecycle> last = master().map(MasterDriver::view);
    leading = Optional.empty();
    return CompletableFuture.allOf(shutDown(last), stopWorker());
  }

  private CompletableFuture<Void> stopWorker() {
    Optional<Lifecycle> last = worker;
    worker = Optional.empty();
    return shutDown(last);
  }

  /** The outcome of a role that this node ends by itself does not matter. */
  private CompletableFuture<Void> shutDown(Optional<Lifecycle> role) {
    return role.map(Lifecycle::shutdown)
        .orElseGet(CompletableFuture::allOf)
        .handleAsync((done, failure) -> null, scope::finish);
  }

  /** Starts or stops the master's own worker, after a change of the other workers or members. */
  void adjustOwnWorker() {
    inTurn(() -> {
      Optional<WorkerHost> host =
          master().map(MasterDriver::host).filter(its -> its.isOpen() && !scope.isClosed());
      mayWorkAlone |= ledger.isOnlyMember();
      boolean works = host.isPresent() && (mayWorkAlone || host.get().hasOthers());
      if (host.isEmpty() || works == worker.isPresent()) {
        return CompletableFuture.allOf();
      }
      return works ? startWorker(() -> Optional.of(environment.self()), host) : stopWorker();
    });
  }

  private CompletableFuture<Void> startWorker(
      Supplier<Optional<NodeId>> lookup, Optional<WorkerHost> host) {
    WorkerDriver.Leader leader = new WorkerDriver.Leader(lookup, host, session);
    return scope
        .blocking(
            environment.callbackExecutor(), () -> attempt.data.worker(attempt.plan.run(), leader))
        .thenAccept(this::work);
  }

  private CompletableFuture<Void> start(OptionalLong term) {
    if (scope.isClosed()) {
      return CompletableFuture.completedFuture(null);
    }
    CompletableFuture<Void> running =
        term.isPresent()
            ? startMasterIfFree(term.getAsLong())
            : startWorker(this::leader, Optional.empty());
    return running.thenRun(() -> started.complete(null));
  }

  private CompletableFuture<Void> startMasterIfFree(long term) {
    if (session.isEmpty() || ledger.isOnlyMember()) {
      return startMaster(term);
    }
    CompletableFuture<Void> free = session.get().free();
    return within(scope, session.get().patienceNanos(), free)
        .thenCompose(waited -> {
          if (free.isDone() && !scope.isClosed()) {
            return startMaster(term);
          }
          handOver(term, "its replica is still within an earlier call");
          return CompletableFuture.allOf();
        });
  }

  private CompletableFuture<Void> startMaster(long term) {
    return scope
        .blocking(environment.callbackExecutor(), () -> openMaster(term))
        .thenAccept(master -> lead(term, master));
  }

  private void handOver(long term, String reason) {
    if (!scope.isClosed() && token.equals(OptionalLong.of(term))) {
      // While all replicas are busy, the nodes are elected in turn.
      long nowNanos = scope.nowNanos();
      if (warnedNanos.isEmpty() || nowNanos - warnedNanos.getAsLong() > WARNING_NANOS) {
        warnedNanos = OptionalLong.of(nowNanos);
        log.warn("node lets another one lead job={} reason={}", attempt.job, reason);
      }
      BackgroundFailureLogger.watch(scope, "resign", election.orElseThrow().resign());
    }
  }

  private Leading openMaster(long term) {
    CheckpointStore store =
        Objects.requireNonNull(factory.checkpoints(term), "checkpoints returned null");
    FencedJournal journal =
        new FencedJournal(
            environment,
            ledger,
            new FencedJournal.Tenure(attempt.job, attempt.number, term, attempt.plan),
            store);
    return new Leading(
        factory.master(term, attempt.plan, store, journal, session),
        journal,
        new CompletableFuture<>());
  }

  private void lead(long term, Leading master) {
    leading = Optional.of(master);
    scope.then(
        master.driver.lagging(),
        (done, never) -> handOver(term, "the steps wait for its replica; check its device"));
    master.driver.host().listen(() -> scope.execute(this::adjustOwnWorker));
    scope.execute(this::adjustOwnWorker);
    scope.then(
        master.driver.report(),
        (result, failure) -> {
          // With a broken replica, only this node has failed, and another master continues.
          boolean isBroken = session.filter(own -> own.broken().isDone()).isPresent();
          if (leading.equals(Optional.of(master)) && !isBroken) {
            FutureCombinators.pipe(record(master.journal, result, failure), master.recorded);
          }
        });
    scope.then(
        master.recorded,
        (state, failure) -> {
          if (failure != null) {
            broken.complete(failure);
          } else if (state.phase() == Phase.ACTIVE) {
            scope.later(PAUSE_NANOS, this::resign);
          }
        });
  }

  private CompletableFuture<JobState> record(
      FencedJournal journal, TrainingReport result, Throwable failure) {
    if (failure == null) {
      report = Optional.of(result);
      return result
          .saveFailure()
          .map(reason ->
              journal.report(Phase.FAILED, "its last checkpoint was not saved: " + reason))
          .orElseGet(() -> journal.report(Phase.SUCCEEDED, result.digest()));
    } else if (failure instanceof TrainingException) {
      return journal.report(Phase.FAILED, FailureInspector.reason(failure));
    } else if (failure instanceof OperationException) {
      log.warn("master not started, another node will try reason={}", failure.getMessage());
      return journal.report(
          Phase.ACTIVE, "its master cannot start: " + FailureInspector.reason(failure));
    }
    return CompletableFuture.failedFuture(failure);
  }

  private void resign() {
    BackgroundFailureLogger.watch(
        scope,
        "resign",
        scope.repeat(
            election.orElseThrow()::resign, StepRetryRule.pausing(PAUSE_NANOS, PAUSE_NANOS)));
  }

  private void work(Lifecycle own) {
    worker = Optional.of(own);
    scope.then(
        own.ended(),
        (done, failure) -> {
          if (failure == null) {
            // Only the record ends the job: the master may die before it has written the outcome.
            scope.later(PAUSE_NANOS, () -> restart(own));
          } else if (worker.equals(Optional.of(own))) {
            broken.complete(failure);
          }
        });
  }

  private void restart(Lifecycle dismissed) {
    if (worker.equals(Optional.of(dismissed)) && token.isEmpty()) {
      become(token);
    }
  }

  /** Ends the role and leaves the election. With {@code saving}, a master first saves its state. */
  CompletableFuture<Void> stop(boolean saving) {
    scope.close();
    listening.close();
    return changed
        .thenCompose(earlier ->
            leading.filter(any -> saving).map(this::suspend).orElseGet(CompletableFuture::allOf))
        .thenCompose(saved -> stopRole())
        .thenCompose(stopped ->
            within(
                scope,
                RECORD_NANOS,
                election.map(Lifecycle::shutdown).orElseGet(CompletableFuture::allOf)))
        .thenCompose(left ->
            session
                .map(own -> within(scope, SUSPEND_NANOS, own.close()))
                .orElseGet(CompletableFuture::allOf));
  }

  private CompletableFuture<Void> suspend(Leading master) {
    scope.finishAfter(RECORD_NANOS, master.journal::hurry);
    return within(
        scope,
        SUSPEND_NANOS,
        master
            .driver
            .suspend()
            .thenCompose(hadEnded ->
                hadEnded
                    ? within(scope, RECORD_NANOS, master.recorded)
                    : CompletableFuture.allOf()));
  }

  /** Completes on the loop when {@code work} has ended in any way, or after {@code nanos}. */
  static CompletableFuture<Void> within(Scope scope, long nanos, CompletableFuture<?> work) {
    CompletableFuture<Void> over = new CompletableFuture<>();
    scope.finishAfter(nanos, () -> over.complete(null));
    scope.then(work, (done, failure) -> over.complete(null));
    return over;
  }
}
