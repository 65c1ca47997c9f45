package io.quorate.parquet;

import static org.assertj.core.api.Assertions.assertThat;
import static org.assertj.core.api.Assertions.assertThatThrownBy;

import io.quorate.core.Environment;
import io.quorate.python.Python;
import io.quorate.replication.data.DataFolder;
import io.quorate.replication.data.ExampleFormat;
import io.quorate.replication.data.FileBatchOptions;
import io.quorate.replication.data.FileBatches;
import java.io.IOException;
import java.lang.management.ManagementFactory;
import java.nio.file.Files;
import java.nio.file.Path;
import java.time.Instant;
import java.util.ArrayList;
import java.util.Arrays;
import java.util.Comparator;
import java.util.HexFormat;
import java.util.LinkedHashMap;
import java.util.List;
import java.util.Map;
import java.util.function.BiFunction;
import java.util.stream.Collectors;
import java.util.stream.IntStream;
import org.junit.jupiter.api.AfterAll;
import org.junit.jupiter.api.BeforeAll;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.api.io.TempDir;
import org.junit.jupiter.params.ParameterizedTest;
import org.junit.jupiter.params.provider.CsvSource;
import org.junit.jupiter.params.provider.ValueSource;

/** Files of pandas and pyarrow, compared with the reading of these tools. */
class PandasTest {
  /** Gives a value in the notation of {@code tables.py}. */
  private interface Accessor extends BiFunction<ParquetRow, String, Object> {}

  private static final Accessor NUMBER = (row, column) -> bits(row.number(column));
  private static final Accessor INSTANT = (row, column) -> nanos(row.instant(column));

  @TempDir static Path tables;
  @TempDir static Path state;
  private static Environment node;

  @BeforeAll
  static void write() throws Exception {
    Python.require("pandas", "pyarrow");
    Python.run("tables.py", tables);
    node = Environment.local(state, "worker").get(0);
  }

  @AfterAll
  static void close() {
    if (node != null) {
      node.close();
    }
  }

  private static String bits(double number) {
    return HexFormat.of().toHexDigits(Double.doubleToLongBits(number));
  }

  private static long nanos(Instant instant) {
    return instant.getEpochSecond() * 1_000_000_000 + instant.getNano();
  }

  /** All examples. Shards begin within pages, and the memory is too small to keep all pages. */
  private static <E> List<E> epoch(String table, ExampleFormat<E> format) {
    FileBatchOptions options = FileBatchOptions.of(500, 3, 1).withMaxBytes(12_000_000);
    DataFolder folder = DataFolder.of(tables.resolve(table));
    try (FileBatches<E> batches = FileBatches.open(node, folder, format, options).join()) {
      List<E> all = new ArrayList<>();
      for (int step = 0; step < batches.stepsPerEpoch(); step++) {
        for (int shard = 0; shard < 3; shard++) {
          all.addAll(batches.batch(0, step, shard, 3));
        }
      }
      return all;
    }
  }

  private static Map<String, Accessor> withId() {
    return new LinkedHashMap<>(Map.of("id", ParquetRow::integer));
  }

  private static void compare(String table, Map<String, Accessor> columns) throws IOException {
    ParquetFormat<String> format =
        ParquetFormat.of(
            List.copyOf(columns.keySet()),
            row ->
                columns.keySet().stream()
                    .map(name -> row.isNull(name) ? "null" : columns.get(name).apply(row, name))
                    .map(String::valueOf)
                    .collect(Collectors.joining("\t")));
    List<String> read = epoch(table, format);
    read.sort(Comparator.comparing(line -> Long.valueOf(line.substring(0, line.indexOf('\t')))));
    List<String> expected = Files.readAllLines(tables.resolve(table + ".txt"));

    assertThat(read.size()).isPositive().isEqualTo(expected.size());
    for (int i = 0; i < read.size(); i++) {
      assertThat(read.get(i)).isEqualTo(expected.get(i));
    }
  }

