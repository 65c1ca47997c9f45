package io.quorate.parquet;

import static org.assertj.core.api.Assertions.assertThat;

import io.quorate.replication.data.DataFolder;
import io.quorate.replication.data.IndexedFormat;
import java.io.IOException;
import java.nio.file.Path;
import java.util.ArrayList;
import java.util.List;
import java.util.OptionalDouble;
import java.util.Random;
import org.apache.parquet.column.ParquetProperties.WriterVersion;
import org.apache.parquet.example.data.Group;
import org.apache.parquet.example.data.simple.SimpleGroup;
import org.apache.parquet.hadoop.ParquetWriter;
import org.apache.parquet.hadoop.example.ExampleParquetWriter;
import org.apache.parquet.io.LocalOutputFile;
import org.apache.parquet.schema.MessageType;
import org.apache.parquet.schema.MessageTypeParser;
import org.junit.jupiter.api.io.TempDir;
import org.junit.jupiter.params.ParameterizedTest;
import org.junit.jupiter.params.provider.CsvSource;

/** Compares numbers that are decoded in batches with those that Parquet's own writer was given. */
class NumberColumnsTest {
  private static final List<String> COLUMNS = List.of("i", "l", "f", "d", "v");
  private static final MessageType SCHEMA =
      MessageTypeParser.parseMessageType(
          """
          message rows {
            required int32 i;
            optional int64 l;
            optional float f;
            optional double d;
            required group v (LIST) { repeated group list { optional float element; } }
          }\
          """);
  private static final int ROWS = 5_000;

  @TempDir Path directory;
  private final Random random = new Random(1);
  private final List<List<OptionalDouble>> written = new ArrayList<>();

  /** Has runs of equal values, and stretches with no, few and only nulls. */
  private Group row(int number) {
    int value = number / 100 % 3 == 0 ? number / 100 : random.nextInt(600) - 300;
    boolean isNull = random.nextInt(10) < List.of(0, 0, 1, 10).get(number / 170 % 4);
    Group row = new SimpleGroup(SCHEMA).append("i", value);
    if (!isNull) {
      row.append("l", (long) value << 33).append("f", value / 7f).append("d", value / 7.0);
    }
    OptionalDouble none = OptionalDouble.empty();
    List<OptionalDouble> cells =
        new ArrayList<>(
            List.of(
                OptionalDouble.of(value),
                isNull ? none : OptionalDouble.of((double) ((long) value << 33)),
                isNull ? none : OptionalDouble.of(value / 7f),
                isNull ? none : OptionalDouble.of(value / 7.0)));
    Group list = row.addGroup("v");
    for (int left = number % 10 == 0 ? random.nextInt(200) : 0; left > 0; left--) {
      Group element = list.addGroup("list");
      float item = random.nextInt(100) == 0 ? Float.NaN : random.nextInt(50);
      if (!Float.isNaN(item)) {
        element.append("element", item);
      }
      cells.add(OptionalDouble.of(item));
    }
    written.add(cells);
    return row;
  }

  private static List<OptionalDouble> cellsOf(ParquetRow row) {
    List<OptionalDouble> cells = new ArrayList<>();
    COLUMNS.subList(0, 4).forEach(column -> cells.add(row.optionalNumber(column)));
    for (float item : row.floats("v")) {
      cells.add(OptionalDouble.of(item));
    }
    return cells;
  }

  @ParameterizedTest
  @CsvSource({"PARQUET_1_0, true", "PARQUET_1_0, false", "PARQUET_2_0, true", "PARQUET_2_0, false"})
  void rows_are_equal_from_any_start_and_after_any_release_of_the_pages(
      WriterVersion version, boolean hasDictionary) throws IOException {
    try (ParquetWriter<Group> out =
        ExampleParquetWriter.builder(new LocalOutputFile(directory.resolve("part.parquet")))
            .withType(SCHEMA)
            .withWriterVersion(version)
            .withDictionaryEncoding(hasDictionary)
            .withPageRowCountLimit(900)
            .withRowGroupRowCountLimit(3_000)
            .build()) {
      for (int number = 0; number < ROWS; number++) {
        out.write(row(number));
      }
    }
    ParquetFormat<List<OptionalDouble>> format =
        ParquetFormat.of(COLUMNS, NumberColumnsTest::cellsOf);

    for (int first = 0; first < ROWS; first += 1 + random.nextInt(1_000)) {
      List<List<OptionalDouble>> read = new ArrayList<>();
      try (IndexedFormat.Reader<List<OptionalDouble>> reader =
          format.read(DataFolder.of(directory), "part.parquet", first)) {
        for (int number = first; number < ROWS; number++) {
          read.add(reader.next().orElseThrow());
          if (random.nextInt(300) == 0) {
            reader.trim(0);
          }
        }
        assertThat(reader.next()).isEmpty();
      }
      assertThat(read).isEqualTo(written.subList(first, ROWS));
    }
  }
}
