package io.quorate.pytorch;

import static io.quorate.core.Blocking.await;

import ai.djl.ndarray.types.Shape;
import ai.djl.nn.Activation;
import ai.djl.nn.SequentialBlock;
import ai.djl.nn.core.Linear;
import io.quorate.consensus.cluster.Cluster;
import io.quorate.core.Environment;
import io.quorate.replication.training.AdamOptions;
import io.quorate.replication.training.BatchSource;
import io.quorate.replication.training.Optimizer;
import io.quorate.replication.training.TrainingJob;
import io.quorate.replication.training.TrainingMaster;
import io.quorate.replication.training.TrainingOptions;
import io.quorate.replication.training.TrainingWorker;
import io.quorate.resilience.serving.Model;
import io.quorate.resilience.serving.Tensor;
import java.nio.file.Files;
import java.util.ArrayList;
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
    TrainingOptions options = TrainingOptions.of("circle", circle.exactName("v1"), 4, 42);

    List<Cluster> nodes = Cluster.local(Files.createTempDirectory("circle"), 2, "a", "b");
    List<TrainingJob> jobs = new ArrayList<>();
    for (Cluster cluster : nodes) { // In a service, each node is a process.
      Environment node = cluster.environment();
      var master = TrainingMaster.builder(node, options, Optimizer.adam(AdamOptions.of(0.02, 0)));
      var worker = TrainingWorker.builder(node, options, circle.gradient(), new Sample());
      master.initial(circle.initial(42)).run(1).steps(300);
      jobs.add(TrainingJob.open(cluster, options, master, worker.parameters(circle.size())));
    }
    float[] trained = await(jobs.getFirst().model()).parameters();

    try (Model<Tensor, Tensor> model = circle.open(trained, List.of())) {
      for (Tensor scores : model.predict(List.of(Tensor.row(0, 0.1f), Tensor.row(0.9f, -0.8f)))) {
        float[] score = scores.floats();
        IO.println(score[1] > score[0] ? "inside" : "outside");
      }
    }
    nodes.forEach(Cluster::close);
    circle.close();
  }
}
