package io.quorate.spark;

import static org.assertj.core.api.Assertions.assertThat;

import io.quorate.core.Environment;
import io.quorate.core.NodeId;
import io.quorate.core.process.Jvm;
import io.quorate.core.scale.Scale;
import io.quorate.parquet.ParquetFormat;
import io.quorate.parquet.ParquetRow;
import io.quorate.python.Python;
import io.quorate.pytorch.TorchModel;
import io.quorate.replication.data.DataFolder;
import io.quorate.replication.data.FileBatchOptions;
import io.quorate.replication.data.FileBatches;
import io.quorate.replication.training.Optimizer;
import io.quorate.replication.training.StepStats;
import io.quorate.replication.training.TrainingListener;
import io.quorate.replication.training.TrainingMaster;
import java.io.IOException;
import java.io.OutputStream;
import java.math.BigDecimal;
import java.nio.file.Files;
import java.nio.file.Path;
import java.time.Instant;
import java.time.LocalDate;
import java.time.ZoneOffset;
import java.util.ArrayList;
import java.util.Arrays;
import java.util.Comparator;
import java.util.List;
import java.util.SplittableRandom;
import java.util.concurrent.CompletableFuture;
import java.util.concurrent.TimeUnit;
import java.util.stream.IntStream;
import org.apache.spark.ml.linalg.SQLDataTypes;
import org.apache.spark.ml.linalg.Vector;
import org.apache.spark.ml.linalg.Vectors;
import org.apache.spark.sql.Row;
import org.apache.spark.sql.RowFactory;
import org.apache.spark.sql.SparkSession;
import org.apache.spark.sql.types.StructType;
import org.junit.jupiter.api.BeforeAll;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.api.io.TempDir;

/** A partitioned table with vectors, as Spark writes it by default. */
class SparkTableTest {
  private static final int ROWS = Scale.of(15_000, 60_000);
  private static final List<String> COLUMNS =
      List.of("id", "label", "site", "day", "seen", "features", "price", "tags", "user");

  @TempDir static Path folder;
  private static Path table;

  /** The rows as Spark reads them, by their id. */
  private static List<List<Object>> reading;

  @BeforeAll
  static void write() throws IOException {
    table = folder.resolve("table");
    StructType schema =
        StructType.fromDDL(
                "id long, label int, site string, day date, seen timestamp, price decimal(20, 2),"
                    + " tags array<string>, user struct<age: int, name: string>")
            .add("features", SQLDataTypes.VectorType());
    try (SparkSession spark =
        SparkSession.builder()
            .master("local[2]")
            .config("spark.ui.enabled", "false")
            .config("spark.driver.bindAddress", "127.0.0.1")
            .config("spark.driver.host", "127.0.0.1")
            .config("spark.sql.warehouse.dir", folder.resolve("warehouse").toString())
            .config("spark.sql.datetime.java8API.enabled", "true")
            .getOrCreate()) {
      spark
          .createDataFrame(IntStream.range(0, ROWS).mapToObj(SparkTableTest::row).toList(), schema)
          .write()
          .partitionBy("day", "site", "label")
          .parquet(table.toString());
      reading =
          spark.read().parquet(table.toString()).collectAsList().stream()
              .map(SparkTableTest::values)
              .sorted(Comparator.comparing(values -> (Long) values.get(0)))
              .toList();
    }
  }

  /** The label is the index of the largest of the first three features. */
  private static Row row(int id) {
    SplittableRandom random = new SplittableRandom(id);
    double[] features = random.doubles(TableWorker.FEATURES).toArray();
    boolean sparse = id % 3 == 0;
    for (int i = 3; i < features.length; i++) {
      features[i] = sparse && random.nextBoolean() ? 0 : features[i];
    }
    Vector dense = Vectors.dense(features);
    return RowFactory.create(
        (long) id,
        Vectors.dense(Arrays.copyOf(features, 3)).argmax(),
        Arrays.asList("a b", "x/y=1+1%:", null).get(random.nextInt(3)),
        LocalDate.of(2026, 1, 1 + random.nextInt(4)),
        Instant.ofEpochSecond(random.nextInt(), 1_000L * random.nextInt(1_000_000)),
        BigDecimal.valueOf(random.nextLong(), 2),
        IntStream.range(0, id % 3).mapToObj(i -> "tag " + i).toList(),
        RowFactory.create(id % 5 == 0 ? null : id % 90, "user " + id),
        sparse ? dense.toSparse() : dense);
  }

