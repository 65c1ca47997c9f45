package io.quorate.replication.training;

import static io.quorate.replication.calls.Values.required;

import io.quorate.core.Environment;
import io.quorate.core.Lifecycle;
import io.quorate.core.RefusedException;
import io.quorate.core.Registration;
import io.quorate.core.admin.Admin;
import io.quorate.core.admin.Report;
import io.quorate.core.callback.Failures;
import io.quorate.core.callback.Repetition;
import io.quorate.core.callback.Reply;
import io.quorate.core.callback.Scope;
import io.quorate.core.catalog.Spec;
import io.quorate.core.cluster.ClusterNode;
import io.quorate.core.cluster.ListedNode;
import io.quorate.replication.checkpoint.CheckpointStore;
import io.quorate.replication.cluster.Background;
import io.quorate.replication.cluster.NodeLists;
import java.util.List;
import java.util.Optional;
import java.util.OptionalLong;
import java.util.concurrent.CompletableFuture;
import java.util.concurrent.CopyOnWriteArrayList;
import java.util.function.LongFunction;
import org.slf4j.Logger;
import org.slf4j.LoggerFactory;

/**
 * This node's part in a training job on a cluster. The node that wins the job's election runs the
 * master, with its fencing token as the term, and every other node runs a worker. After the loss of
 * the master, another node continues from the newest checkpoint. Every node opens the job with the
 * same arguments; a job needs at least two nodes. Thread-safe.
 *
 * <pre>{@code
 * Environment node = cluster.environment();
 * TrainingJob job =
 *     TrainingJob.open(
 *         cluster,
 *         options,
 *         TrainingMaster.builder(node, options, optimizer).initial(initial).steps(20_000),
 *         TrainingWorker.builder(node, options, gradients, batches).parameters(initial.length));
 * job.ended().join();
 * }</pre>
 */
public final class TrainingJob implements Lifecycle {
  private static final Logger log = LoggerFactory.getLogger(TrainingJob.class);

  /** The pause after which a node whose master could not begin lets another one try. */
  private static final long RESIGN_NANOS = 1_000_000_000L;

  private final Environment environment;
  private final Scope scope;
  private final ClusterNode.Election election;
  private final LongFunction<TrainingMaster> masters;
  private final WorkerBuilder<?> workers;
  private final List<Registration> registrations = new CopyOnWriteArrayList<>();
  private final CompletableFuture<Void> ready = new CompletableFuture<>();
  private final CompletableFuture<Optional<TrainingReport>> outcome = new CompletableFuture<>();

  /** The master or the worker; null between two of them. Written on the loop. */
  private volatile Lifecycle role;

  private volatile boolean wasListed;

  /** The end of the last change of the role. Owned by the loop. */
  private CompletableFuture<?> changed = CompletableFuture.completedFuture(null);

  private TrainingJob(
      ClusterNode cluster,
      String job,
      LongFunction<TrainingMaster> masters,
      WorkerBuilder<?> workers) {
    this.environment = cluster.environment();
    this.scope = new Scope(environment.eventLoop("training-job"), environment.clock(), "the job");
    this.election = cluster.election("training." + job);
    this.masters = masters;
    this.workers = workers.master(election::leader);
  }

  /**
   * Joins the job, with its checkpoints in the {@linkplain CheckpointStore#open(ClusterNode,
   * String) store} that has the name of the job. The store closes with the cluster. Waits only for
   * the local disk.
   *
   * @param master is given its term and its checkpoints by the job; do not use it afterwards
   * @param worker is given the lookup of the master by the job; do not use it afterwards
   */
  public static TrainingJob open(
      ClusterNode cluster, TrainingOptions options, MasterBuilder master, WorkerBuilder<?> worker) {
    CheckpointStore store = CheckpointStore.open(cluster, required("options", options).job());
    return open(cluster, options, master, worker, term -> store);
  }

  /**
   * As {@link #open(ClusterNode, TrainingOptions, MasterBuilder, WorkerBuilder)}, with a store of
   * your own.
   *
   * @param checkpoints gives the store for the master of each term: {@code term -> store}, or with
   *     tables {@code term -> tables.lead(term, store)}
   */
  public static TrainingJob open(
      ClusterNode cluster,
      TrainingOptions options,
      MasterBuilder master,
      WorkerBuilder<?> worker,
      LongFunction<CheckpointStore> checkpoints) {
    required("master", master);
    required("checkpoints", checkpoints);
    String name = required("options", options).job();
    TrainingJob job =
        new TrainingJob(
            required("cluster", cluster),
            name,
            term -> master.term(term).checkpoints(checkpoints.apply(term)).open(),
            required("worker", worker));
    job.registrations.add(cluster.adopt("training", name, job.new Part()));
    job.registrations.add(Admin.of(job.environment).register("training", name, job::describe));
    job.registrations.add(cluster.watchNodes(job::leaveUnlessListed));
    job.registrations.add(job.election.listen(token -> job.scope.execute(() -> job.become(token))));
    return job;
  }

