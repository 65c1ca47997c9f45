package io.quorate.examples.tabular;

import static java.nio.charset.StandardCharsets.UTF_16BE;
import static java.nio.charset.StandardCharsets.UTF_16LE;
import static java.nio.charset.StandardCharsets.UTF_8;
import static org.assertj.core.api.Assertions.assertThat;
import static org.assertj.core.api.Assertions.assertThatThrownBy;
import static org.assertj.core.api.Assertions.within;
import static org.junit.jupiter.params.provider.Arguments.arguments;

import java.io.ByteArrayOutputStream;
import java.io.IOException;
import java.nio.charset.Charset;
import java.nio.file.Files;
import java.nio.file.Path;
import java.util.Arrays;
import java.util.Optional;
import java.util.stream.Stream;
import java.util.zip.GZIPOutputStream;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.api.io.TempDir;
import org.junit.jupiter.params.ParameterizedTest;
import org.junit.jupiter.params.provider.Arguments;
import org.junit.jupiter.params.provider.CsvSource;
import org.junit.jupiter.params.provider.MethodSource;

class TableReaderTest {
  private static final String TABLE = "letter,x,y\nB,1,5\nA,2,5\nA,3,5\nB,4,5\nA,10,5\n";

  @TempDir Path directory;

  @Test
  void rows_labels_and_columns_are_read_and_the_last_fifth_is_held_out() throws Exception {
    Table table = TableReader.read(file(TABLE.getBytes(UTF_8)));

    assertThat(table.columns()).extracting(ColumnEncoding::name).containsExactly("x", "y");
    assertThat(table.labels()).containsExactly("A", "B");
    assertThat(table.training()).extracting(Row::label).containsExactly(1, 0, 0, 1);
    assertThat(table.heldOut()).extracting(Row::text).containsExactly("10,5");
  }

  @Test
  void the_column_numbers_that_pandas_writes_are_not_an_example() throws Exception {
    Table table = TableReader.read(file(TABLE.replace("letter,x,y", "0,1,2").getBytes(UTF_8)));

    assertThat(table.labels()).containsExactly("A", "B");
    assertThat(table.training()).extracting(Row::label).containsExactly(1, 0, 0, 1);
  }

  @Test
  void columns_are_scaled_by_the_training_rows_and_one_that_never_changes_is_zero()
      throws Exception {
    Table table = TableReader.read(file(TABLE.getBytes(UTF_8)));

    double sum = table.training().stream().mapToDouble(row -> row.features()[0]).sum();
    double squares =
        table.training().stream().mapToDouble(row -> row.features()[0] * row.features()[0]).sum();
    assertThat(sum).isCloseTo(0, within(1e-5));
    assertThat(squares).isCloseTo(4, within(1e-4));
    assertThat(table.training()).allMatch(row -> row.features()[1] == 0);
    assertThat(table.features("10,5")).isEqualTo(table.heldOut().get(0).features());
  }

  @Test
  void a_compressed_file_is_read_and_a_damaged_one_is_named() throws Exception {
    byte[] whole = gzip(TABLE);

    assertThat(TableReader.read(file(whole)).training()).hasSize(4);
    assertThatThrownBy(() -> TableReader.read(file(Arrays.copyOf(whole, whole.length - 12))))
        .isInstanceOf(TableException.class)
        .hasMessageContaining("table.csv");
  }

  @ParameterizedTest
  @CsvSource(
      delimiter = ';',
      value = {
        "'letter,x,y|A,1,2|B,,3|A,1,1|A,1,1|A,1,1'; line 3: column x must have a finite number, was \"\"",
        "'letter,x|A,1|B,NaN|A,1|A,1|A,1'; line 3: column x must have a finite number, was \"NaN\"",
        "'letter,x|A,1|B,ten|A,1|A,1|A,1'; line 3: column x must have a finite number, was \"ten\"",
        "'letter,x|A,1|B,1,2|A,1'; line 3: expected 2 cells, found 3",
        "'letter,x|A,1|B|A,1'; line 3: expected 2 cells, found 1",
        "'letter,x|A,1|,1|A,1|A,1|A,1'; line 3: no label",
        "'letter,x|A,1|B,\"1|A,1'; line 3",
        "'letter'; line 1: expected a label and at least one number",
        "''; line 1: empty: expected a table",
        "'letter,x|A,1'; needs at least 5 rows, has 1",
        "'letter,x|A,1|A,1|A,1|A,1|A,1'; needs 2 to 10000 labels in column letter, has 1",
      })
  void what_is_wrong_is_named_with_file_and_line(String text, String problem) throws Exception {
    Path file = file(text.replace('|', '\n').getBytes(UTF_8));

    assertThatThrownBy(() -> TableReader.read(file))
        .isInstanceOf(TableException.class)
        .hasMessageStartingWith(file + ": ")
        .hasMessageContaining(problem);
  }

