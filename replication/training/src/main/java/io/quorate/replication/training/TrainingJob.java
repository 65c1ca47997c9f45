package io.quorate.replication.training;

import static io.quorate.replication.calls.KeyValueConverter.required;

import io.quorate.core.Environment;
import io.quorate.core.Lifecycle;
import io.quorate.core.RefusedException;
import io.quorate.core.callback.ReplyFuture;
import io.quorate.core.cluster.ClusterNode;
import io.quorate.replication.checkpoint.CheckpointStore;
import io.quorate.replication.cluster.JobStoreRegistry;
import io.quorate.replication.training.node.JobDriver;
import io.quorate.replication.training.node.JobFactory;
import java.util.Optional;
import java.util.concurrent.CompletableFuture;
import java.util.function.LongFunction;
import java.util.function.Supplier;

/**
 * This node's part in a training job on a cluster. The node that wins the job's election runs the
 * master, with its fencing token as the term, and every node runs a worker. After the loss of the
 * master, another node continues from the newest checkpoint. Any two or more nodes may open the
 * job, with the same arguments. Only a cluster of one member trains on one node. Thread-safe.
 *
 * <p>A run is an agreed record: its data, steps and settings, its newest checkpoint and its
 * outcome. A node that restarts takes them from the record. Other data or settings are only a
 * request, which stands until this job is closed or opened again. It takes effect when all running
 * nodes of the job make it, at any pace. After a run has ended, any two nodes begin one with a
 * higher {@linkplain MasterBuilder#run number}. A node that requests a change or a retry of a
 * failed run gets the recorded failure after 30 seconds, and still takes part if its request is
 * granted later.
 *
 * <pre>{@code
 * Environment node = cluster.environment();
 * TrainingJob job =
 *     TrainingJob.open(
 *         cluster,
 *         options,
 *         TrainingMaster.builder(node, options, optimizer).initial(initial).run(1).steps(20_000),
 *         TrainingWorker.builder(node, options, gradients, batches).parameters(initial.length));
 * TrainingModel trained = await(job.model());
 * }</pre>
 *
 * <p>The node whose {@code open} begins a run, usually the second, decides the run's data and its
 * number of steps. A node that waits for a later run works for the active one meanwhile. It fails
 * if a still later run begins, or if all other nodes wait for later ones.
 *
 * <p>A node whose data or settings differ from the run's fails with the difference if the run ends,
 * or takes no step within the step timeout. If its request takes effect after {@code model()} has
 * returned, the node trains again; open the job again to get the new model.
 *
 * <p>A failed run resumes from its checkpoint, on the same table version, when all its running
 * nodes open it again. That retry fails if all but one of its nodes are removed before its first
 * checkpoint. An unfinished run from a backup takes its table version and its preprocessing from
 * its checkpoint. In a folder without versions, it continues with the present files.
 *
 * <p>Nodes keep reporting a job that has ended, so dropping it from the catalog needs {@code
 * --even-if-open}.
 */
public final class TrainingJob implements Lifecycle {
  private final Environment environment;
  private final Lifecycle part;
  private final Results results;

  private interface RunBatches {
    <B> CompletableFuture<BatchSource<B>> of(BatchSource<B> own);
  }

  private record Results(
      Supplier<Optional<TrainingMaster>> master,
      Supplier<CompletableFuture<TrainingModel>> model,
      Supplier<CompletableFuture<Optional<TrainingReport>>> report,
      RunBatches batches) {}

  private TrainingJob(Environment environment, Lifecycle part, Results results) {
    this.environment = environment;
    this.part = part;
    this.results = results;
  }

