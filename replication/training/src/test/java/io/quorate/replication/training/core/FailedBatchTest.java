package io.quorate.replication.training.core;

import static org.assertj.core.api.Assertions.assertThat;
import static org.assertj.core.api.Assertions.assertThatThrownBy;

import io.quorate.replication.training.BatchSource;
import io.quorate.replication.training.Loss;
import io.quorate.replication.training.SyncPolicy;
import io.quorate.replication.training.TrainingOptions;
import java.util.Optional;
import org.junit.jupiter.api.Test;

class FailedBatchTest {
  @Test
  void a_nan_loss_among_local_steps_names_its_own_batch() {
    BatchSource<Double> losses =
        new BatchSource<>() {
          @Override
          public Double batch(long epoch, long step, int shard, int shards) {
            return epoch == 1 && step == 3 ? Double.NaN : 1;
          }

          @Override
          public long stepsPerEpoch() {
            return 10;
          }
        };
    TrainingOptions options =
        TrainingOptions.of("job", "model", 4, 7).withSync(new SyncPolicy.LocalSgd(4, 0.1));
    ShardComputer<Double> computer =
        new ShardComputer<>(options, 1, (model, loss, sum, context) -> new Loss(loss, 1), losses);
    TrainingMessage.Work work = new TrainingMessage.Work(1, 3, 2, 1, 0);

    assertThatThrownBy(
            () -> computer.compute(work, new float[1], new float[0], Optional.empty(), () -> false))
        .hasMessageContaining("NaN");
    assertThat(computer.lastBatch()).isEqualTo("batch(1,3,2,4)");
  }
}
