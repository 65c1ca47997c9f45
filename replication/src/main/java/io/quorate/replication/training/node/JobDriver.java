package io.quorate.replication.training.node;

import io.quorate.core.Environment;
import io.quorate.core.Lifecycle;
import io.quorate.core.NodeId;
import io.quorate.core.OperationException;
import io.quorate.core.RefusedException;
import io.quorate.core.Registration;
import io.quorate.core.admin.Report;
import io.quorate.core.callback.ClosingStage;
import io.quorate.core.callback.Failures;
import io.quorate.core.callback.Futures;
import io.quorate.core.callback.Repetition;
import io.quorate.core.callback.Scope;
import io.quorate.core.catalog.Phase;
import io.quorate.core.catalog.Spec;
import io.quorate.core.cluster.ClusterNode;
import io.quorate.core.cluster.ListedNode;
import io.quorate.replication.checkpoint.CheckpointStore;
import io.quorate.replication.cluster.Background;
import io.quorate.replication.cluster.JobStores;
import io.quorate.replication.training.TrainingException;
import io.quorate.replication.training.TrainingMaster;
import io.quorate.replication.training.TrainingModel;
import io.quorate.replication.training.TrainingReport;
import io.quorate.replication.training.core.JobState;
import java.util.ArrayList;
import java.util.List;
import java.util.Locale;
import java.util.Optional;
import java.util.concurrent.CompletableFuture;
import java.util.concurrent.CopyOnWriteArrayList;

/**
 * One node's part in a job on a cluster. It joins the job's record, runs {@link JobRoles} while its
 * attempt is active, and ends with the recorded outcome. Thread-safe; the state belongs to the
 * job's loop.
 */
public final class JobDriver implements Lifecycle {
  /** The time for which a node that opens a failed job waits for the others to open it too. */
  private static final long RETRY_NANOS = 30_000_000_000L;

  private static final Repetition FETCHING =
      Repetition.pausing(200_000_000L, 5_000_000_000L).within(600_000_000_000L);

  private final ClusterNode cluster;
  private final NodeId self;
  private final String job;
  private final JobState.Plan plan;
  private final JobFactory factory;
  private final Scope scope;
  private final JobLedger ledger;
  private final List<Registration> registrations = new CopyOnWriteArrayList<>();
  private final CompletableFuture<Void> ready = new CompletableFuture<>();

  /** The finished attempt; empty if this node was closed first. */
  private final CompletableFuture<Optional<JobState>> outcome = new CompletableFuture<>();

  private volatile Optional<JobRoles> roles = Optional.empty();

  /** The attempt whose outcome this node awaits; 0 until it has joined. */
  private long attempt;

  /** True while {@link #attempt} is a retry that has not begun. */
  private boolean awaitsRetry;

  private List<NodeId> listed = List.of();
  private volatile boolean ending;

  private JobDriver(ClusterNode cluster, String job, JobState.Plan plan, JobFactory factory) {
    Environment environment = cluster.environment();
    this.cluster = cluster;
    this.self = environment.self();
    this.job = job;
    this.plan = plan;
    this.factory = factory;
    this.scope = new Scope(environment.eventLoop(JobLedger.LOOP), environment.clock(), "the job");
    this.ledger = new JobLedger(cluster, job);
  }

  /** Joins {@code job}. Returns at once. */
  public static JobDriver start(
      ClusterNode cluster, String job, JobState.Plan plan, JobFactory factory) {
    JobDriver driver = new JobDriver(cluster, job, plan, factory);
    Part part = driver.new Part();
    driver.registrations.add(cluster.adopt(JobLedger.KIND, job, part));
    driver.ledger.follow(part);
    driver.registrations.add(ClosingStage.JOBS.add(cluster.environment(), part::shutdown));
    driver.registrations.add(
        cluster.watchNodes(nodes -> driver.scope.execute(() -> driver.follow(nodes))));
    return driver;
  }

