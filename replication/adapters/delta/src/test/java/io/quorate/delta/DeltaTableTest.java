package io.quorate.delta;

import static io.quorate.core.Blocking.await;
import static org.assertj.core.api.Assertions.assertThat;
import static org.assertj.core.api.Assertions.assertThatThrownBy;

import io.quorate.core.Environment;
import io.quorate.parquet.ParquetFormat;
import io.quorate.parquet.ParquetRow;
import io.quorate.python.Python;
import io.quorate.replication.data.DataFolder;
import io.quorate.replication.data.ExampleFormat;
import io.quorate.replication.data.FileBatchOptions;
import io.quorate.replication.data.FileBatches;
import io.quorate.replication.data.IndexedFormat;
import java.io.IOException;
import java.io.InputStream;
import java.nio.file.Files;
import java.nio.file.Path;
import java.util.ArrayList;
import java.util.List;
import java.util.Map;
import java.util.stream.Collectors;
import org.junit.jupiter.api.BeforeAll;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.api.io.TempDir;
import org.junit.jupiter.params.ParameterizedTest;
import org.junit.jupiter.params.provider.CsvSource;

/**
 * Delta tables, compared with the rows that delta-rs reads.
 *
 * <p>delta-rs writes seven versions of a table. The test writes the logs for deletion vectors and
 * column mapping itself, and delta-rs reads them too.
 */
class DeltaTableTest {
  @TempDir static Path tables;
  @TempDir Path state;

  @BeforeAll
  static void write() throws Exception {
    Python.require("deltalake", "pyarrow");
    Python.run("tables.py", tables);
  }

  private static DeltaTable table(String name) throws IOException {
    return DeltaTable.of(DataFolder.of(tables.resolve(name)));
  }

  private static String cell(ParquetRow row, String column) {
    if (row.isNull(column)) {
      return "null";
    }
    return column.equals("id") ? Long.toString(row.integer(column)) : row.text(column);
  }

  /** The sorted rows of one epoch, as a worker reads them whose job began at {@code version}. */
  private List<String> epoch(DataFolder table, int version, List<String> columns)
      throws IOException {
    ParquetFormat<String> format =
        ParquetFormat.of(
            columns,
            row ->
                columns.stream()
                    .map(column -> cell(row, column))
                    .collect(Collectors.joining("\t")));
    try (Environment node = Environment.local(state, "worker").get(0);
        FileBatches<String> latest =
            FileBatches.open(node, table, format, FileBatchOptions.of(20, 3, 1).withWindow(64))
                .join()) {
      FileBatches<String> batches =
          latest.pinnedTo(
              Map.of("pinned.version", Integer.toString(version), "pinned.interleave", "128"));
      List<String> rows = new ArrayList<>();
      for (int step = 0; step < batches.stepsPerEpoch(); step++) {
        for (int shard = 0; shard < 3; shard++) {
          rows.addAll(batches.batch(0, step, shard, 3));
        }
      }
      return rows.stream().sorted().toList();
    }
  }

  @ParameterizedTest(name = "after {3}")
  @CsvSource({
    "history, 0, 1000, the first write",
    "history, 1, 600, a delete",
    "history, 2, 600, an update",
    "history, 3, 500, an overwrite and a checkpoint",
    "history, 4, 600, a new column",
    "history, 5, 600, a compaction",
    "history, 6, 399, another delete",
    "vectors, 0, 615, a deletion vector",
    "mapped, 0, 500, a rename",
    "void, 0, 10, a column of the type void",
    "void, 1, 20, a checkpoint with such a column"
  })
  void the_rows_equal_those_of_delta_rs(String name, int version, int rows, String change)
      throws IOException {
    List<String> expected = Files.readAllLines(tables.resolve(name + "-" + version + ".txt"));

    assertThat(
            epoch(
                table(name).matching("**.parquet"),
                version,
                List.of(expected.get(0).split("\t", -1))))
        .as(change)
        .hasSize(rows)
        .isEqualTo(expected.stream().skip(1).sorted().toList());
  }

  @Test
  void without_the_adapter_the_table_is_refused() {
    assertThatThrownBy(() -> epoch(DataFolder.of(tables.resolve("history")), 0, List.of("id")))
        .hasMessageContainingAll("Delta Lake", "quorate-delta", "quorate-spark");
  }