  @ParameterizedTest
  @ValueSource(strings = {"default", "second_pages", "indexed", "deltas", "int96"})
  void every_value_is_the_one_that_pyarrow_reads(String table) throws IOException {
    Map<String, Accessor> columns = withId();
    List.of("half", "score", "flag").forEach(name -> columns.put(name, NUMBER));
    columns.put("small", ParquetRow::integer);
    List.of("city", "key", "price").forEach(name -> columns.put(name, ParquetRow::text));
    columns.put("image", (row, name) -> HexFormat.of().formatHex(row.bytes(name)));
    List.of("day", "seen").forEach(name -> columns.put(name, INSTANT));
    columns.put("tags", ParquetRow::texts);
    columns.put(
        "vector",
        (row, name) -> {
          float[] values = row.floats(name);
          return IntStream.range(0, values.length).mapToObj(i -> bits(values[i])).toList();
        });
    columns.put("user.age", ParquetRow::integer);
    columns.put("user.home.zip", ParquetRow::text);
    columns.put("items.sku", (row, name) -> Arrays.toString(row.integers(name)));

    compare(table, columns);
  }

  @Test
  void files_may_mix_units_of_time_and_types_of_numbers() throws IOException {
    Map<String, Accessor> columns = withId();
    columns.put("at", INSTANT);
    columns.put("clicks", NUMBER);

    compare("units", columns);
    assertThatThrownBy(() -> epoch("units", ParquetFormat.of(List.of("at"), r -> r.integer("at"))))
        .hasMessageMatching(".*column at counts MILLIS in ms.parquet, but \\w+ in .s.parquet.*")
        .hasMessageContaining("instant");
  }

  @ParameterizedTest
  @CsvSource({
    "sorted, label, 200, 200",
    "groups, label, 200, 200",
    "sorted, name, 200, 400",
    "groups, name, 200, 400",
    "sorted, id, 0, 0",
    "sorted, rare, 0, 0",
    "shuffled, label, 0, 0",
    "shuffled, name, 0, 0"
  })
  void the_footer_shows_a_column_that_is_sorted_by_200_labels(
      String file, String column, long least, long most) throws IOException {
    DataFolder folder = DataFolder.of(tables.resolve("order"));
    ParquetFormat<ParquetRow> format = ParquetFormat.of(List.of(column), row -> row);

    assertThat(format.summarize(folder, file + ".parquet").sorted().count()).isBetween(least, most);
  }

  @Test
  void folder_names_are_columns() throws IOException {
    Map<String, Accessor> columns = withId();
    columns.put("label", ParquetRow::integer);
    columns.put("site", ParquetRow::text);

    compare("partitions", columns);
  }

  @ParameterizedTest
  @ValueSource(strings = {"floats", "pairs", "integers"})
  void the_numbered_header_of_a_csv_file_is_no_example(String table) throws IOException {
    ExampleFormat<String> format =
        ExampleFormat.csvOfNumbers(cells ->
            cells.stream()
                .map(cell -> bits(Double.parseDouble(cell)))
                .collect(Collectors.joining("\t")));

    assertThat(epoch(table, format))
        .containsExactlyInAnyOrderElementsOf(Files.readAllLines(tables.resolve(table + ".txt")));
  }

  @Test
  void a_refusal_names_the_file_the_column_and_the_remedy() throws IOException {
    assertThatThrownBy(() -> read("mixed", "user", row -> row.number("user")))
        .hasMessageContaining(
            "column user has numbers in january.parquet, but text or bytes in march.parquet");
    assertThatThrownBy(() -> read("brotli", "id", row -> row.number("id")))
        .hasMessageContainingAll("part.parquet: column id needs the codec BROTLI", "Snappy");
    assertThatThrownBy(() -> read("default", "user", row -> row.text("user")))
        .hasMessageContainingAll(
            "part.parquet", "read one of [user.age, user.home, user.home.zip]");
    assertThatThrownBy(() -> read("default", "image", row -> row.text("image")))
        .hasMessageContainingAll("part.parquet", "column image is not UTF-8: use bytes");
    assertThatThrownBy(() -> read("default", "half", row -> row.text("half")))
        .hasMessageContainingAll("part.parquet", "column half must be text", "use number");

    Files.writeString(
        Files.createDirectory(tables.resolve("cloned")).resolve("train.parquet"),
        "version https://git-lfs.github.com/spec/v1\noid sha256:00\nsize 12345\n");
    assertThatThrownBy(() -> read("cloned", "id", row -> row))
        .hasMessageContainingAll("train.parquet", "pointer of Git LFS");
    assertThatThrownBy(() -> epoch("cloned", ExampleFormat.csvLines()))
        .hasMessageContainingAll("train.parquet", "pointer of Git LFS");
  }

