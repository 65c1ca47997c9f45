package io.quorate.replication.data;

import static org.assertj.core.api.Assertions.assertThat;
import static org.assertj.core.api.Assertions.assertThatThrownBy;

import io.quorate.core.Environment;
import io.quorate.core.NodeId;
import io.quorate.core.sim.Simulation;
import io.quorate.core.storage.StorageFile;
import java.io.ByteArrayOutputStream;
import java.io.UncheckedIOException;
import java.nio.ByteBuffer;
import java.nio.charset.StandardCharsets;
import java.nio.file.Files;
import java.nio.file.Path;
import java.time.Duration;
import java.util.ArrayList;
import java.util.Arrays;
import java.util.LinkedHashMap;
import java.util.List;
import java.util.Map;
import org.junit.jupiter.api.AfterEach;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.api.io.TempDir;

/** Files as programs and people save them are read completely, or rejected with the reason. */
class DataInputTest {
  private static final FileBatchOptions OPTIONS = FileBatchOptions.of(100, 1, 42);
  private static final ExampleFormat<String> LINES = ExampleFormat.lines(line -> line);
  private static final ExampleFormat<List<String>> ROWS =
      ExampleFormat.csv(',', false, cells -> cells);

  private final Simulation sim = Simulation.seeded(1);
  private final Environment environment = sim.node(NodeId.of("a"), env -> env).service();

  @AfterEach
  void close() {
    sim.close();
  }

  private <E> FileBatches<E> open(
      DataFolder folder, ExampleFormat<E> format, FileBatchOptions options) {
    return sim.await(
        FileBatches.open(environment, folder, format, options), Duration.ofSeconds(10));
  }

  private <E> List<E> read(String text, ExampleFormat<E> format) {
    return open(new MemoryFolder().with("a", text), format, OPTIONS).batch(0, 0, 0, 1);
  }

  private void assertRefused(byte[] file, ExampleFormat<?> format, String... reasons) {
    MemoryFolder folder = new MemoryFolder();
    folder.files.put("data.csv", file);
    assertThatThrownBy(() -> open(folder, format, OPTIONS))
        .cause()
        .message()
        .startsWith("data.csv")
        .contains(reasons);
  }

  private static byte[] utf8(String text) {
    return text.getBytes(StandardCharsets.UTF_8);
  }

  @Test
  void all_parts_of_a_gzip_file_are_read_from_any_folder() {
    ByteArrayOutputStream day = new ByteArrayOutputStream();
    for (int minute = 0; minute < 500; minute++) {
      String text = minute + "\n" + "x".repeat(minute) + "\n";
      day.writeBytes(new MemoryFolder().withGzip("part", text).files.get("part"));
    }
    environment.storage().createDirectories("data");
    try (StorageFile file = environment.storage().create("data/day.gz")) {
      file.write(0, ByteBuffer.wrap(day.toByteArray()));
    }
    MemoryFolder memory = new MemoryFolder();
    memory.files.put("day.gz", day.toByteArray());

    DataFolder stored = DataFolder.in(environment.storage(), "data");
    assertThat(open(stored, LINES, OPTIONS).index().examples()).isEqualTo(999);
    assertThat(open(memory, LINES, OPTIONS).index().examples()).isEqualTo(999);

    day.write(0);
    memory.files.put("day.gz", day.toByteArray());
    assertThat(open(memory, LINES, OPTIONS).index().examples()).isEqualTo(999);
    byte[] damaged = memory.files.get("day.gz").clone();
    damaged[damaged.length - 6]++;
    assertRefused(damaged, LINES, "damaged gzip: checksum does not match");
    day.writeBytes(utf8("text"));
    assertRefused(day.toByteArray(), LINES, "line 1001 on: damaged gzip: unexpected data");
  }

  @Test
  void a_quote_within_a_cell_is_a_character() {
    assertThat(read("guard,6'2\" tall\ncentre,left\n\"a\"\"b\",7'1\"\nx,\"\"\n", ROWS))
        .containsExactlyInAnyOrder(
            List.of("guard", "6'2\" tall"),
            List.of("centre", "left"),
            List.of("a\"b", "7'1\""),
            List.of("x", ""));
  }