  private void follow(List<ListedNode> nodes) {
    boolean wasListed = listed.contains(self);
    listed = nodes.stream().map(ListedNode::id).toList();
    if (ending) {
      return;
    }
    if (wasListed && !listed.contains(self)) {
      // A master saves its checkpoints on its own node, so the node must not lead while it leaves.
      close();
    } else if (listed.contains(self)) {
      CompletableFuture<JobState> pruned =
          ledger.update(same -> same).thenCompose(this::removeUnlisted);
      if (wasListed) {
        Background.watch(scope, "update the nodes of job " + job, pruned);
      } else {
        scope.then(
            pruned.thenCompose(
                done -> ledger.update(state -> ending ? state : state.join(self, plan))),
            this::joined);
      }
    }
  }

  /**
   * Reads the list after the record, so that a node that was just added is not taken for removed.
   */
  private CompletableFuture<JobState> removeUnlisted(JobState known) {
    List<NodeId> gone = new ArrayList<>(known.nodes().participants());
    gone.addAll(known.nodes().retrying());
    if (listed.containsAll(gone)) {
      return CompletableFuture.completedFuture(known);
    }
    return cluster
        .listedNodes()
        .thenCompose(
            nodes -> {
              nodes.forEach(node -> gone.remove(node.id()));
              return ledger.update(state -> state.remove(gone));
            });
  }

  private void joined(JobState state, Throwable failure) {
    if (failure != null) {
      end(Optional.empty(), failure);
      return;
    }
    JobState own = state.find(its -> its.plan().run() == plan.run()).orElse(state);
    awaitsRetry = state.plan().run() == plan.run() && state.phase() == Phase.FAILED;
    attempt = own.attempt() + (awaitsRetry ? 1 : 0);
    if (awaitsRetry) {
      scope.later(RETRY_NANOS, this::stopAwaitingRetry);
    }
    observe(ledger.state());
  }

  private void stopAwaitingRetry() {
    if (awaitsRetry && !ending) {
      scope.then(
          ledger.update(state -> state.withdraw(self)),
          (state, failure) -> {
            if (awaitsRetry) {
              end(Optional.empty(), failure == null ? failureOf(state) : failure);
            }
          });
    }
  }

  private void observe(JobState state) {
    if (attempt == 0 || ending || (awaitsRetry && state.attempt() == attempt - 1)) {
      return;
    }
    awaitsRetry = false;
    Optional<JobState> found =
        state.find(its -> its.attempt() == attempt && its.plan().run() == plan.run());
    if (found.isEmpty()) {
      String fate = state.attempt() == 0 ? "dropped" : "superseded by run " + state.plan().run();
      end(found, new TrainingException("run " + plan.run() + " of job " + job + " was " + fate));
    } else if (found.get().phase() == Phase.ACTIVE) {
      takePart(found.get());
    } else if (found.get().phase() == Phase.FAILED) {
      end(found, failureOf(found.get()));
    } else if (found.get().plan().settings().equals(plan.settings())) {
      end(found, null);
    } else {
      end(
          found,
          new TrainingException(
              String.format(
                  Locale.ROOT,
                  "job %s has finished with %s, but was opened with %s: begin a new run with"
                      + " MasterBuilder.run",
                  job,
                  found.get().plan().settings(),
                  plan.settings())));
    }
  }

  private TrainingException failureOf(JobState state) {
    return new TrainingException("job " + job + " has failed: " + state.note());
  }

  private void takePart(JobState state) {
    if (roles.isPresent()) {
      return;
    }
    // A numbered run keeps its steps, even if a restarted node derives more from a grown table.
    long steps = plan.run() > 0 ? state.plan().steps() : plan.steps();
    JobRoles.Attempt own =
        new JobRoles.Attempt(job, attempt, new JobState.Plan(plan.run(), steps, plan.settings()));
    try {
      roles = Optional.of(new JobRoles(cluster, ledger, factory, own));
    } catch (IllegalStateException | OperationException e) {
      leave(e);
      return;
    }
    Futures.pipe(roles.get().started(), ready);
    scope.then(roles.get().broken(), (error, never) -> leave(error));
  }

  /**
   * A rejected worker will not come back, whereas a node with a broken disk is repaired or
   * replaced.
   */
  private void leave(Throwable error) {
    if (!ending) {
      int needed =
          error instanceof TrainingException || error instanceof IllegalArgumentException ? 2 : 1;
      end(
          Optional.empty(),
          error,
          ledger.update(attempt, state -> state.lose(self, Failures.reason(error), needed)));
    }
  }