  private static void read(
      String table, String column, ExampleFormat.Parser<ParquetRow, ?> parser) {
    epoch(table, ParquetFormat.of(List.of(column), parser));
  }

  @ParameterizedTest
  @ValueSource(ints = {4, 64})
  void memory_does_not_grow_with_the_shards_of_a_worker(int shards) {
    ParquetFormat<Integer> format =
        ParquetFormat.of(List.of("pixels"), row -> row.bytes("pixels").length);
    FileBatchOptions options = FileBatchOptions.of(32, shards, 1).withMaxBytes(16_000_000);
    DataFolder folder = DataFolder.of(tables.resolve("large"));
    try (FileBatches<Integer> batches = FileBatches.open(node, folder, format, options).join()) {
      long before = usedBytes();
      for (int shard = 0; shard < shards; shard++) {
        assertThat(batches.batch(0, 0, shard, shards)).containsOnly(96);
      }

      assertThat(usedBytes() - before).as("for a file of 40 MB").isLessThan(24_000_000);
    }
  }

  private static long usedBytes() {
    System.gc();
    return ManagementFactory.getMemoryMXBean().getHeapMemoryUsage().getUsed();
  }

  @Test
  void durations_of_any_unit_are_read_as_pandas_reads_them() throws IOException {
    Map<String, Accessor> columns = withId();
    columns.put("wait", ParquetRow::integer);
    compare("durations", columns);
    columns.put("wait", (row, name) -> (long) row.number(name));
    compare("durations", columns);
    columns.put("wait", (row, name) -> row.duration(name).toNanos() / 1_000);
    compare("durations", columns);
  }

  @Test
  void missing_values_and_an_empty_frame_are_read() {
    ParquetFormat<String> format =
        ParquetFormat.of(
            List.of("vector", "tags", "note"),
            row ->
                Arrays.toString(row.floats("vector"))
                    + row.optionalTexts("tags").stream().map(tag -> tag.orElse("?")).toList()
                    + (row.isNull("note") ? "-" : row.text("note")));

    assertThat(epoch("gaps", format))
        .containsExactlyInAnyOrder("[1.0, NaN, 3.0][?, a]x", "[NaN][]y", "[2.0][b]-");
    assertThatThrownBy(
            () -> epoch("gaps", ParquetFormat.of(List.of("tags"), row -> row.texts("tags"))))
        .hasMessageContaining("use optionalTexts");
    assertThat(
            epoch(
                "maps",
                ParquetFormat.of(
                    List.of("scores"),
                    row ->
                        row.isNull("scores.value") + Arrays.toString(row.floats("scores.value")))))
        .containsExactly("false[NaN, 2.0]");
  }

  @Test
  void partitions_of_timestamps_are_read() throws IOException {
    Map<String, Accessor> columns = withId();
    columns.put("day", INSTANT);
    columns.put("at", INSTANT);

    compare("days", columns);
  }

  @Test
  void a_wide_table_is_read_at_many_places_only_if_it_is_sorted_or_its_job_began_so()
      throws IOException {
    ParquetFormat<Double> format =
        ParquetFormat.of(
            IntStream.range(0, 40).mapToObj(i -> "f" + i).toList(), row -> row.number("f0"));
    FileBatchOptions options = FileBatchOptions.of(250, 4, 1);
    try (FileBatches<Double> wide =
            FileBatches.open(node, DataFolder.of(tables.resolve("wide")), format, options).join();
        FileBatches<Double> ranked =
            FileBatches.open(node, DataFolder.of(tables.resolve("ranked")), format, options)
                .join()) {
      assertThat(wide.description()).contains("places=4 ");
      assertThat(ranked.description()).contains("places=128 ");
      assertThat(wide.pinnedTo(Map.of("pinned.interleave", "128")).description())
          .contains("places=128 ");
    }
  }

