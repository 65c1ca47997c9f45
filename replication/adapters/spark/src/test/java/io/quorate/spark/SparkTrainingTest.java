package io.quorate.spark;

import static org.assertj.core.api.Assertions.assertThat;
import static org.assertj.core.api.Assertions.assertThatThrownBy;

import io.quorate.core.Environment;
import io.quorate.core.EnvironmentOptions;
import io.quorate.core.NodeId;
import io.quorate.core.transport.Address;
import io.quorate.core.transport.TransportOptions;
import io.quorate.replication.checkpoint.CheckpointOptions;
import io.quorate.replication.checkpoint.CheckpointStore;
import io.quorate.replication.training.Loss;
import io.quorate.replication.training.Optimizer;
import io.quorate.replication.training.TrainingMaster;
import io.quorate.replication.training.TrainingOptions;
import io.quorate.replication.training.TrainingReport;
import io.quorate.replication.training.TrainingWorker;
import java.nio.ByteBuffer;
import java.nio.file.Path;
import java.time.Duration;
import java.util.ArrayList;
import java.util.Collections;
import java.util.List;
import java.util.Random;
import java.util.concurrent.CompletableFuture;
import java.util.concurrent.ExecutionException;
import java.util.concurrent.TimeUnit;
import java.util.concurrent.atomic.AtomicLong;
import java.util.stream.Stream;
import org.apache.hadoop.io.DoubleWritable;
import org.apache.spark.Partition;
import org.apache.spark.SparkConf;
import org.apache.spark.SparkEnv;
import org.apache.spark.TaskContext;
import org.apache.spark.api.java.JavaRDD;
import org.apache.spark.api.java.JavaSparkContext;
import org.junit.jupiter.api.AfterAll;
import org.junit.jupiter.api.BeforeAll;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.api.io.TempDir;
import scala.Tuple2;
import scala.reflect.ClassTag;

class SparkTrainingTest {
  private static final int SHARDS = 3;
  private static final int BATCH = 16;
  private static final long STEPS = 200;

  private static JavaSparkContext spark;

  @BeforeAll
  static void start() {
    spark =
        new JavaSparkContext(
            new SparkConf()
                // Three tasks at once; a task may fail twice.
                .setMaster("local[3,3]")
                .setAppName("training")
                .set("spark.ui.enabled", "false")
                .set("spark.driver.bindAddress", "127.0.0.1")
                .set("spark.driver.host", "127.0.0.1"));
  }

  @AfterAll
  static void stop() {
    spark.close();
  }

  /** Learns {@code 2 x - 3 y + 1}. */
  private record Regression() implements Job<double[]> {
    private static final long serialVersionUID = 1;

    @Override
    public TrainingOptions options() {
      return TrainingOptions.of("regression", "v1", SHARDS, 1);
    }

    @Override
    public int parameters() {
      return 3;
    }

    @Override
    public int batchSize() {
      return BATCH;
    }

    @Override
    public Gradient<double[]> gradient() {
      return (parameters, rows, sum, context) -> gradient(parameters, rows, sum);
    }

    private static Loss gradient(float[] parameters, List<double[]> rows, float[] sum) {
      double loss = 0;
      for (double[] row : rows) {
        double error = parameters[0] * row[0] + parameters[1] * row[1] + parameters[2] - row[2];
        sum[0] += (float) (error * row[0]);
        sum[1] += (float) (error * row[1]);
        sum[2] += (float) error;
        loss += error * error;
      }
      return new Loss(loss, rows.size());
    }
  }

  private static List<double[]> rows() {
    Random random = new Random(7);
    List<double[]> rows = new ArrayList<>();
    for (int i = 0; i < 500; i++) {
      double x = random.nextDouble();
      double y = random.nextDouble();
      rows.add(new double[] {x, y, 2 * x - 3 * y + 1});
    }
    return rows;
  }

  private static TrainingReport train(JavaRDD<double[]> data) throws Exception {
    Job<double[]> job = new Regression();
    return SparkTraining.run(
        data,
        job,
        node ->
            TrainingMaster.builder(node, job.options(), Optimizer.sgd(0.5))
                .initial(new float[3])
                .steps(STEPS));
  }

