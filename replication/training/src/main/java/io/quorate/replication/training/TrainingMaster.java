package io.quorate.replication.training;

import io.quorate.core.Environment;
import io.quorate.core.Lifecycle;
import io.quorate.core.RefusedException;
import io.quorate.replication.checkpoint.CheckpointInfo;
import io.quorate.replication.checkpoint.CheckpointStore;
import io.quorate.replication.training.core.RunProvenance;
import io.quorate.replication.training.node.MasterDriver;
import io.quorate.replication.training.node.MasterPlan;
import java.util.Optional;
import java.util.concurrent.CompletableFuture;

/**
 * The node that leads one training job: hands out shards, reduces what comes back, saves
 * checkpoints. Safe for use by many threads.
 *
 * <p>There must be one master in each term; let {@code LeaderElection} decide, and its fencing
 * token be the term. A successor goes on from the newest checkpoint, with the same bits; workers
 * leave a deposed master as soon as they hear of the new one.
 *
 * <p>Needs memory for the parameters, the optimizer's state, one gradient sum, two models at the
 * listener, and up to twice {@link MasterBuilder#bufferBytes}. A stateful codec adds a residual for
 * each shard and a copy of the state.
 */
public final class TrainingMaster implements Lifecycle {
  /** For the driver, which cannot reach the constructors of this package. */
  private static final MasterDriver.Views VIEWS =
      new MasterDriver.Views() {
        @Override
        public TrainingMaster master(MasterDriver driver) {
          return new TrainingMaster(driver);
        }

        @Override
        public TrainingModel model(
            String name, long step, float[] parameters, RunProvenance lineage) {
          return new TrainingModel(name, step, parameters, lineage.entries());
        }
      };

  private final MasterDriver driver;

  private TrainingMaster(MasterDriver driver) {
    this.driver = driver;
  }

  /**
   * Returns a builder for a master. Close the master before {@code environment}.
   *
   * @param environment of this node; on one node there is one master or worker of a job
   * @param options the same as the workers'
   * @param optimizer the same as that of the checkpoint, unless {@link
   *     MasterBuilder#acceptOtherSettings} is called
   */
  public static MasterBuilder builder(
      Environment environment, TrainingOptions options, Optimizer optimizer) {
    return new MasterBuilder(environment, options, optimizer);
  }

  static TrainingMaster start(Environment environment, MasterPlan plan, TrainingListener listener) {
    return MasterDriver.start(environment, plan, listener, VIEWS);
  }

  /**
   * The result of the job. Completes once all steps are done, or those before {@link #finish},
   * their checkpoint is durable, if there is a store, and the workers know. If that checkpoint
   * cannot be saved, the report comes some seconds later all the same and names the reason in
   * {@link TrainingReport#saveFailure}; the save is repeated, and the workers stay, until it
   * succeeds or this master is closed. Continuations of the future may block.
   *
   * <p>Fails with {@link TrainingException} if the job cannot go on, naming the reason; with {@link
   * RefusedException} after {@link #close}, or if at the start too few peers of the store said
   * which checkpoints they have: then start again; or with {@link IllegalStateException} if this
   * node has another master or worker of the job. In all these cases, the steps up to the newest
   * checkpoint are kept. Cancelling the future changes nothing.
   */
  public CompletableFuture<TrainingReport> report() {
    return driver.report();
  }

  /**
   * Ends the job early with the model that it has: saves it, if there is a store, tells the
   * workers, and completes {@link #report}. The step under way does not count; only with a codec
   * that keeps a residual up to two more steps are taken, after which a checkpoint is complete. A
   * job that has ended is left as it is. Callable from any thread, a listener's too.
   *
   * @return the same as {@link #report}
   */
  public CompletableFuture<TrainingReport> finish() {
    driver.finish();
    return report();
  }

  /**
   * Saves a checkpoint now, while training continues; the bits of the result stay the same. With a
   * stateful codec it follows within two steps, and with tables it is the next regular one.
   *
   * @return fails as {@link CheckpointStore#save} does, or with {@link RefusedException} if the job
   *     ends first
   * @throws IllegalStateException if the job has no store
   */
  public CompletableFuture<CheckpointInfo> checkpoint() {
    return driver.checkpoints().checkpoint();
  }

  /**
   * Multiplies the optimizer's rates by {@code factor}, for example on a plateau. The change takes
   * effect with a {@link #checkpoint}, and belongs to the job's state, so a new master keeps it. It
   * does not affect the inner optimizer of local steps, or the optimizers of tables.
   *
   * @return the first step with the new rate, once the change is durable. Fails with {@link
   *     RefusedException} if the job ends first, and as indeterminate if the checkpoint fails
   * @throws IllegalArgumentException if {@code factor} is not finite and above 0
   * @throws UnsupportedOperationException as {@link Optimizer#withRateFactor} does
   */
  public CompletableFuture<Long> scaleRate(double factor) {
    return driver.checkpoints().scaleRate(factor);
  }

  /**
   * The pinned checkpoint with the lowest loss, once the job and all validations have ended. Empty
   * if no loss was finite. Fails with {@link TrainingException} if every validation has failed.
   *
   * @throws IllegalStateException without {@link MasterBuilder#keepBest}
   */
  public CompletableFuture<Optional<CheckpointInfo>> best() {
    return driver.best();
  }

  /**
   * Completes once the job has ended and the listener has returned from its last call. {@link
   * #report} waits for a slow listener for only a second.
   */
  public CompletableFuture<Void> listenerDone() {
    return driver.listenerDone();
  }

  /**
   * Completes once the newest checkpoint is loaded and workers can join. Fails as {@link #report}
   * does if the master stops first.
   */
  @Override
  public CompletableFuture<Void> ready() {
    return driver.ready();
  }

  /**
   * Completes when the job is done or this master is closed. Fails as {@link #report} does if an
   * error has stopped the job.
   */
  @Override
  public CompletableFuture<Void> ended() {
    return driver.outcome();
  }

  /** Closes this master, and completes once it has stopped leading. */
  @Override
  public CompletableFuture<Void> shutdown() {
    return driver.close();
  }

  /**
   * Stops leading, soon after it returns; workers look for another master. A checkpoint that is
   * being written is finished. May be called twice, from any thread.
   */
  @Override
  public void close() {
    driver.close();
  }

  MasterDriver driver() {
    return driver;
  }

  /** The options of the job. */
  public TrainingOptions options() {
    return driver.options();
  }
}
