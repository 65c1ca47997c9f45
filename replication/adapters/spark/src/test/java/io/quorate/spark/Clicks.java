package io.quorate.spark;

import io.quorate.replication.training.Loss;
import io.quorate.replication.training.Optimizer;
import io.quorate.replication.training.TrainingMaster;
import io.quorate.replication.training.TrainingOptions;
import io.quorate.replication.training.TrainingReport;
import java.util.Arrays;
import java.util.stream.Stream;
import org.apache.spark.SparkConf;
import org.apache.spark.api.java.JavaRDD;
import org.apache.spark.api.java.JavaSparkContext;

/** Trains on lines such as {@code 1,0.5,2.25}: whether there was a click, then two numbers. */
public class Clicks implements Job<double[]> {
  public static void main(String[] args) throws Exception {
    try (JavaSparkContext spark = new JavaSparkContext(new SparkConf().setAppName("clicks"))) {
      JavaRDD<double[]> rows = spark.textFile(args[0]).map(Clicks::parse).repartition(8).cache();
      Job<double[]> job = new Clicks();
      TrainingReport report =
          SparkTraining.run(
              rows,
              job,
              node ->
                  TrainingMaster.builder(node, job.options(), Optimizer.sgd(0.1))
                      .initial(new float[job.parameters()])
                      .steps(1_000));
      System.out.println(Arrays.toString(report.parameters()));
    }
  }

  private static double[] parse(String line) {
    return Stream.of(line.split(",")).mapToDouble(Double::parseDouble).toArray();
  }

  @Override
  public TrainingOptions options() {
    return TrainingOptions.of("clicks", "v1", 8, 1);
  }

  @Override
  public int parameters() {
    return 2;
  }

  @Override
  public int batchSize() {
    return 256;
  }

  @Override
  public Gradient<double[]> gradient() {
    return (weights, rows, sum, context) -> {
      double loss = 0;
      for (double[] row : rows) {
        double chance = 1 / (1 + Math.exp(-weights[0] * row[1] - weights[1] * row[2]));
        sum[0] += (float) ((chance - row[0]) * row[1]);
        sum[1] += (float) ((chance - row[0]) * row[2]);
        loss -= Math.log(row[0] == 1 ? chance : 1 - chance);
      }
      return new Loss(loss, rows.size());
    };
  }
}