  @Test
  void the_parameters_are_those_that_nodes_without_spark_find() throws Exception {
    JavaRDD<double[]> data = spark.parallelize(rows(), SHARDS).cache();
    assertThat(train(data).parameters()).containsExactly(withoutSpark(data.glom().collect()));
  }

  /** Trains on the same shards without Spark. */
  private static float[] withoutSpark(List<List<double[]>> partitions) throws Exception {
    Job<double[]> job = new Regression();
    int largest = partitions.stream().mapToInt(List::size).max().orElseThrow();
    PartitionBatchSource<double[]> batches =
        new PartitionBatchSource<>(job.options().seed(), BATCH, (largest + BATCH - 1) / BATCH);
    NodeId master = NodeId.of("master");
    try (Environment first = Environment.real(EnvironmentOptions.of(master, "plain"));
        Environment second = Environment.real(EnvironmentOptions.of(NodeId.of("w"), "plain"));
        TrainingMaster running =
            TrainingMaster.builder(first, job.options(), Optimizer.sgd(0.5))
                .initial(new float[3])
                .steps(STEPS)
                .open()) {
      second.transport().setPeer(master, first.transport().address());
      TrainingWorker worker =
          TrainingWorker.builder(second, job.options(), job.gradient(), batches)
              .parameters(3)
              .master(master)
              .open();
      batches.serve(partitions::get, worker.ended()::isDone);
      return running.report().get(1, TimeUnit.MINUTES).parameters();
    }
  }

  @Test
  void a_lost_task_costs_no_step() throws Exception {
    JavaRDD<double[]> whole = spark.parallelize(rows(), SHARDS);
    // The executor fails when partition 1 is read for the first time.
    JavaRDD<double[]> failing =
        whole.mapPartitionsWithIndex(
            (index, rows) -> {
              TaskContext task = TaskContext.get();
              if (index == 1 && task.stageId() > 0 && task.attemptNumber() == 0) {
                throw new IllegalStateException("the executor is lost");
              }
              return rows;
            },
            true);
    TrainingReport report = train(failing);
    assertThat(report.steps()).isEqualTo(STEPS);
    assertThat(report.parameters()).containsExactly(train(whole).parameters());
  }

  @Test
  void partitions_that_do_not_fit_the_job_are_refused() {
    assertThatThrownBy(() -> train(spark.parallelize(rows(), 2)))
        .isInstanceOf(IllegalArgumentException.class)
        .hasMessageContaining("data must have 3 partitions")
        .hasMessageContaining("repartition(3)");
  }

  @Test
  void data_without_rows_is_refused() {
    JavaRDD<double[]> none = spark.parallelize(rows(), SHARDS).filter(row -> false);

    assertThatThrownBy(() -> train(none))
        .isInstanceOf(IllegalArgumentException.class)
        .hasMessageContaining("all of its 3 partitions are empty");
  }

  @Test
  void a_master_that_refuses_to_start_fails_the_run_with_its_reason(@TempDir Path directory)
      throws Exception {
    Job<double[]> job = new Stored(directory.toString());
    JavaRDD<double[]> data = spark.parallelize(rows(), SHARDS);
    assertThat(trainWithCheckpoints(data, job, 0.5).steps()).isEqualTo(20);

    assertThatThrownBy(() -> trainWithCheckpoints(data, job, 0.25))
        .isInstanceOf(ExecutionException.class)
        .hasMessageContaining("0.25");

    assertThat(data.count()).as("the task slots are free again").isEqualTo(500);
  }

  /** A job whose driver has a data directory. */
  private record Stored(String directory) implements Job<double[]> {
    private static final long serialVersionUID = 1;

    @Override
    public TrainingOptions options() {
      return new Regression().options();
    }

    @Override
    public int parameters() {
      return 3;
    }

    @Override
    public int batchSize() {
      return BATCH;
    }

    @Override
    public Gradient<double[]> gradient() {
      return new Regression().gradient();
    }

    @Override
    public EnvironmentOptions driver(EnvironmentOptions node) {
      return node.withDataDirectory(Path.of(directory));
    }
  }

  private static TrainingReport trainWithCheckpoints(
      JavaRDD<double[]> data, Job<double[]> job, double rate) throws Exception {
    return SparkTraining.run(
        data,
        job,
        node ->
            TrainingMaster.builder(node, job.options(), Optimizer.sgd(rate))
                .initial(new float[3])
                .steps(20)
                .checkpoints(CheckpointStore.open(node, CheckpointOptions.in("regression"))));
  }

