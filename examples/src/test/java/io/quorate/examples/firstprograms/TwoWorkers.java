package io.quorate.examples.firstprograms;

import static io.quorate.core.Blocking.await;

import io.quorate.core.Environment;
import io.quorate.replication.training.*;
import java.nio.file.Files;

/** Two workers learn y = 3x + 1 from four points, one in each shard. A third node leads them. */
final class TwoWorkers implements BatchSource<Integer> {
  public Integer batch(long epoch, long step, int shard, int shards) {
    return shard;
  }

  public long stepsPerEpoch() {
    return 1;
  }

  /** Adds the derivatives of the error at x by the slope and the intercept of the line. */
  static Loss gradient(float[] line, Integer x, float[] sum, StepContext context) {
    float error = line[0] * x + line[1] - (3 * x + 1);
    sum[0] += error * x;
    sum[1] += error;
    return new Loss(error * error, 1);
  }

  public static void main(String... args) throws Exception {
    var nodes = Environment.local(Files.createTempDirectory("nodes"), "a", "b", "c");
    TrainingOptions job = TrainingOptions.of("line", "v1", 4, 42);
    var lead = TrainingMaster.builder(nodes.get(0), job, Optimizer.sgd(0.1)).initial(new float[2]);
    for (Environment node : nodes.subList(1, 3)) {
      var worker = TrainingWorker.builder(node, job, TwoWorkers::gradient, new TwoWorkers());
      worker.parameters(2).master(nodes.get(0).self()).open();
    }
    float[] line = await(lead.steps(500).open().report()).parameters();
    System.out.printf(java.util.Locale.ROOT, "y = %.2f x + %.2f%n", line[0], line[1]);
    nodes.forEach(Environment::close);
  }
}