  @ParameterizedTest
  @CsvSource({
    "none, key, 32",
    "float, f7, 128",
    "float, key, 32",
    "integer, key, 128",
    "time, at, 128",
    "time, key, 32",
    "text, name, 128",
    "sawtooth, key, 128",
    "drift, f7, 128",
    "file, key, 128",
    "few, key, 128"
  })
  void only_a_table_that_proves_to_be_shuffled_gets_fewer_places(
      String order, String column, int interleave) {
    assertThat(description("order-" + order, column, FileBatchOptions.of(250, 4, 1)))
        .endsWith("pinned.interleave=" + interleave);
  }

  @ParameterizedTest
  @CsvSource({
    "appended, f0, false, 32",
    "appended, id, false, 128",
    "appended, id, true, 32",
    "appended, day, true, 128",
    "daily, f0, false, 32",
    "daily, day, false, 128",
    "daily, id, true, 32",
    "clicks, id, true, 32",
    "classes, f0, true, 128",
    "sorted, f0, true, 128",
    "sale, f0, true, 128",
    "campaign, f0, false, 128",
    "countries, f0, true, 32",
    "countries, price, true, 128",
    "countries, flag, true, 128",
    "countries, country, true, 128",
    "dates, date, true, 64",
    "digits, date, true, 64",
    "dates, at, true, 32",
    "dates, customer, true, 32",
    "dates, user, true, 32"
  })
  void labels_and_features_that_vary_add_places_but_ids_and_dates_beside_a_label_do_not(
      String table, String column, boolean namesLabel, int places) throws IOException {
    DataFolder folder = DataFolder.of(tables.resolve("events-" + table));
    ParquetFormat<Double> plain =
        ParquetFormat.of(List.of("label", column), row -> row.number("label"));
    FileBatchOptions options = FileBatchOptions.of(250, 4, 1);
    try (FileBatches<Double> batches =
            FileBatches.open(node, folder, namesLabel ? plain.withLabel("label") : plain, options)
                .join();
        FileBatches<Double> begun =
            FileBatches.open(node, folder, plain, options.withInterleave(128)).join()) {
      assertThat(batches.description()).contains("places=" + places + " ");

      FileBatches<Double> resumed = batches.pinnedTo(Map.of("pinned.interleave", "128"));
      assertThat(resumed.description()).isEqualTo(begun.description());
      assertThat(resumed.batch(0, 3, 1, 4)).isEqualTo(begun.batch(0, 3, 1, 4));
    }
  }

  @ParameterizedTest
  @CsvSource({
    "sale-partitions, true",
    "sale-files, true",
    "sale-groups, true",
    "steady-partitions, false",
    "steady-files, false",
    "steady-groups, false"
  })
  void a_wide_table_is_mixed_if_one_day_has_other_labels(String table, boolean isMixed) {
    List<String> columns = new ArrayList<>(List.of("label"));
    for (int i = 0; i < 20; i++) {
      columns.add("f" + i);
    }
    ParquetFormat<Double> format = ParquetFormat.of(columns, row -> row.number("label"));
    DataFolder folder = DataFolder.of(tables.resolve(table));
    try (FileBatches<Double> batches =
        FileBatches.open(node, folder, format, FileBatchOptions.of(250, 4, 1)).join()) {
      assertThat(batches.description().contains("places=128 "))
          .as(batches.description())
          .isEqualTo(isMixed);
    }
  }

  @Test
  void a_label_must_be_read() {
    assertThatThrownBy(() -> ParquetFormat.of(List.of("age"), row -> 1).withLabel("churned"))
        .hasMessage("label must be one of [age], was churned");
  }

  @Test
  void an_explicit_interleave_holds_even_if_it_equals_the_default() {
    FileBatchOptions options = FileBatchOptions.of(250, 4, 1).withInterleave(128).withMaxBroken(1);

    assertThat(description("order-none", "key", options)).contains("places=128 ");
  }

  private static String description(String table, String column, FileBatchOptions options) {
    ParquetFormat<Double> format = ParquetFormat.of(List.of("f0", column), row -> row.number("f0"));
    try (FileBatches<Double> batches =
        FileBatches.open(node, DataFolder.of(tables.resolve(table)), format, options).join()) {
      return batches.description();
    }
  }
}
