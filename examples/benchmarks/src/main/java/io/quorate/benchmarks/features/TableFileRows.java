package io.quorate.benchmarks.features;

import io.quorate.core.Environment;
import io.quorate.parquet.ParquetFormat;
import io.quorate.replication.data.DataFolder;
import io.quorate.replication.data.ExampleFormat;
import io.quorate.replication.data.FileBatchOptions;
import io.quorate.replication.data.FileBatches;
import java.nio.file.Path;
import java.util.List;
import java.util.concurrent.atomic.AtomicInteger;
import java.util.stream.IntStream;

/** Measures shuffled epochs over a file of 300,000 rows with 20 numbers each. */
record TableFileRows(Environment environment, PythonTables python, Turns turns) {
  private static final List<String> COLUMNS =
      IntStream.range(0, 20).mapToObj(i -> "c" + i).toList();
  private static final int SHARDS = 2;
  private static final String UNIT = "ms of CPU";

  List<FeatureFigure> csv() throws Exception {
    Path folder = python.write("csv");
    ExampleFormat<float[]> format =
        ExampleFormat.csvByName(row -> {
          float[] numbers = new float[COLUMNS.size()];
          for (int i = 0; i < numbers.length; i++) {
            numbers[i] = (float) row.number(COLUMNS.get(i));
          }
          return numbers;
        });
    try (FileBatches<float[]> table = open(folder, format)) {
      Turns.Contender epoch = epoch(table);
      Turns.Rounds epochs = turns.compare(epoch, () -> python.read("csv"));
      Turns.Rounds openings = turns.compare(Turns.once(() -> open(folder, format).close()), epoch);
      return List.of(
          epochs.figure("an epoch of CSV", "pandas", UNIT, OperationCost::cpuMillis),
          openings.figure("opening that file", "an epoch", UNIT, OperationCost::cpuMillis));
    }
  }

  List<FeatureFigure> parquet() throws Exception {
    ExampleFormat<float[]> format =
        ParquetFormat.of(
            COLUMNS,
            row -> {
              float[] numbers = new float[COLUMNS.size()];
              for (int i = 0; i < numbers.length; i++) {
                numbers[i] = (float) row.number(COLUMNS.get(i));
              }
              return numbers;
            });
    try (FileBatches<float[]> table = open(python.write("parquet"), format)) {
      Turns.Rounds epochs = turns.compare(epoch(table), () -> python.read("parquet"));
      return List.of(
          epochs.figure(
              "an epoch of Parquet", "pyarrow with a shuffle", UNIT, OperationCost::cpuMillis));
    }
  }

  private FileBatches<float[]> open(Path folder, ExampleFormat<float[]> format) throws Exception {
    FileBatchOptions options = FileBatchOptions.of(256, SHARDS, 42);
    return FileBatches.open(environment, DataFolder.of(folder), format, options).get();
  }

  private static Turns.Contender epoch(FileBatches<float[]> table) {
    AtomicInteger epochs = new AtomicInteger();
    return Turns.once(() -> {
      int epoch = epochs.getAndIncrement();
      for (long step = 0; step < table.stepsPerEpoch(); step++) {
        for (int shard = 0; shard < SHARDS; shard++) {
          table.batch(epoch, step, shard, SHARDS);
        }
      }
    });
  }
}