  @Test
  void a_spark_job_that_fails_is_reported_as_documented() {
    JavaRDD<double[]> unreadable =
        spark
            .parallelize(rows(), SHARDS)
            .map(row -> {
              throw new IllegalStateException("no such file");
            });
    assertThatThrownBy(() -> train(unreadable))
        .isInstanceOf(ExecutionException.class)
        .hasMessageContaining("the Spark job has failed")
        .hasMessageContaining("no such file");
  }

  @Test
  void with_more_partitions_than_task_slots_rows_are_not_read_in_every_step() throws Exception {
    int partitions = 3 * SHARDS;
    READ.set(0);
    JavaRDD<double[]> data =
        spark
            .parallelize(rows(), partitions)
            .map(row -> {
              READ.incrementAndGet();
              return row;
            });
    Job<double[]> job = new Sharded(partitions);
    SparkTraining.run(
        data,
        job,
        node ->
            TrainingMaster.builder(node, job.options(), Optimizer.sgd(0.5))
                .initial(new float[3])
                .steps(STEPS));
    // Once to count them, and at most once by each task.
    assertThat(READ.get()).isLessThanOrEqualTo(500L * (1 + partitions));
  }

  private static final AtomicLong READ = new AtomicLong();

  private record Sharded(int shards) implements Job<double[]> {
    private static final long serialVersionUID = 1;

    @Override
    public TrainingOptions options() {
      return TrainingOptions.of("sharded", "v1", shards, 1);
    }

    @Override
    public int parameters() {
      return 3;
    }

    @Override
    public int batchSize() {
      return BATCH;
    }

    @Override
    public Gradient<double[]> gradient() {
      return new Regression().gradient();
    }
  }

  @Test
  void a_task_carries_the_rows_of_its_own_partition_alone() {
    JavaRDD<byte[]> data = spark.parallelize(Collections.nCopies(8, new byte[100_000]), 8);
    WorkerRdd<byte[]> workers =
        new WorkerRdd<>(data.rdd(), null, NodeId.of("driver"), new Address("127.0.0.1", 1), 1);
    for (Partition partition : workers.partitions()) {
      ByteBuffer task =
          SparkEnv.get()
              .closureSerializer()
              .newInstance()
              .serialize(partition, ClassTag.apply(Partition.class));
      assertThat(task.remaining()).isBetween(100_000, 200_000);
    }
  }

  @Test
  void the_driver_listens_and_is_reached_where_spark_is() {
    SparkConf bridged =
        new SparkConf(false)
            .set("spark.driver.bindAddress", "0.0.0.0")
            .set("spark.driver.host", "10.9.9.9");
    TransportOptions defaults = TransportOptions.defaults().insecure();

    TransportOptions random = SparkTraining.behindSpark(defaults, bridged);
    assertThat(random.listen()).isEqualTo(new Address("0.0.0.0", 0));
    assertThat(random.advertise()).contains("10.9.9.9");

    TransportOptions forwarded =
        SparkTraining.behindSpark(defaults.withListen(new Address("127.0.0.1", 7400)), bridged);
    assertThat(forwarded.listen()).isEqualTo(new Address("0.0.0.0", 7400));

    TransportOptions own = defaults.withListen(new Address("10.1.1.1", 7400));
    assertThat(SparkTraining.behindSpark(own, bridged)).isEqualTo(own);

    SparkConf plain = new SparkConf(false).set("spark.driver.host", "[2001:db8::1]");
    assertThat(SparkTraining.behindSpark(defaults, plain).listen())
        .isEqualTo(new Address("2001:db8::1", 0));
  }

  @Test
  void rows_of_a_reader_that_reuses_its_object_are_copied() throws Exception {
    JavaRDD<double[]> data = spark.parallelize(rows(), SHARDS);
    double[] reused = new double[3];
    JavaRDD<double[]> overwritten =
        data.map(row -> {
          System.arraycopy(row, 0, reused, 0, row.length);
          return reused;
        });
    assertThat(train(overwritten).parameters()).containsExactly(train(data).parameters());
  }