  private static List<Object> values(Row row) {
    Row user = row.getAs("user");
    return Arrays.asList(
        row.<Long>getAs("id"),
        row.<Integer>getAs("label").longValue(),
        row.<String>getAs("site"),
        row.<LocalDate>getAs("day").atStartOfDay(ZoneOffset.UTC).toInstant(),
        row.<Instant>getAs("seen"),
        Arrays.stream(row.<Vector>getAs("features").toArray()).mapToObj(x -> (float) x).toList(),
        row.<BigDecimal>getAs("price").toPlainString(),
        List.copyOf(row.getList(row.fieldIndex("tags"))),
        user.isNullAt(0) ? null : (long) user.getInt(0),
        user.getString(1));
  }

  private static List<Object> values(ParquetRow row) {
    float[] features = row.floats("features");
    return Arrays.asList(
        row.integer("id"),
        row.integer("label"),
        row.isNull("site") ? null : row.text("site"),
        row.instant("day"),
        row.instant("seen"),
        IntStream.range(0, features.length).mapToObj(i -> features[i]).toList(),
        row.text("price"),
        row.texts("tags"),
        row.isNull("user.age") ? null : row.integer("user.age"),
        row.text("user.name"));
  }

  @Test
  void every_value_is_the_one_that_spark_reads() {
    ParquetFormat<List<Object>> format = ParquetFormat.of(COLUMNS, SparkTableTest::values);
    List<List<Object>> read = new ArrayList<>();
    try (Environment node = TableWorker.node(NodeId.of("reader"));
        FileBatches<List<Object>> batches =
            FileBatches.open(node, DataFolder.of(table), format, FileBatchOptions.of(500, 7, 1))
                .join()) {
      for (int step = 0; step < batches.stepsPerEpoch(); step++) {
        for (int shard = 0; shard < 7; shard++) {
          read.addAll(batches.batch(0, step, shard, 7));
        }
      }
    }
    read.sort(Comparator.comparing(values -> (Long) values.get(0)));

    assertThat(read.size()).isEqualTo(ROWS).isEqualTo(reading.size());
    for (int id = 0; id < ROWS; id++) {
      assertThat(read.get(id)).isEqualTo(reading.get(id));
    }
  }

  @Test
  void workers_train_on_it_through_a_kill_and_pytorch_loads_the_weights() throws Exception {
    Python.require("torch", "safetensors");
    Path script = folder.resolve("network.pt");
    Path weights = folder.resolve("network.safetensors");
    Python.run("network.py", "script", script);
    CompletableFuture<Void> allWork = new CompletableFuture<>();
    CompletableFuture<NodeId> gone = new CompletableFuture<>();
    CompletableFuture<Void> trained = new CompletableFuture<>();
    TrainingListener listener =
        new TrainingListener() {
          private int stepsAfterKill;

          @Override
          public void onStep(StepStats stats) {
            if (stats.workers() == 3) {
              allWork.complete(null);
            }
            if (gone.isDone() && ++stepsAfterKill == 400) {
              trained.complete(null);
            }
          }

          @Override
          public void onGone(NodeId worker) {
            if (worker.value().equals("worker-0") && allWork.isDone()) {
              gone.complete(worker);
            }
          }
        };
    List<Process> workers = new ArrayList<>();
    try (Environment node = TableWorker.node(TableWorker.MASTER);
        TorchModel<List<TableWorker.Example>> model = TableWorker.model(script);
        FileBatches<TableWorker.Example> batches = TableWorker.batches(node, table)) {
      TrainingMaster master =
          TrainingMaster.builder(node, TableWorker.JOB, Optimizer.adam(0.005))
              .initial(model.initial(1))
              .listener(listener)
              .open();
      for (int i = 0; i < 3; i++) {
        workers.add(start("worker-" + i, node, script));
      }
      allWork.get(3, TimeUnit.MINUTES);
      workers.get(0).destroyForcibly();
      trained.get(3, TimeUnit.MINUTES);
      master.finish();
      float[] parameters = master.report().get(1, TimeUnit.MINUTES).parameters();
      List<List<TableWorker.Example>> calibration =
          IntStream.range(0, 60).mapToObj(i -> batches.batch(0, i / 6, i % 6, 6)).toList();
      try (OutputStream out = Files.newOutputStream(weights)) {
        model.weights(parameters, calibration).write(out);
      }
    } finally {
      workers.forEach(Process::destroyForcibly);
    }

    // Guessing is right for a third of the examples.
    double accuracy = Double.parseDouble(Python.run("network.py", "load", weights).get(0));
    System.out.println("accuracy in PyTorch: " + accuracy);
    assertThat(accuracy).isGreaterThan(0.7);
  }

  private static Process start(String name, Environment master, Path script) throws IOException {
    return Jvm.quick()
        .process(
            TableWorker.class,
            name,
            master.transport().address().toString(),
            script.toString(),
            table.toString())
        .redirectOutput(ProcessBuilder.Redirect.DISCARD)
        .redirectError(ProcessBuilder.Redirect.INHERIT)
        .start();
  }
}
