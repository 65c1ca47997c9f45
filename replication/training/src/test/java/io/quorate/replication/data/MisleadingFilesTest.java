package io.quorate.replication.data;

import static java.nio.charset.StandardCharsets.UTF_8;
import static java.util.stream.Collectors.joining;
import static org.assertj.core.api.Assertions.assertThat;
import static org.assertj.core.api.Assertions.assertThatThrownBy;

import io.quorate.replication.data.listing.TableFiles;
import java.io.ByteArrayInputStream;
import java.io.IOException;
import java.util.ArrayList;
import java.util.Collections;
import java.util.List;
import java.util.Optional;
import java.util.stream.IntStream;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.params.ParameterizedTest;
import org.junit.jupiter.params.provider.ValueSource;

/** Files and folders that would give wrong examples if they were taken literally. */
class MisleadingFilesTest {
  private static final ExampleFormat<Double> AMOUNTS =
      ExampleFormat.csvByName(row -> row.number("amount"));

  private static <E> List<E> read(String text, ExampleFormat<E> format) throws IOException {
    ExampleReader<E> reader =
        format.open(new ByteArrayInputStream(text.getBytes(UTF_8)), FilePosition.BEGIN);
    List<E> examples = new ArrayList<>();
    for (Optional<E> next = reader.next(); next.isPresent(); next = reader.next()) {
      examples.add(next.get());
    }
    return examples;
  }

  @Test
  void a_point_between_semicolons_needs_evidence_that_it_separates_decimals() throws IOException {
    assertThatThrownBy(() -> read("item;amount\ntea;980\nmilk;1.250\n", AMOUNTS))
        .hasMessageContaining("\"1.250\" may separate decimals or thousands");
    assertThat(read("item;amount\ntea;0.980\nmilk;1.250\n", AMOUNTS)).containsExactly(0.98, 1.25);
    assertThat(read("item,amount\ntea,980\nmilk,1.250\n", AMOUNTS)).containsExactly(980.0, 1.25);
  }

  @ParameterizedTest
  @ValueSource(ints = {3, 4_096, 12_000, 16_384, 100_000})
  void a_numbered_header_of_any_width_is_no_example(int width) throws IOException {
    String header = IntStream.range(0, width).mapToObj(Integer::toString).collect(joining(","));
    String row = String.join(",", Collections.nCopies(width, "0.5"));

    assertThat(
            read(
                header + ("\r\n" + row).repeat(3),
                ExampleFormat.csvOfNumbers(cells -> cells.get(width - 1))))
        .containsExactly("0.5", "0.5", "0.5");
  }

  @Test
  void a_name_in_another_letter_case_must_match_one_column() throws IOException {
    assertThat(read("item,AMOUNT\ntea,1\nmilk,2\n", AMOUNTS)).containsExactly(1.0, 2.0);
    assertThat(read("Amount,amount\n1,2\n", AMOUNTS)).containsExactly(2.0);
    assertThatThrownBy(() -> read("Amount,AMOUNT\n1,2\n", AMOUNTS))
        .hasMessageContaining("there is no column amount, only [Amount, AMOUNT]");
  }

  @Test
  void errors_shorten_long_cells_and_lists_of_names() {
    String names = IntStream.range(0, 5_000).mapToObj(i -> "c" + i).collect(joining(","));
    for (String text : List.of("id,amount\n1," + "x".repeat(100_000), names + "\n" + names + "x")) {
      assertThatThrownBy(() -> read(text, AMOUNTS))
          .message()
          .contains("column amount")
          .hasSizeLessThan(1_000);
    }
  }

  @ParameterizedTest
  @ValueSource(strings = {"day.csv.bak", "day.csv.gz", "day - Copy.csv", "day copy.csv"})
  void a_copy_beside_its_original_is_refused(String copy) throws IOException {
    assertThatThrownBy(() -> TableFiles.select(List.of("a/day.csv", "a/" + copy)))
        .hasMessageContaining("a/" + copy + " looks like a copy of a/day.csv");
    assertThat(TableFiles.select(List.of("a/day.csv", "b/" + copy))).hasSize(2);
  }

  @Test
  void rotated_and_numbered_files_are_data() throws IOException {
    List<String> files =
        List.of("day", "day (1).csv", "day.csv", "day.csv.1", "part.0", "part.0.csv");

    assertThat(TableFiles.select(files)).isEqualTo(files);
  }
}