  @Test
  void a_quote_that_is_never_closed_does_not_leave_out_the_rest() {
    byte[] file = utf8("a,b\nc,\"d\ne,f\ng,h\n");

    assertRefused(file, ROWS, "line 2: a quote is never closed");
    MemoryFolder folder = new MemoryFolder().with("x", "1,\"a\n2,b\n3,\"c\"\n4,d\n");
    assertThatThrownBy(() -> open(folder, ROWS, OPTIONS.withMaxBroken(2)))
        .hasStackTraceContaining("x line 1: a quote inside an unquoted cell");
    assertThat(open(folder, ROWS, OPTIONS.withMaxBroken(3)).index().broken()).isEqualTo(3);
  }

  @Test
  void a_space_before_quotes_does_not_part_a_cell() {
    assertThat(read("1, \"a\"\n", ROWS)).containsExactly(List.of("1", " \"a\""));
    assertRefused(utf8("1, \"a, b\"\n"), ROWS, "line 1: a space before an opening quote");
  }

  @Test
  void lines_may_end_as_on_any_system() {
    for (String end : List.of("\n", "\r\n", "\r")) {
      String text = "1,a" + end + end + "2,\"b" + end + "c\"" + end + "3,d";
      assertThat(read(text, ROWS))
          .containsExactlyInAnyOrder(
              List.of("1", "a"), List.of("2", "b" + end + "c"), List.of("3", "d"));
      assertThat(read("{1}" + end + "{2}" + end, LINES)).containsExactlyInAnyOrder("{1}", "{2}");
    }
  }

  @Test
  void a_line_that_names_the_separator_is_no_row() {
    ExampleFormat<List<String>> headed = ExampleFormat.csv(';', true, cells -> cells);

    assertThat(read("sep=;\r\nname;age\r\nada;36\r\n", headed))
        .containsExactly(List.of("ada", "36"));
    assertThat(read("\ufeff\"sep=;\"\nname;age\nada;36\n", headed))
        .containsExactly(List.of("ada", "36"));
    assertRefused(
        utf8("sep=,\nname,age\n"), headed, "declares the separator \",\", expected" + " \";\"");
  }

  @Test
  void files_of_other_kinds_are_refused_by_name() {
    Map<String, byte[]> files = new LinkedHashMap<>();
    files.put("Zstandard", new byte[] {0x28, (byte) 0xb5, 0x2f, (byte) 0xfd, 4});
    files.put("bzip2", utf8("BZh91AY&SY"));
    files.put("xz", new byte[] {(byte) 0xfd, '7', 'z', 'X', 'Z', 0, 0});
    files.put("a zip archive or a workbook", utf8("PK\u0003\u0004"));
    files.put("UTF-32", new byte[] {(byte) 0xff, (byte) 0xfe, 0, 0, 'a', 0, 0, 0});
    files.put("zero bytes", utf8("name,\0\0age\n"));
    files.put("tar archive", utf8("part.csv" + "\0".repeat(249) + "ustar\0"));

    files.forEach((kind, bytes) -> assertRefused(bytes, ROWS, kind));
    assertThat(read("BZhours,PAR1,PK\n", ROWS)).hasSize(1);
    ExampleFormat<String> own =
        (bytes, start) -> new LineReader<>(bytes, new FilePosition(1, 1), line -> line);
    assertThat(read("PK\u0003\u0004", own)).hasSize(1);
  }

  @Test
  void a_line_that_breaks_the_parser_is_one_broken_line() {
    String cells = "1,".repeat(1 << 20) + "1";
    MemoryFolder folder = new MemoryFolder().with("a", "1,2\n" + cells + "\n3,4\n");
    assertThat(open(folder, ROWS, OPTIONS.withMaxBroken(1)).index().examples()).isEqualTo(2);
    assertRefused(utf8(cells), ROWS, "data.csv line 1: more than 1048576 cells");

    ExampleFormat<String> recursive =
        ExampleFormat.lines(line -> {
          if (line.startsWith("[[")) {
            throw new StackOverflowError();
          }
          return line;
        });
    assertRefused(utf8("[]\n[[\n"), recursive, "data.csv line 2: ", "StackOverflowError");
  }

  @Test
  void a_link_without_a_target_is_named(@TempDir Path directory) throws Exception {
    Files.writeString(directory.resolve("part-1"), "1\n");
    Files.createDirectory(directory.resolve(".cache"));
    Files.createSymbolicLink(directory.resolve(".cache/x"), directory.resolve("gone"));
    assertThat(open(DataFolder.of(directory), LINES, OPTIONS).index().examples()).isOne();

    Files.createSymbolicLink(directory.resolve("part-2"), directory.resolve("gone"));

    assertThatThrownBy(() -> open(DataFolder.of(directory), LINES, OPTIONS))
        .cause()
        .hasMessageContaining("a link to a file that does not exist")
        .hasMessageContaining("part-2");
  }