  @Test
  void a_file_that_is_not_there_or_not_text_is_named() throws Exception {
    assertThatThrownBy(() -> TableReader.read(directory.resolve("none.csv")))
        .hasMessageEndingWith("none.csv: no such file");
    Path binary = file(new byte[] {'a', ',', 'b', '\n', (byte) 0xff, 0});
    assertThatThrownBy(() -> TableReader.read(binary))
        .hasMessageContaining("line 2: not UTF-8: save the file in UTF-8");
    assertThatThrownBy(() -> TableReader.read(file("PK\3\4...".getBytes(UTF_8))))
        .hasMessageContaining("a zip archive or a workbook");
    assertThatThrownBy(() -> TableReader.read(directory)).isInstanceOf(TableException.class);
  }

  private static final String PLAIN =
      "kind,weight,height\noak,1.5,20\nelm,2.25,-3\noak,1.75,21\nelm,2,-4\noak,1.25,1900\n";

  /** The same table as people save it. */
  static Stream<Arguments> saved() {
    String rows = PLAIN.substring(PLAIN.indexOf('\n') + 1);
    String commas = PLAIN.replace(',', ';').replace('.', ',');
    return Stream.of(
        arguments("semicolons and decimal commas", commas, UTF_8),
        arguments("thousands with points", commas.replace("1900", "1.900"), UTF_8),
        arguments("thousands with commas", PLAIN.replace("1900", "\"1,900\""), UTF_8),
        arguments("thousands with spaces", PLAIN.replace("1900", "1\u00a0900"), UTF_8),
        arguments("decimal commas in quotes", quoted(commas).replace(';', ','), UTF_8),
        arguments("percentages", PLAIN.replace("1.5,", "150%,"), UTF_8),
        arguments("tabs", PLAIN.replace(',', '\t'), UTF_8),
        arguments("tabs in UTF-16", "\ufeff" + PLAIN.replace(',', '\t'), UTF_16LE),
        arguments("UTF-16 without a mark", PLAIN, UTF_16BE),
        arguments("a byte-order mark", "\ufeff" + PLAIN, UTF_8),
        arguments("a mark, quotes and semicolons", "\ufeff" + quoted(PLAIN).replace(',', ';'), UTF_8),
        arguments("all in quotes", quoted(PLAIN), UTF_8),
        arguments("line ends of Windows", PLAIN.replace("\n", "\r\n"), UTF_8),
        arguments("blank lines", "\n" + PLAIN.replace("elm", "\nelm") + "\n\n,,\n", UTF_8),
        arguments("no line end at the end", PLAIN.strip(), UTF_8),
        arguments("empty columns behind", PLAIN.replace("\n", ",,\n"), UTF_8),
        arguments("a name alone", PLAIN.replace("\n", ",\n").replace("t,\n", "t,x\n"), UTF_8),
        arguments("line numbers", numbered(), UTF_8),
        arguments("a title", "Trees of 2024\n\n" + PLAIN, UTF_8),
        arguments("a title with separators", "Trees of 2024,,\n" + PLAIN, UTF_8),
        arguments("a hint for spreadsheets", "sep=;\r\n" + PLAIN.replace(',', ';'), UTF_8),
        arguments("spaces around", PLAIN.replace(",", " , "), UTF_8),
        arguments("a real minus", PLAIN.replace('-', '\u2212'), UTF_8),
        arguments("no header", rows, UTF_8),
        arguments("the label behind", PLAIN.replaceAll("(?m)^(.*?),(.*)$", "$2,$1"), UTF_8));
  }

  /** As pandas writes a table. */
  private static String numbered() {
    String[] lines = PLAIN.split("\n");
    StringBuilder text = new StringBuilder(",").append(lines[0]).append('\n');
    for (int i = 1; i < lines.length; i++) {
      text.append(i - 1).append(',').append(lines[i]).append('\n');
    }
    return text.toString();
  }

  private static String quoted(String text) {
    return text.replaceAll("[^;,\n]+", "\"$0\"").replaceAll("\"(\\d+)\",\"(\\d+)\"", "\"$1,$2\"");
  }

