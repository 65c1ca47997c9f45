package io.quorate.replication.data;

import static org.assertj.core.api.Assertions.assertThat;
import static org.assertj.core.api.Assertions.assertThatThrownBy;

import io.quorate.core.Environment;
import io.quorate.core.NodeId;
import io.quorate.core.sim.Simulation;
import java.nio.file.Files;
import java.nio.file.Path;
import java.time.Duration;
import java.util.ArrayList;
import java.util.List;
import java.util.TreeSet;
import java.util.stream.IntStream;
import org.junit.jupiter.api.AfterEach;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.api.io.TempDir;

/** Files that were joined, sorted or edited give each example once, or are refused. */
class EditedFilesTest {
  private static final int SHARDS = 4;

  private final Simulation sim = Simulation.seeded(1);
  private final Environment environment = sim.node(NodeId.of("a"), env -> env).service();

  @AfterEach
  void close() {
    sim.close();
  }

  private <E> FileBatches<E> open(DataFolder folder, ExampleFormat<E> format) {
    FileBatchOptions options = FileBatchOptions.of(100, SHARDS, 42);
    return sim.await(
        FileBatches.open(environment, folder, format, options), Duration.ofSeconds(10));
  }

  private static <E> List<E> epoch(FileBatches<E> batches, long epoch) {
    List<E> examples = new ArrayList<>();
    for (long step = 0; step < batches.stepsPerEpoch(); step++) {
      for (int shard = 0; shard < SHARDS; shard++) {
        examples.addAll(batches.batch(epoch, step, shard, SHARDS));
      }
    }
    return examples;
  }

  /** About 3 MB, so that shards begin within the file. */
  private static List<String> rows() {
    return IntStream.range(0, 30_000).mapToObj(i -> i + "," + "x".repeat(i * 7 % 200)).toList();
  }

  @Test
  void names_of_columns_and_empty_rows_within_a_joined_file_are_no_examples() {
    List<String> rows = rows();
    String head = "\ufeffid,text\r\n";
    String first = String.join("\r\n", rows.subList(0, 20_000));
    String second = String.join("\r\n", rows.subList(20_000, rows.size()));
    DataFolder joined =
        new MemoryFolder().with("all", head + first + "\r\n,\r\n" + head + second + "\r\n,\r\n");

    assertThat(epoch(open(joined, ExampleFormat.csvByName(',', row -> row.text("id"))), 0))
        .hasSize(rows.size())
        .doesNotContain("id", "");
    assertThat(epoch(open(joined, ExampleFormat.csv(',', true, cells -> cells.get(0))), 0))
        .hasSize(rows.size())
        .doesNotContain("id", "");
  }

  @Test
  void a_file_that_was_sorted_after_it_was_counted_is_refused() {
    MemoryFolder folder = new MemoryFolder().with("rows", String.join("\n", rows()));
    FileBatches<String> batches = open(folder, ExampleFormat.lines(line -> line));
    // Sorted, because AssertJ needs quadratic time to compare in any order.
    assertThat(epoch(batches, 0).stream().sorted().toList())
        .isEqualTo(rows().stream().sorted().toList());

    folder.with("rows", String.join("\n", new TreeSet<>(rows())));

    assertThatThrownBy(() -> epoch(batches, 5)).hasMessageContaining("rows has changed: example ");
  }

  @Test
  void the_copy_that_an_editor_keeps_is_no_data(@TempDir Path directory) throws Exception {
    Files.writeString(directory.resolve("a.txt"), "new\n");
    Files.writeString(directory.resolve("a.txt~"), "old\n");

    assertThat(epoch(open(DataFolder.of(directory), ExampleFormat.lines(line -> line)), 0))
        .containsExactly("new");
  }

  @Test
  void a_file_that_two_nodes_have_counted_is_used_once() {
    MemoryFolder folder = new MemoryFolder().with("a", "1\n2\n").with("b", "3\n");
    ExampleIndex all = open(folder, ExampleFormat.lines(line -> line)).index();
    ExampleIndex some = open(folder.with("b", "4\n5\n"), ExampleFormat.lines(x -> x)).index();

    assertThat(all.and(all).examples()).isEqualTo(3);
    assertThatThrownBy(() -> all.and(some))
        .hasMessage("b changed between two counts: 1 examples in 2 bytes, then 2 in 4");
  }

  @Test
  void another_separator_is_named() {
    MemoryFolder folder = new MemoryFolder().with("a", "id;text\n1;x\n");

    assertThatThrownBy(() -> open(folder, ExampleFormat.csvByName(',', row -> row.text("id"))))
        .hasStackTraceContaining(
            "there is no column id, only [id;text]: its cells seem to be separated by ';'");
  }
}
