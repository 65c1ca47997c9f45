package io.quorate.replication.data;

import static org.assertj.core.api.Assertions.assertThat;
import static org.assertj.core.api.Assertions.assertThatThrownBy;

import java.io.IOException;
import java.io.InputStream;
import java.io.RandomAccessFile;
import java.nio.charset.Charset;
import java.nio.charset.StandardCharsets;
import java.nio.file.Path;
import java.util.List;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.api.io.TempDir;
import org.junit.jupiter.params.ParameterizedTest;
import org.junit.jupiter.params.provider.ValueSource;

/** Training data in UTF-16. */
class Utf16FilesTest {
  private static final int ROWS = 3_000;
  private static final ExampleFormat<String> NAMES =
      ExampleFormat.csvByName(row -> row.text("name"));

  /** Has a surrogate pair, which falls on the end of some buffer. */
  private static String name(int row) {
    return "\u00e9" + row + "\ud83c\udf33".repeat(5);
  }

  @ParameterizedTest
  @ValueSource(strings = {"UTF-16", "x-UTF-16LE-BOM", "UTF-16LE", "UTF-16BE"})
  void a_file_is_read_from_its_beginning_and_from_a_later_row(String charset) throws IOException {
    // Without a byte-order mark, the first characters must be plain.
    StringBuilder text = new StringBuilder("name\t" + "size".repeat(40) + "\r\n");
    for (int i = 0; i < ROWS; i++) {
      text.append(name(i)).append("\t1\r\n");
    }
    MemoryFolder folder = new MemoryFolder();
    folder.files.put("a", text.toString().getBytes(Charset.forName(charset)));
    ExampleFileOpener<String> files = new ExampleFileOpener<>(folder, NAMES);

    ExampleFileOpener.Open<String> whole = files.open("a", FilePosition.BEGIN);
    for (int i = 0; i < ROWS; i++) {
      assertThat(whole.next()).contains(name(i));
    }
    ExampleFileOpener.Open<String> last = files.open("a", whole.begin());

    assertThat(last.next()).contains(name(ROWS - 1));
    assertThat(whole.next()).isEmpty();
    List.of(whole, last).forEach(ExampleFileOpener.Open::close);
    assertThat(folder.open).isZero();
  }

  @Test
  void a_format_of_the_user_gets_its_bytes_unchanged() throws IOException {
    MemoryFolder folder = new MemoryFolder();
    folder.files.put("a", "small integers".getBytes(StandardCharsets.UTF_16LE));
    ExampleFormat<String> own = (bytes, start) -> new LineReader<>(bytes, start, line -> line);

    try (InputStream bytes = new ExampleFileOpener<>(folder, own).unpacked("a", 0)) {
      assertThat(bytes.readAllBytes()).isEqualTo(folder.files.get("a"));
    }
  }

  @Test
  void a_file_that_is_too_large_for_seeks_is_refused(@TempDir Path directory) throws IOException {
    try (RandomAccessFile file = new RandomAccessFile(directory.resolve("a").toFile(), "rw")) {
      file.write("name\n".getBytes(StandardCharsets.UTF_16));
      file.setLength(65 << 20);
    }

    assertThatThrownBy(
            () -> new ExampleFileOpener<>(DataFolder.of(directory), NAMES).count(0, true))
        .hasMessageContaining("UTF-16, and exceeds 64 MiB: save it in UTF-8");
  }
}