  @ParameterizedTest(name = "{0}")
  @MethodSource("saved")
  void it_is_the_same_table_however_it_was_saved(String how, String text, Charset charset)
      throws Exception {
    Table expected = TableReader.read(file(PLAIN.getBytes(UTF_8)));

    Table table = TableReader.read(file(text.getBytes(charset)));

    assertThat(table.labels()).containsExactly("elm", "oak");
    assertThat(table.training()).extracting(Row::label).containsExactly(1, 0, 1, 0);
    for (int i = 0; i < 4; i++) {
      assertThat(table.training().get(i).features())
          .as(how)
          .isEqualTo(expected.training().get(i).features());
    }
    assertThat(table.heldOut().get(0).features()).isEqualTo(expected.heldOut().get(0).features());
    assertThat(table.features(table.heldOut().get(0).text()))
        .isEqualTo(table.heldOut().get(0).features());
  }

  @Test
  void of_a_file_in_the_order_of_its_labels_every_fifth_row_is_held_out() throws Exception {
    StringBuilder text = new StringBuilder("class,x\n");
    for (int i = 0; i < 60; i++) {
      text.append("k").append(i / 20).append(',').append(i).append('\n');
    }

    Table table = TableReader.read(file(text.toString().getBytes(UTF_8)));

    assertThat(table.heldOut()).hasSize(12);
    assertThat(table.heldOut()).extracting(Row::label).containsOnly(0, 1, 2);
    assertThat(table.training()).extracting(Row::label).containsOnly(0, 1, 2);
  }

  @Test
  void a_label_that_was_mistyped_and_a_line_of_sums_are_named() throws Exception {
    String rows = "oak,1\nelm,2\nash,3\n".repeat(12);

    assertThatThrownBy(() -> TableReader.read(file(("k,x\n" + rows + "Elm,2\n").getBytes(UTF_8))))
        .hasMessageContaining("line 38: \"elm\" and \"Elm\" are different labels");
    assertThatThrownBy(() -> TableReader.read(file(("k,x\n" + rows + "Sum,72\n").getBytes(UTF_8))))
        .hasMessageContaining("line 38: the last row looks like a total");
    assertThatThrownBy(() -> TableReader.read(file(("k,x\n" + rows + "All,72\n").getBytes(UTF_8))))
        .hasMessageContaining("line 38: the last line alone has the label \"All\"");
  }

  @Test
  void the_column_of_the_labels_can_be_named() throws Exception {
    Path file = file(PLAIN.replace("kind,", "id,").getBytes(UTF_8));

    assertThat(TableReader.read(file, Optional.of("height")).columns())
        .extracting(ColumnEncoding::name)
        .containsExactly("id", "weight");
    assertThatThrownBy(() -> TableReader.read(file, Optional.of("size")))
        .hasMessageContaining("no column size for labels; there are id, weight, height");
  }

  @Test
  void texts_are_seen_by_their_words_and_numbers_beside_them_by_their_value() throws Exception {
    String text =
        "mood,remark,stars\ngood,\"fast, and kind\",5\nbad,too late,1\ngood,fast,4\n"
            + "bad,late again,2\ngood,kind,5\n";

    Table table = TableReader.read(file(text.getBytes(UTF_8)));

    assertThat(table.texts()).isEqualTo(1);
    assertThat(table.columns().get(0).words()).containsKeys("fast", "kind", "late", "again");
    assertThat(table.features()).isEqualTo(table.columns().get(0).words().size() + 1);
    assertThat(table.features(table.training().get(0).text()))
        .isEqualTo(table.training().get(0).features());
  }

  @ParameterizedTest
  @CsvSource(
      delimiter = '#',
      value = {
        "'k;x|a;1.234|b;2.345|a;3.456|b;4.567|a;5.678'#line 2: the mark in \"1.234\" may separate decimals or thousands",
        "'k;x|a;1,5|b;2.5|a;3,125|b;4|a;5'#line 4: the mark in \"3,125\" may separate",
        "'k,x|a,1-2-24|b,1-3-24|a,1-2-24|b,1-9-24|a,1-2-24'#neither numbers nor text",
      })
  void what_can_be_read_in_two_ways_is_not_guessed(String text, String problem) throws Exception {
    Path file = file(text.replace('|', '\n').getBytes(UTF_8));

    assertThatThrownBy(() -> TableReader.read(file)).hasMessageContaining(problem);
  }

  private Path file(byte[] content) throws IOException {
    return Files.write(directory.resolve("table.csv"), content);
  }

  private static byte[] gzip(String text) throws IOException {
    ByteArrayOutputStream bytes = new ByteArrayOutputStream();
    try (GZIPOutputStream out = new GZIPOutputStream(bytes)) {
      out.write(text.getBytes(UTF_8));
    }
    return bytes.toByteArray();
  }
}