  private CompletableFuture<Report> describe() {
    return CompletableFuture.completedFuture(
        Report.of("role", master().isPresent() ? "master" : "worker")
            .with("leader", election.leader()));
  }

  /** A master saves its checkpoints on its own node, so the node must not lead while it leaves. */
  private void leaveUnlessListed(List<ListedNode> nodes) {
    if (NodeLists.idsOf(nodes).contains(environment.self())) {
      wasListed = true;
    } else if (wasListed) {
      close();
    }
  }

  private void become(OptionalLong token) {
    changed =
        changed
            .thenCompose(earlier -> stopRole())
            .thenCompose(
                stopped ->
                    scope.isClosed() ? CompletableFuture.completedFuture(null) : start(token))
            .exceptionally(failure -> end(Optional.empty(), failure));
  }

  /** The outcome of a role that this node ends by itself does not matter. */
  private CompletableFuture<Void> stopRole() {
    Lifecycle last = role;
    role = null;
    return last == null
        ? CompletableFuture.completedFuture(null)
        : last.shutdown().handleAsync((done, failure) -> null, scope::finish);
  }

  private CompletableFuture<Void> start(OptionalLong token) {
    return scope
        .<Lifecycle>blocking(
            environment.callbackExecutor(),
            () -> token.isPresent() ? masters.apply(token.getAsLong()) : workers.open())
        .thenAccept(
            next -> {
              role = next;
              ready.complete(null);
              CompletableFuture<Optional<TrainingReport>> result =
                  next instanceof TrainingMaster master
                      ? master
                          .report()
                          .thenCompose(
                              report -> master.ended().thenApply(saved -> Optional.of(report)))
                      : next.ended().thenApply(over -> Optional.empty());
              scope.then(result, (report, failure) -> roleEnded(next, report, failure));
            });
  }

  private void roleEnded(Lifecycle ended, Optional<TrainingReport> report, Throwable failure) {
    if (ended != role || scope.isClosed()) {
      return;
    }
    if (failure instanceof RefusedException && ended instanceof TrainingMaster) {
      log.warn("master not started, another node will try reason={}", failure.getMessage());
      Repetition pausing = Repetition.pausing(RESIGN_NANOS, RESIGN_NANOS);
      scope.later(
          RESIGN_NANOS,
          () -> Background.watch(scope, "resign", scope.repeat(election::resign, pausing)));
    } else {
      end(report, failure);
    }
  }

  private Void end(Optional<TrainingReport> report, Throwable failure) {
    if (!scope.isClosed()) {
      scope.close();
      registrations.forEach(Registration::close);
      scope.finish(
          () ->
              scope.then(
                  changed.thenCompose(earlier -> stopRole()),
                  (stopped, never) -> settle(report, failure)));
    }
    return null;
  }

  private void settle(Optional<TrainingReport> report, Throwable failure) {
    election.close();
    if (failure == null) {
      ready.completeExceptionally(new RefusedException("the job is closed"));
      outcome.complete(report);
    } else {
      ready.completeExceptionally(Failures.cause(failure));
      outcome.completeExceptionally(Failures.cause(failure));
    }
  }

  /** The master, while this node runs it. */
  public Optional<TrainingMaster> master() {
    return role instanceof TrainingMaster master ? Optional.of(master) : Optional.empty();
  }

  /**
   * Completes when the job is over or closed on this node: with the report on the node whose master
   * has finished the job, and otherwise empty. Fails with the error that has ended the master or
   * the worker of this node.
   */
  public CompletableFuture<Optional<TrainingReport>> report() {
    return Reply.of(environment, outcome.copy());
  }

  /** Completes once this node runs the master or a worker. */
  @Override
  public CompletableFuture<Void> ready() {
    return Reply.of(environment, ready.copy());
  }

  /** As {@link #report}. A failure of the job does not end the cluster. */
  @Override
  public CompletableFuture<Void> ended() {
    return Reply.ofEnd(environment, outcome.thenRun(() -> {}));
  }

  /** Ends this node's part; the other nodes continue the job. */
  @Override
  public void close() {
    end(Optional.empty(), null);
  }

  /** The job as its cluster sees it: it has no data of its own. */
  private final class Part implements ClusterNode.Component {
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
      return TrainingJob.this.ended().handle((done, failure) -> null);
    }

    @Override
    public void close() {
      TrainingJob.this.close();
    }
  }
}
