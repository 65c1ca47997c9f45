package io.quorate.replication.data;

import static java.nio.charset.StandardCharsets.UTF_16LE;
import static java.nio.charset.StandardCharsets.UTF_8;
import static org.assertj.core.api.Assertions.assertThat;
import static org.assertj.core.api.Assertions.assertThatThrownBy;

import java.io.ByteArrayOutputStream;
import java.io.IOException;
import java.io.OutputStream;
import java.nio.file.Files;
import java.nio.file.Path;
import java.util.Arrays;
import java.util.List;
import java.util.zip.GZIPOutputStream;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.api.io.TempDir;
import org.junit.jupiter.params.ParameterizedTest;
import org.junit.jupiter.params.provider.CsvSource;

/** Tables whose columns are unknown. A slash stands for a line end. */
class CsvTableTest {
  @TempDir Path directory;

  private CsvTable read(byte[] bytes) throws IOException {
    return CsvTable.read(Files.write(directory.resolve("table.csv"), bytes));
  }

  private CsvTable read(String text) throws IOException {
    return read(text.replace('/', '\n').getBytes(UTF_8));
  }

  private static byte[] gzip(byte[] content) throws IOException {
    ByteArrayOutputStream bytes = new ByteArrayOutputStream();
    try (OutputStream out = new GZIPOutputStream(bytes)) {
      out.write(content);
    }
    return bytes.toByteArray();
  }

  @ParameterizedTest
  @CsvSource(
      delimiter = ':',
      value = {
        "kind,size/oak,1/elm,2 : kind size : 2",
        "oak,1/elm,2 : 1 2 : 2",
        "5.1,NA/4.9,3.0/4.7,3.2 : 1 2 : 3",
        "oak,null/elm,2/oak,3 : 1 2 : 3",
        "kind,Na/oak,1/elm,2 : kind Na : 2",
        "oak,10%/elm,20% : 1 2 : 2",
        "kind,leaf/oak,lobed/elm,oval/oak,lobed : kind leaf : 3",
        "oak,lobed/elm,oval/oak,lobed : 1 2 : 3",
        "0,1,2/oak,5,6/elm,7,8 : 1 2 3 : 2",
        ",kind,size,note/0,oak,1,/1,elm,2, : kind size : 2",
        "Trees,,/kind,size/oak,1 : kind size : 1"
      })
  void the_header_is_found_above_numbers_and_above_words(String file, String names, int rows)
      throws IOException {
    CsvTable table = read(file);

    assertThat(table.names()).containsExactly(names.split(" "));
    assertThat(table.header().isPresent()).isEqualTo(names.startsWith("kind"));
    assertThat(table.rows()).hasSize(rows);
  }

  @Test
  void rows_have_their_line_their_text_and_their_numbers() throws IOException {
    CsvTable table = read("kind;size//\"oak; old\";1.250/elm ;0,5");
    CsvTable.Line oak = table.rows().getFirst();

    assertThat(table.rows())
        .containsExactly(
            new CsvTable.Line(3, List.of("oak; old", "1.250")),
            new CsvTable.Line(4, List.of("elm", "0,5")));
    assertThat(table.hasNumbers(0)).isFalse();
    assertThat(table.hasNumbers(1)).isTrue();
    assertThat(table.number(oak, 0)).isEmpty();
    assertThat(table.number(oak, 1)).hasValue(1250);
    assertThat(read("").names()).isEmpty();
  }

  @Test
  void compressed_text_in_utf_16_is_read() throws IOException {
    byte[] text = "\ufeffkind\tsize\r\n\ud83c\udf33\t1\r\n".getBytes(UTF_16LE);

    assertThat(read(gzip(text)).rows().getFirst().cells()).containsExactly("\ud83c\udf33", "1");
    assertThatThrownBy(() -> read(Arrays.copyOf(text, text.length - 1)))
        .hasMessageContaining("table.csv: damaged text in UTF-16");
  }

  @Test
  void a_refusal_names_the_file_and_the_cause() throws IOException {
    ByteArrayOutputStream joined = new ByteArrayOutputStream();
    joined.writeBytes(gzip("a,b\n1,2\n".getBytes(UTF_8)));
    joined.writeBytes("3,4\n".getBytes(UTF_8));

    assertThatThrownBy(() -> read(joined.toByteArray()))
        .hasMessageContaining("table.csv: damaged gzip: unexpected data");
    assertThatThrownBy(() -> read("a,b/1,2/1,2,3/1,2"))
        .hasMessageEndingWith("table.csv: line 3: expected 2 cells, found 3");
    assertThatThrownBy(() -> CsvTable.read(directory.resolve("none.csv")))
        .hasMessageEndingWith("none.csv: no such file");
  }
}