  /** Ends this node's part. */
  @Override
  public void close() {
    scope.finish(
        () ->
            end(
                Optional.empty(),
                null,
                awaitsRetry && !ending
                    ? ledger.update(state -> state.withdraw(self))
                    : CompletableFuture.allOf()));
  }

  private void end(Optional<JobState> state, Throwable failure) {
    end(state, failure, CompletableFuture.allOf());
  }

  private void end(Optional<JobState> state, Throwable failure, CompletableFuture<?> lastWrite) {
    if (ending) {
      return;
    }
    ending = true;
    CompletableFuture<Void> stopped =
        roles
            .map(own -> own.stop(state.isEmpty() && failure == null))
            .orElseGet(CompletableFuture::allOf);
    scope.then(
        stopped.thenCompose(done -> JobRoles.within(scope, JobRoles.RECORD_NANOS, lastWrite)),
        (done, never) -> settle(state, failure));
  }

  private void settle(Optional<JobState> state, Throwable failure) {
    ledger.detach();
    registrations.forEach(Registration::close);
    Futures.settle(
        ready,
        null,
        failure == null && state.isEmpty() ? new RefusedException("the job is closed") : failure);
    Futures.settle(outcome, state, failure);
  }

  public Optional<TrainingMaster> master() {
    return roles.flatMap(JobRoles::master).map(MasterDriver::view);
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
        .thenCompose(
            finished ->
                finished
                    .filter(state -> state.master().node().equals(Optional.of(self)))
                    .map(state -> reportOf(state).thenApply(Optional::of))
                    .orElse(CompletableFuture.completedFuture(Optional.empty())))
        .exceptionallyCompose(
            failure -> {
              // An unsaved model exists only in this report.
              Optional<TrainingReport> unsaved =
                  roles.flatMap(JobRoles::report).filter(own -> own.saveFailure().isPresent());
              return unsaved.isPresent()
                  ? CompletableFuture.completedFuture(unsaved)
                  : CompletableFuture.failedFuture(failure);
            });
  }

  private CompletableFuture<TrainingReport> reportOf(JobState state) {
    return roles
        .flatMap(JobRoles::report)
        .map(CompletableFuture::completedFuture)
        .orElseGet(
            () ->
                model()
                    .thenApply(
                        model ->
                            new TrainingReport(model.step(), model.parameters(), state.note())));
  }

  /** Reads the last checkpoint of the finished job. */
  public CompletableFuture<TrainingModel> model() {
    return outcome.thenCompose(
        finished -> {
          JobState state =
              finished.orElseThrow(
                  () ->
                      new RefusedException(
                          "job " + job + " was closed on this node before it finished"));
          JobState.Saved last =
              state
                  .checkpoint()
                  .orElseThrow(
                      () ->
                          new TrainingException(
                              "job " + job + " was finished before its first step"));
          Registration closing = ClosingStage.JOBS.add(cluster.environment(), this::stopFetching);
          return scope
              .blocking(cluster.environment().callbackExecutor(), () -> storeOf(state.master()))
              .thenCompose(
                  store ->
                      scope.repeat(
                          () ->
                              store
                                  .fetch(last.id())
                                  .thenCompose(info -> TrainingModel.read(store, info)),
                          FETCHING))
              .whenComplete((model, failure) -> closing.close());
        });
  }

  private CompletableFuture<Void> stopFetching() {
    scope.close();
    return CompletableFuture.completedFuture(null);
  }

  private CheckpointStore storeOf(JobState.Master master) {
    if (!master.tables()) {
      return factory.checkpoints(master.term());
    }
    // The application's function would make this node the leader of the tables.
    return JobStores.of(cluster.environment())
        .named(master.store())
        .map(entry -> (CheckpointStore) entry.store())
        .orElseThrow(
            () ->
                new TrainingException(
                    "the checkpoint store of job " + job + " is not open on this node"));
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
      return roles.map(JobRoles::describe).orElseGet(JobLedger.Observer.NONE::report);
    }
  }
}
