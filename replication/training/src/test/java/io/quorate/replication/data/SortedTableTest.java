package io.quorate.replication.data;

import static org.assertj.core.api.Assertions.assertThat;

import java.io.IOException;
import java.util.ArrayList;
import java.util.List;
import java.util.SplittableRandom;
import java.util.function.IntFunction;
import java.util.stream.Collectors;
import java.util.stream.IntStream;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.params.ParameterizedTest;
import org.junit.jupiter.params.provider.ValueSource;

/** A table that is sorted by many values gets more places, or a warning. */
class SortedTableTest {
  private static final int ROWS = 20_000;
  private static final ExampleFormat<String> LINES = ExampleFormat.lines(line -> line);
  private static final FileBatchOptions OPTIONS = FileBatchOptions.of(32, 4, 1);

  private final List<String> warnings = new ArrayList<>();

  private static ExampleIndex count(ExampleFormat<?> format, int files, IntFunction<String> line)
      throws IOException {
    MemoryFolder folder = new MemoryFolder();
    for (int file = 0; file < files; file++) {
      IntStream rows = IntStream.range(file * ROWS / files, (file + 1) * ROWS / files);
      folder.with("part-" + file, rows.mapToObj(line).collect(Collectors.joining("\n")));
    }
    return new ExampleFileOpener<>(folder, format).count(0, true);
  }

  private int places(ExampleIndex index) {
    return OPTIONS.shards() * InterleavePlanner.strands(index, OPTIONS, warnings::add);
  }

  @ParameterizedTest
  @ValueSource(ints = {1, 4, 100})
  void each_of_100_labels_gets_four_places_on_every_node(int files) throws IOException {
    ExampleIndex index =
        count(
            ExampleFormat.csvOfNumbers(cells -> cells), files, row -> row + ";" + row / 200 + ";1");

    assertThat(places(index)).isEqualTo(400);
    assertThat(warnings).isEmpty();
    assertThat(ExampleIndex.decode(index.encode()).files()).isEqualTo(index.files());
  }

  @Test
  void a_label_is_found_after_free_text() throws IOException {
    IntFunction<String> json =
        row -> "{\"text\": \"" + "a, ".repeat(row % 7) + "\", \"y\": " + row / 200 + ", \"z\": 1}";

    assertThat(places(count(LINES, 1, json))).isEqualTo(400);
    assertThat(places(count(LINES, 1, row -> "a ".repeat(row % 7) + row / 200))).isEqualTo(400);
  }

  @Test
  void shuffled_sparse_and_recurring_values_need_no_more_places() throws IOException {
    SplittableRandom random = new SplittableRandom(1);

    assertThat(places(count(LINES, 1, row -> row + "," + random.nextInt(100)))).isEqualTo(128);
    assertThat(places(count(LINES, 1, row -> "1," + (row % 11 == 0 ? row : 0)))).isEqualTo(128);
    assertThat(places(count(LINES, 20, row -> row + "," + row / 100 % 10))).isEqualTo(128);
  }

  @Test
  void a_warning_names_the_options_that_200_labels_need() throws IOException {
    assertThat(places(count(LINES, 1, row -> row + "," + row / 100))).isEqualTo(512);
    assertThat(warnings)
        .singleElement()
        .asString()
        .contains("seems sorted", "groups=200 places=512 neededInterleave=800 neededWindow=4096");
  }
}
