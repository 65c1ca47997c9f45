package io.quorate.replication.training.core;

import static org.assertj.core.api.Assertions.assertThat;
import static org.assertj.core.api.Assertions.assertThatThrownBy;

import io.quorate.core.NodeId;
import io.quorate.core.codec.ByteWriter;
import io.quorate.replication.training.BatchSource;
import io.quorate.replication.training.GradientCodec;
import io.quorate.replication.training.Loss;
import io.quorate.replication.training.SimulatedJob;
import io.quorate.replication.training.TrainingException;
import io.quorate.replication.training.TrainingOptions;
import java.time.Duration;
import java.util.List;
import java.util.Optional;
import org.junit.jupiter.api.Test;

/** Tests that the error names the work that cannot be done, or was done wrongly. */
class BadWorkTest {
  private static final TrainingOptions PLAIN = TrainingOptions.of("job", "line-1", 8, 42);

  @Test
  void data_without_steps_is_named() {
    BatchSource<List<float[]>> none =
        new BatchSource<>() {
          @Override
          public List<float[]> batch(long epoch, long step, int shard, int shards) {
            return List.of();
          }

          @Override
          public long stepsPerEpoch() {
            return 0;
          }
        };
    ShardComputer<List<float[]>> computer =
        new ShardComputer<>(PLAIN, SimulatedJob.PARAMETERS, SimulatedJob::gradient, none);

    assertThatThrownBy(() ->
            computer.compute(
                new TrainingMessage.Work(1, 0, 0, 0, 0),
                new float[SimulatedJob.PARAMETERS],
                new float[0],
                Optional.empty(),
                () -> false))
        .isInstanceOf(TrainingException.class)
        .hasMessage("stepsPerEpoch must be at least 1, was 0");
  }

  @Test
  void a_residual_that_is_none_is_named_and_the_step_is_done_anew() {
    TrainingOptions options =
        PLAIN
            .withCodec(GradientCodec.topK(0.1))
            .withLimits(
                new TrainingOptions.Limits(Duration.ofSeconds(30), Duration.ofSeconds(2), 1, 3));
    CoreRig rig = CoreRig.of(options);
    NodeId worker = NodeId.of("a");
    rig.join(worker);
    TrainingMessage.Task task = rig.poll(worker, 0).orElseThrow();
    assertThat(task.checkpoint()).isTrue();
    ByteWriter bytes = new ByteWriter();
    bytes.int32(1).varint(0).int8(7);

    rig.ask(worker, CoreRig.part(task.work(), new Loss(1, 1), bytes.toByteArray()));

    assertThat(rig.events(MasterCore.FailedWork.class))
        .singleElement()
        .satisfies(failed -> {
          assertThat(failed.worker()).isEqualTo(worker);
          assertThat(failed.reason()).contains("bytes expected, 1 there");
        });
    assertThat(rig.events(MasterCore.Stepped.class)).isEmpty();
  }
}
