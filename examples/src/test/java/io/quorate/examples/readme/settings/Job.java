package io.quorate.examples.readme.settings;

import io.quorate.core.Environment;
import io.quorate.core.NodeId;
import io.quorate.replication.checkpoint.CheckpointOptions;
import io.quorate.replication.checkpoint.CheckpointStore;
import io.quorate.replication.training.BatchSource;
import io.quorate.replication.training.GradientFunction;
import io.quorate.replication.training.Loss;
import io.quorate.replication.training.TrainingListener;
import java.util.Optional;
import java.util.function.Supplier;

/** A training job as far as an application brings it. */
@SuppressWarnings("this-escape") // The fields use only the superclass, which is complete.
public abstract class Job extends Profiles {
  /** Each batch is the number 1. */
  public static final BatchSource<Float> ONES =
      new BatchSource<>() {
        @Override
        public Float batch(long epoch, long step, int shard, int shards) {
          return 1f;
        }

        @Override
        public long stepsPerEpoch() {
          return 1;
        }
      };

  protected final long fencingToken = 1;
  protected final float[] initial = new float[4];
  protected final long steps = 2;
  protected final CheckpointStore checkpoints =
      CheckpointStore.open(environment, CheckpointOptions.in("checkpoints"));
  protected final TrainingListener listener = new TrainingListener() {};
  protected final Environment other = peer(n2);
  protected final GradientFunction<Float> gradient =
      (parameters, target, sum, context) -> {
        sum[0] += parameters[0] - target;
        return new Loss(sum[0] * sum[0] / 2, 1);
      };
  protected final BatchSource<Float> batches = ONES;
  protected final Supplier<Optional<NodeId>> whoLeads = () -> Optional.of(n1);
}