  @Test
  void a_folder_that_would_hide_the_deleted_rows_is_refused() throws IOException {
    DeltaTable table = table("vectors");
    DataFolder wrapper =
        new DataFolder() {
          @Override
          public List<String> files() {
            return table.files();
          }

          @Override
          public long bytes(String file) throws IOException {
            return table.bytes(file);
          }

          @Override
          public InputStream open(String file, long from) throws IOException {
            return table.open(file, from);
          }
        };

    assertThatThrownBy(() -> epoch(wrapper, 0, List.of("id")))
        .hasMessageContaining("has deleted rows: pass the DeltaTable itself");
  }

  @Test
  void a_missing_table_version_or_column_is_named() {
    assertThatThrownBy(() -> table("none")).hasMessageContaining("none is not a Delta table");
    assertThatThrownBy(() -> table("history").atVersion(99))
        .isInstanceOf(IOException.class)
        .hasMessageContainingAll("history", "version 99");
    assertThatThrownBy(() -> epoch(table("mapped"), 0, List.of("name")))
        .hasMessageContaining("there is no column name, only [id, site]");
  }

  @ParameterizedTest
  @CsvSource({
    "'[\"columnMapping\"]', '[\"columnMapping\", \"futureFeature\"]', futureFeature",
    "part.parquet, file:/elsewhere/part.parquet, only relative paths within the table",
    "'mode\": \"name', 'mode\": \"id', column mapping by id"
  })
  void an_unsupported_log_is_refused(String text, String replacement, String reason)
      throws IOException {
    String first = "_delta_log/00000000000000000000.json";
    Files.createDirectories(state.resolve(first).getParent());
    Files.writeString(
        state.resolve(first),
        Files.readString(tables.resolve("mapped/" + first)).replace(text, replacement));

    assertThatThrownBy(() -> DeltaTable.of(DataFolder.of(state)))
        .isInstanceOf(IOException.class)
        .hasMessageContaining(reason);
  }

  @Test
  void the_example_of_the_manual_reads_the_latest_version() throws IOException {
    Path folder = tables.resolve("history");
    FileBatchOptions options = FileBatchOptions.of(1_000, 1, 1);
    try (Environment environment = Environment.local(state, "worker").get(0)) {
      DeltaTable table = DeltaTable.of(DataFolder.of(folder));
      ExampleFormat<Long> format = ParquetFormat.of(List.of("id"), row -> row.integer("id"));
      FileBatches<Long> ids = await(FileBatches.open(environment, table, format, options));

      try (ids) {
        assertThat(ids.batch(0, 0, 0, 1)).hasSize(399).noneMatch(id -> id % 3 == 0);
      }
    }
  }

  @ParameterizedTest
  @CsvSource({
    "day=2026-*/**, 1 3 5 7 9",
    "day=2025-01-02 00:00:00/**, 0 2 4 6 8",
    "day=2025-01-02%2000%3A00%3A00.000000/**, 0 2 4 6 8",
    "*/site=a b/*, 0 5",
    "*/site=a%20b/*, 0 5",
    "*/site=x/y=1/*, 1 6",
    "*/site=zürich/*, 3 8",
    "*/site=__HIVE_DEFAULT_PARTITION__/*, 4 9"
  })
  void a_pattern_selects_by_the_values_in_the_log(String pattern, String ids) throws IOException {
    assertThat(epoch(table("scattered").matching(pattern), 0, List.of("id")))
        .containsExactly(ids.split(" ", -1));
  }

  @Test
  void widened_dates_are_timestamps_and_a_mapped_struct_is_refused_only_if_it_is_read()
      throws IOException {
    DeltaTable table = table("widened");
    ParquetFormat<String> format =
        ParquetFormat.of(List.of("seen"), row -> row.instant("seen") + " " + row.integer("seen"));

    assertThat(format.summarize(table, "part.parquet").kinds()).containsEntry("seen", "timestamps");
    try (IndexedFormat.Reader<String> reader = format.read(table, "part.parquet", 0)) {
      assertThat(reader.next()).contains("1970-01-02T00:00:00Z 86400000000");
    }
    assertThatThrownBy(() -> epoch(table, 0, List.of("user.age")))
        .hasMessageContaining("within a struct");
  }
}
