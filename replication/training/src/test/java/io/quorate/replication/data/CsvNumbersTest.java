package io.quorate.replication.data;

import static java.nio.charset.StandardCharsets.UTF_8;
import static org.assertj.core.api.Assertions.assertThat;
import static org.assertj.core.api.Assertions.assertThatThrownBy;

import java.io.IOException;
import java.nio.file.Files;
import java.nio.file.Path;
import java.util.List;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.api.io.TempDir;
import org.junit.jupiter.params.ParameterizedTest;
import org.junit.jupiter.params.provider.CsvSource;
import org.junit.jupiter.params.provider.ValueSource;

/** Numbers as spreadsheets format them. A slash stands for a line end. */
class CsvNumbersTest {
  private static final ExampleFormat<Double> X = ExampleFormat.csvByName(row -> row.number("x"));

  @TempDir Path directory;

  private <E> List<E> read(String text, ExampleFormat<E> format) throws IOException {
    byte[] bytes = text.replace('/', '\n').getBytes(UTF_8);
    return format.readAll(Files.write(directory.resolve("table.csv"), bytes));
  }

  @ParameterizedTest
  @CsvSource(
      delimiter = ':',
      quoteCharacter = '`',
      value = {
        "k,x/a,\"1,234.5\" : 1234.5",
        "k;x/a;1.234,5 : 1234.5",
        "k;x/a;-1.234.567 : -1234567",
        "k;x/a;1'234.5 : 1234.5",
        "k;x/a;1\u202f234,567 : 1234.567",
        "k,x/a,\u22122.5 : -2.5",
        "k,x/a,12.5% : 0.125",
        "k;x/a;12,5\u00a0% : 0.125",
        // The column decides.
        "k;x/a;1,5/b;2.125 : 2125",
        "k,x/a,\"1,234,567\"/b,\"2,125\" : 2125",
        "k;x/0.5;1,5/0.5;2.125 : 2125",
        "k;x/0,5;1.5/0,5;2.125 : 2.125",
        // The other columns decide.
        "k;x/12,5%;980/7%;2.125 : 2125",
        "k,x/0.5,20/1,\"2,125\" : 2125",
        "k\tx/3.645.000\t891/520.000\t1.234 : 1234",
        "k;x/0,5;2,125 : 2.125",
        "k\tx/12.345.678\t1.750 : 1.75",
        "k,x/12.345.678,1.750 : 1.75",
        "k;x/1,234,567;20/0.5;1.750 : 1.75",
        "k,x/192.168.100.200,2.125 : 2.125"
      })
  void the_last_number_has_its_value(String file, double expected) throws IOException {
    assertThat(read(file, X).getLast()).isEqualTo(expected);
  }

  @ParameterizedTest
  @ValueSource(strings = {"k,x/a,\"2,125\"", "k,x/\"1,2\",2.125", "k;x/a;1.5/b;1,5/c;2,125"})
  void a_mark_without_clear_evidence_is_refused(String file) {
    assertThatThrownBy(() -> read(file, X)).hasMessageContaining("decimals or thousands");
  }

  @ParameterizedTest
  @ValueSource(
      strings = {
        "k;x/52.5200;1,789/48.1371;1,819",
        "k;x/52.5200;0/48.1371;-1/50.1109;1,819",
        "k\tx/3,17\t12.500/4\t7.125"
      })
  void another_column_alone_proves_no_thousands(String file) {
    assertThatThrownBy(() -> read(file, X)).hasMessageContaining("decimals or thousands");
  }

  @ParameterizedTest
  @ValueSource(strings = {"1,23,456", "1.234.5", "1 23", "1,234.567,890", "%", "12%%"})
  void a_cell_that_only_resembles_a_number_is_refused(String cell) {
    assertThatThrownBy(() -> read("k;x/a;" + cell, X))
        .hasMessageContaining("line 2: column x must be a number");
  }

  @Test
  void a_first_row_with_thousands_is_no_header() throws IOException {
    assertThat(read("1.234,5;7%/2.000;8%", ExampleFormat.csvOfNumbers(cells -> cells)))
        .containsExactly(List.of("1234.5", "7%"), List.of("2000", "8%"));
  }
}
