package io.quorate.replication.training.node;

import io.quorate.replication.training.BatchSource;
import io.quorate.replication.training.GradientFunction;
import io.quorate.replication.training.StagedGradient;
import io.quorate.replication.training.StepContext;
import io.quorate.replication.training.TrainingOptions;
import io.quorate.replication.training.core.TrainingMessage.Work;
import java.util.concurrent.CompletableFuture;
import java.util.function.BooleanSupplier;

/**
 * The steps of a lane before and after it computes a gradient; none for a plain {@link
 * GradientFunction}. One work item at a time.
 */
interface GradientLaneStages {
  /** No steps. */
  GradientLaneStages NONE =
      new GradientLaneStages() {
        @Override
        public CompletableFuture<Void> begin(Work work, BooleanSupplier cancelled) {
          return CompletableFuture.completedFuture(null);
        }

        @Override
        public CompletableFuture<Void> settle() {
          return CompletableFuture.completedFuture(null);
        }
      };

  /** Fetches the data for {@code work}, on the lane's thread. */
  CompletableFuture<Void> begin(Work work, BooleanSupplier cancelled) throws Exception;

  /** Sends results to other nodes. */
  CompletableFuture<Void> settle();

  /** The steps of a {@link StagedGradient}; also the source of data for the lane's computer. */
  final class Held<B> implements GradientLaneStages, BatchSource<StagedGradient.Stage> {
    private final TrainingOptions options;
    private final StagedGradient<B> gradient;
    private final BatchSource<B> batches;
    private volatile StagedGradient.Stage stage;

    Held(TrainingOptions options, StagedGradient<B> gradient, BatchSource<B> batches) {
      this.options = options;
      this.gradient = gradient;
      this.batches = batches;
    }

    @Override
    public CompletableFuture<Void> begin(Work work, BooleanSupplier cancelled) throws Exception {
      long stepsPerEpoch = Math.max(1, batches.stepsPerEpoch());
      long epoch = work.step() / stepsPerEpoch;
      B batch = batches.batch(epoch, work.step() % stepsPerEpoch, work.shard(), options.shards());
      StepContext context =
          new StepContext(
              epoch, work.step(), work.shard(), work.attempt(), options.seed(), cancelled);
      return gradient.begin(batch, context).thenAccept(ready -> stage = ready);
    }

    @Override
    public CompletableFuture<Void> settle() {
      return stage.settle();
    }

    @Override
    public StagedGradient.Stage batch(long epoch, long step, int shard, int shards) {
      return stage;
    }

    @Override
    public long stepsPerEpoch() {
      return batches.stepsPerEpoch();
    }
  }
}