  @Test
  void a_file_that_is_gone_is_named_with_the_reason(@TempDir Path directory) throws Exception {
    Files.writeString(directory.resolve("part-0"), "a\nb\n");
    FileBatches<String> batches = open(DataFolder.of(directory), LINES, OPTIONS);
    Files.delete(directory.resolve("part-0"));

    assertThatThrownBy(() -> batches.batch(0, 0, 0, 1))
        .isInstanceOf(UncheckedIOException.class)
        .hasMessage("part-0: no such file: " + directory.resolve("part-0"));
  }

  @Test
  void a_cut_gzip_file_is_refused() {
    byte[] whole = new MemoryFolder().withGzip("a", "1\n2\n").files.get("a");
    for (int length = 2; length < whole.length; length++) {
      assertRefused(Arrays.copyOf(whole, length), LINES, "damaged gzip: the file ends early");
    }
  }

  @Test
  void cells_are_found_by_the_names_of_their_columns_in_every_part_of_a_file() {
    StringBuilder rows = new StringBuilder("\ufeffname,age,\n");
    for (int i = 0; i < 40_000; i++) {
      rows.append("\"Lovelace, Ada, Countess of\",").append(i).append(",\n");
    }
    MemoryFolder folder = new MemoryFolder().with("a", rows.toString());
    folder.withGzip("b.gz", "age,name\n40000,Grace\n");
    ExampleFormat<Integer> ages =
        ExampleFormat.csvByName(
            ',',
            row -> {
              assertThat(row.text("name")).isIn("Lovelace, Ada, Countess of", "Grace");
              return (int) row.number("age");
            });
    FileBatches<Integer> batches = open(folder, ages, FileBatchOptions.of(8_000, 8, 1));

    List<Integer> all = new ArrayList<>();
    for (int shard = 0; shard < 8; shard++) {
      all.addAll(batches.batch(0, 0, shard, 8));
    }
    assertThat(batches.index().files().get(0).marks()).hasSizeGreaterThan(1);
    assertThat(all).hasSize(40_001).doesNotHaveDuplicates();
  }

  @Test
  void a_row_that_does_not_fit_the_names_is_refused() {
    ExampleFormat<Double> ages = ExampleFormat.csvByName(',', row -> row.number("age"));

    assertRefused(utf8("name,age\nada\n"), ages, "line 2: expected 2 cells as in the first line");
    assertRefused(utf8("name,age\nada,\n"), ages, "line 2: column age is empty: read it with");
    assertRefused(utf8("name,age\nada,\"1,500\"\n"), ages, "may separate decimals or thousands");
    assertRefused(utf8("name,Old\nada,1\n"), ages, "no column age, only [name, Old]");
    assertRefused(utf8("age,age\n1,1\n"), ages, "two columns have the name age");
  }

  @Test
  void a_pattern_selects_files() {
    MemoryFolder folder =
        new MemoryFolder().with("a.csv", "1\n").with("day/b.csv", "2\n").with("notes.txt", "x\n");

    assertThat(open(folder.matching("*.csv"), LINES, OPTIONS).index().examples()).isOne();
    assertThat(open(folder.matching("**.csv"), LINES, OPTIONS).index().examples()).isEqualTo(2);
    assertThatThrownBy(() -> open(folder.matching("*.json"), LINES, OPTIONS))
        .hasStackTraceContaining("that match *.json");
  }

  @Test
  void long_examples_stay_within_the_bytes_and_keep_their_order() {
    StringBuilder text = new StringBuilder();
    for (int i = 0; i < 600; i++) {
      text.append(i).append("x".repeat(i % 7 * 300)).append('\n');
    }
    MemoryFolder folder = new MemoryFolder().with("a", text.toString());
    FileBatchOptions options = FileBatchOptions.of(16, 2, 42).withMaxBytes(Long.MAX_VALUE);
    FileBatches<String> whole = open(folder, LINES, options);
    FileBatches<String> bounded = open(folder, LINES, options.withMaxBytes(40_000));

    for (long step = 0; step < whole.stepsPerEpoch(); step++) {
      for (int shard = 0; shard < 2; shard++) {
        assertThat(bounded.batch(0, step, shard, 2)).isEqualTo(whole.batch(0, step, shard, 2));
        assertThat(bounded.bytesInMemory()).isLessThanOrEqualTo(40_000);
      }
    }
  }
}