  @Test
  void pairs_around_one_hadoop_value_do_not_all_become_the_last_row() {
    JavaRDD<Tuple2<Integer, DoubleWritable>> pairs =
        spark
            .parallelize(rows(), SHARDS)
            .mapPartitions(rows -> {
              DoubleWritable reused = new DoubleWritable();
              return Stream.iterate(0, row -> row + 1)
                  .limit(100)
                  .map(row -> {
                    reused.set(row);
                    return new Tuple2<>(row, reused);
                  })
                  .iterator();
            });
    Job<Tuple2<Integer, DoubleWritable>> job = new OnPairs();

    assertThatThrownBy(() ->
            SparkTraining.run(
                pairs,
                job,
                node ->
                    TrainingMaster.builder(node, job.options(), Optimizer.sgd(0.5))
                        .initial(new float[3])
                        .steps(2)))
        .hasStackTraceContaining("map each scala.Tuple2 to a new object");
  }

  private record OnPairs() implements Job<Tuple2<Integer, DoubleWritable>> {
    private static final long serialVersionUID = 1;

    @Override
    public TrainingOptions options() {
      return new Regression().options();
    }

    @Override
    public int parameters() {
      return 3;
    }

    @Override
    public int batchSize() {
      return BATCH;
    }

    @Override
    public Gradient<Tuple2<Integer, DoubleWritable>> gradient() {
      return (parameters, rows, sum, context) ->
          Regression.gradient(
              parameters,
              rows.stream().map(row -> new double[] {row._2().get(), 0, 0}).toList(),
              sum);
    }
  }

  @Test
  void the_gradient_has_the_context_of_its_task() throws Exception {
    Job<double[]> job = new InTask();
    TrainingReport report =
        SparkTraining.run(
            spark.parallelize(rows(), SHARDS),
            job,
            node ->
                TrainingMaster.builder(node, job.options(), Optimizer.sgd(0.5))
                    .initial(new float[3])
                    .steps(2));
    assertThat(report.steps()).isEqualTo(2);
  }

  /** Looks up the task's resources, as a gradient does to find its GPU. */
  private record InTask() implements Job<double[]> {
    private static final long serialVersionUID = 1;

    @Override
    public TrainingOptions options() {
      return new Regression().options();
    }

    @Override
    public int parameters() {
      return 3;
    }

    @Override
    public int batchSize() {
      return BATCH;
    }

    @Override
    public Gradient<double[]> gradient() {
      return (parameters, rows, sum, context) -> {
        assertThat(TaskContext.get().resourcesJMap()).isEmpty();
        return Regression.gradient(parameters, rows, sum);
      };
    }
  }

  @Test
  void a_master_of_another_job_is_refused() {
    TrainingOptions other = TrainingOptions.of("other", "v1", SHARDS, 1);
    assertThatThrownBy(() ->
            SparkTraining.run(
                spark.parallelize(rows(), SHARDS),
                new Regression(),
                node ->
                    TrainingMaster.builder(node, other, Optimizer.sgd(0.5))
                        .initial(new float[3])
                        .steps(1)))
        .isInstanceOf(IllegalArgumentException.class)
        .hasMessageContaining("its job is other, expected regression");
  }

  @Test
  void a_task_that_cannot_reach_the_driver_fails() {
    NodeId id = NodeId.of("driver");
    try (Environment driver = Environment.real(EnvironmentOptions.of(id, "another"));
        Environment task = Environment.real(EnvironmentOptions.of(NodeId.of("task"), "job"))) {
      DriverReachabilityCheck.serve(driver);
      task.transport().setPeer(id, driver.transport().address());
      assertThatThrownBy(() -> DriverReachabilityCheck.await(task, id, Duration.ZERO, () -> false))
          .hasMessageContaining("cannot reach the driver");
    }
  }

  @Test
  void a_batch_may_be_larger_than_any_partition() throws Exception {
    PartitionBatchSource<Integer> batches = new PartitionBatchSource<>(1, Integer.MAX_VALUE, 1);
    CompletableFuture<List<Integer>> batch =
        CompletableFuture.supplyAsync(() -> batches.batch(0, 0, 0, 1));
    batches.serve(index -> List.of(1, 2), batch::isDone);
    assertThat(batch.get()).containsExactlyInAnyOrder(1, 2);
  }
}
