package io.quorate.pytorch;

import static org.assertj.core.api.Assertions.assertThat;

import ai.djl.ndarray.types.Shape;
import ai.djl.nn.Block;
import ai.djl.nn.ParallelBlock;
import ai.djl.nn.core.Linear;
import io.quorate.core.Environment;
import io.quorate.core.NodeId;
import io.quorate.core.sim.SimNode;
import io.quorate.core.sim.Simulation;
import io.quorate.replication.training.AdamOptions;
import io.quorate.replication.training.BatchSource;
import io.quorate.replication.training.Optimizer;
import io.quorate.replication.training.TrainingMaster;
import io.quorate.replication.training.TrainingOptions;
import io.quorate.replication.training.TrainingWorker;
import java.time.Duration;
import java.util.List;
import org.junit.jupiter.api.Test;

/** Trains one of a network's two heads with weight decay. */
class UnusedHeadTest {
  private static final NodeId MASTER = NodeId.of("master");
  private static final int STEPS = 10;

  /** Rows of zeros give the first head a gradient of zeros. */
  private record Zeros() implements BatchSource<float[][]> {
    @Override
    public float[][] batch(long epoch, long step, int shard, int shards) {
      return new float[2][2];
    }

    @Override
    public long stepsPerEpoch() {
      return 1;
    }
  }

  private static Block head() {
    return Linear.builder().setUnits(1).optBias(false).build();
  }

  @Test
  void a_head_with_a_gradient_of_zeros_decays_and_an_unused_one_does_not() {
    try (Simulation simulation = Simulation.seeded(1);
        TorchModel<float[][]> model =
            TorchModel.of(
                () -> new ParallelBlock(List::getFirst, List.of(head(), head())),
                new Shape(2, 2),
                (network, rows, arrays) ->
                    new TorchLoss(network.apply(arrays.create(rows)).sum(), rows.length))) {
      TrainingOptions options = TrainingOptions.of("tagger", model.name("v1"), 2, 1);
      Optimizer optimizer = Optimizer.adamW(AdamOptions.of(0.5, 1));
      TrainingMaster master =
          TrainingMaster.builder(simulation.environment(MASTER), options, optimizer)
              .initial(new float[] {1_024, 1_024, 1_024, 1_024})
              .steps(STEPS)
              .open();
      Environment worker = simulation.environment(NodeId.of("worker"));
      worker.transport().setPeer(MASTER, SimNode.addressOf(MASTER));
      TrainingWorker.builder(worker, options, model.gradient(), new Zeros())
          .parameters(model.size())
          .master(MASTER)
          .open();

      assertThat(simulation.await(master.report(), Duration.ofMinutes(1)).parameters())
          .containsExactly(1, 1, 1_024, 1_024);
    }
  }
}