  /**
   * Joins the job, with its checkpoints in the {@linkplain CheckpointStore#open(ClusterNode,
   * String) store} that has the name of the job. The store is opened unless it is open, and closes
   * with the cluster. Waits only for the local disk.
   *
   * @param master is given its term and its checkpoints by the job; do not use it afterwards
   * @param worker is given the lookup of the master by the job; do not use it afterwards
   * @throws IllegalArgumentException if the master has no {@linkplain MasterBuilder#run(long) run
   *     number}, or a setting does not suit the worker's {@link Replica}
   */
  public static TrainingJob open(
      ClusterNode cluster, TrainingOptions options, MasterBuilder master, WorkerBuilder<?> worker) {
    String name = required("options", options).job();
    CheckpointStore store =
        JobStoreRegistry.of(required("cluster", cluster).environment())
            .named(name)
            .filter(open -> open.placement().followsCluster())
            .map(open -> (CheckpointStore) open.store())
            .orElseGet(() -> CheckpointStore.open(cluster, name));
    return open(cluster, options, master, worker, term -> store);
  }

  /**
   * As {@link #open(ClusterNode, TrainingOptions, MasterBuilder, WorkerBuilder)}, with a store of
   * your own.
   *
   * @param checkpoints gives the store for the master of each term: {@code term -> store}, or with
   *     tables {@code term -> tables.lead(term, store)}. Without tables, {@link #model} calls it
   *     too
   */
  public static TrainingJob open(
      ClusterNode cluster,
      TrainingOptions options,
      MasterBuilder master,
      WorkerBuilder<?> worker,
      LongFunction<CheckpointStore> checkpoints) {
    JobFactory factory =
        required("master", master)
            .jobFactory(required("worker", worker), required("checkpoints", checkpoints));
    String name = required("options", options).job();
    JobDriver driver = JobDriver.start(required("cluster", cluster), name, factory);
    return new TrainingJob(
        cluster.environment(),
        driver,
        new Results(driver::master, driver::model, driver::report, driver::batches));
  }

  /** The master, while this node runs it. */
  public Optional<TrainingMaster> master() {
    return results.master.get();
  }

  /**
   * The model of the finished job, with the same bits on every node. Each call reads the last
   * checkpoint, and fetches it if this node has no copy.
   *
   * @return fails as {@link #ended} does, or with {@link RefusedException} if this node's part is
   *     closed first, or no holder of the checkpoint answers for ten minutes
   * @since 0.2.0
   */
  public CompletableFuture<TrainingModel> model() {
    return ReplyFuture.of(environment, results.model.get());
  }

  /**
   * Completes as {@link #ended} does: with the report on the node whose master has finished the
   * job, and otherwise empty. If only the last checkpoint has failed, that node still gets the
   * report, with its {@link TrainingReport#saveFailure}.
   */
  public CompletableFuture<Optional<TrainingReport>> report() {
    return ReplyFuture.of(environment, results.report.get());
  }

  /**
   * The batches of this run: {@code own} with the run's table version or files, and with its fitted
   * preprocessing. Use them for example to calibrate a model. Available before the first step, and
   * after a restart.
   *
   * @param own batches of the same table, such as those of the worker
   * @return fails if the node cannot enter the run, or can no longer read the run's data
   * @since 0.2.0
   */
  public <B> CompletableFuture<BatchSource<B>> batches(BatchSource<B> own) {
    return ReplyFuture.of(environment, results.batches.of(required("own", own)));
  }

  /**
   * Completes once this node runs the master or a worker, finds the job finished, or waits for the
   * other nodes to open its new run.
   */
  @Override
  public CompletableFuture<Void> ready() {
    return ReplyFuture.of(environment, part.ready());
  }

  /**
   * Completes when the job has finished, or this node's part is closed. Fails with {@link
   * TrainingException} on all nodes if the job has failed, and on this node alone with an error
   * that has ended only its part. Neither affects the cluster or its readiness.
   */
  @Override
  public CompletableFuture<Void> ended() {
    return ReplyFuture.ofEnd(environment, part.ended());
  }

  /**
   * Ends this node's part and its request; the other nodes continue the job. A master first saves a
   * checkpoint, for up to 20 seconds, so wait for {@link #ended} or close the cluster before the
   * process exits.
   *
   * <p>With a codec that keeps residuals, that checkpoint needs up to two more steps. With
   * embedding tables, it is the next regular checkpoint.
   */
  @Override
  public void close() {
    part.close();
  }
}
