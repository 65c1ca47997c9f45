package io.quorate.pytorch;

import static io.quorate.core.Blocking.await;

import ai.djl.ndarray.types.Shape;
import ai.djl.nn.Activation;
import ai.djl.nn.SequentialBlock;
import ai.djl.nn.core.Linear;
import io.quorate.core.Environment;
import io.quorate.replication.training.AdamOptions;
import io.quorate.replication.training.BatchSource;
import io.quorate.replication.training.Optimizer;
import io.quorate.replication.training.TrainingMaster;
import io.quorate.replication.training.TrainingOptions;
import io.quorate.replication.training.TrainingWorker;
import io.quorate.resilience.serving.Model;
import io.quorate.resilience.serving.Tensor;
import java.nio.file.Files;
import java.util.List;
import java.util.SplittableRandom;

/** Learns which points lie within a circle. */
public final class Circle {
  record Points(float[][] places, long[] inside) {}

  /** Random points; a real job reads files with FileBatches. */
  static final class Sample implements BatchSource<Points> {
    @Override
    public Points batch(long epoch, long step, int shard, int shards) {
      SplittableRandom random = new SplittableRandom(step * shards + shard);
      Points points = new Points(new float[64][2], new long[64]);
      for (int i = 0; i < 64; i++) {
        float x = points.places[i][0] = (float) random.nextDouble(-1, 1);
        float y = points.places[i][1] = (float) random.nextDouble(-1, 1);
        points.inside[i] = x * x + y * y < 0.5 ? 1 : 0;
      }
      return points;
    }

    @Override
    public long stepsPerEpoch() {
      return 1_000;
    }
  }

  public static void main(String[] args) throws Exception {
    TorchModel<Points> circle =
        TorchModel.of(
            () ->
                new SequentialBlock()
                    .add(Linear.builder().setUnits(16).build())
                    .add(Activation::relu)
                    .add(Linear.builder().setUnits(2).build()),
            new Shape(64, 2),
            (network, points, arrays) ->
                TorchLoss.crossEntropy(
                    network.apply(arrays.create(points.places)), arrays.create(points.inside)));
    TrainingOptions job = TrainingOptions.of("circle", circle.exactName("v1"), 4, 42);

    List<Environment> nodes =
        Environment.local(Files.createTempDirectory("circle"), "master", "worker-1", "worker-2");
    TrainingMaster master =
        TrainingMaster.builder(nodes.get(0), job, Optimizer.adam(AdamOptions.of(0.02, 0)))
            .initial(circle.initial(42))
            .steps(300)
            .open();
    for (Environment node : nodes.subList(1, 3)) {
      TrainingWorker.builder(node, job, circle.gradient(), new Sample())
          .parameters(circle.size())
          .master(nodes.get(0).self())
          .open();
    }
    float[] trained = await(master.report()).parameters();

    try (Model<Tensor, Tensor> model = circle.open(trained, List.of())) {
      for (Tensor scores : model.predict(List.of(Tensor.row(0, 0.1f), Tensor.row(0.9f, -0.8f)))) {
        float[] score = scores.floats();
        System.out.println(score[1] > score[0] ? "inside" : "outside");
      }
    }
    nodes.forEach(Environment::close);
    circle.close();
  }
}
