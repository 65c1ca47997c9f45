package io.quorate.examples.tabular;

import io.quorate.replication.data.BrokenExampleException;
import io.quorate.replication.data.CsvLine;
import io.quorate.replication.data.ExampleFormat;
import io.quorate.replication.data.ExampleReader;
import io.quorate.replication.data.FilePosition;
import java.io.ByteArrayInputStream;
import java.io.EOFException;
import java.io.IOException;
import java.io.InputStream;
import java.nio.ByteBuffer;
import java.nio.charset.CharacterCodingException;
import java.nio.charset.Charset;
import java.nio.charset.StandardCharsets;
import java.nio.file.FileSystemException;
import java.nio.file.Files;
import java.nio.file.NoSuchFileException;
import java.nio.file.Path;
import java.text.Normalizer;
import java.util.ArrayList;
import java.util.Comparator;
import java.util.HashMap;
import java.util.List;
import java.util.Map;
import java.util.Optional;
import java.util.stream.IntStream;
import java.util.zip.GZIPInputStream;
import java.util.zip.ZipException;

/**
 * The lines of a CSV file as people save it: separated by commas, semicolons, tabs or bars, quoted
 * or not. Omits blank lines, a title above the table, empty columns, and line numbers without a
 * column name.
 *
 * @param file for messages
 * @param separator the character between cells
 * @param lines the lines, each with as many cells as the first
 */
public record CsvFile(Path file, char separator, List<Line> lines) {
  /**
   * A line of the table.
   *
   * @param number the number of its last line in the file, from 1 on
   * @param cells the cells without quotes and surrounding space
   */
  public record Line(long number, List<String> cells) {
    boolean isBlank() {
      return cells.stream().allMatch(String::isEmpty);
    }

    /** The number of cells up to the last non-empty one. */
    int width() {
      int width = cells.size();
      while (width > 0 && cells.get(width - 1).isEmpty()) {
        width--;
      }
      return width;
    }

    private Line of(List<Integer> columns) {
      return new Line(number, columns.stream().map(cells::get).toList());
    }
  }

  public CsvFile {
    lines = List.copyOf(lines);
  }

  /**
   * Reads {@code file}.
   *
   * @throws TableException if the file cannot be read or has no table
   */
  public static CsvFile read(Path file) {
    List<Line> lines = new ArrayList<>();
    char separator = ',';
    try {
      ExampleReader<CsvLine> rows =
          ExampleFormat.csvLines().open(asUtf8(unpacked(file)), FilePosition.BEGIN);
      for (Optional<CsvLine> row = rows.next(); row.isPresent(); row = rows.next()) {
        separator = row.get().separator();
        List<String> cells = row.get().cells().stream().map(CsvFile::strip).toList();
        lines.add(new Line(rows.position().line() - 1, cells));
      }
    } catch (BrokenExampleException e) {
      throw new TableException(file + ": line " + e.line() + ": " + e.getMessage());
    } catch (NoSuchFileException e) {
      throw new TableException(file + ": no such file");
    } catch (FileSystemException e) {
      throw new TableException(file + ": cannot be read: " + e);
    } catch (ZipException | EOFException e) {
      throw new TableException(file + ": damaged gzip: " + e.getMessage());
    } catch (CharacterCodingException e) {
      throw new TableException(file + ": not UTF-16: save the file in UTF-8");
    } catch (IOException e) {
      throw new TableException(file + ": " + e.getMessage());
    } catch (OutOfMemoryError e) {
      lines.clear();
      throw new TableException(file + ": too large for the memory of this process");
    }
    lines.removeIf(Line::isBlank);
    return new CsvFile(file, separator, table(file, lines));
  }

  private static byte[] unpacked(Path file) throws IOException {
    byte[] bytes = Files.readAllBytes(file);
    if (bytes.length < 2 || bytes[0] != 0x1f || bytes[1] != (byte) 0x8b) {
      return bytes;
    }
    try (InputStream in = new GZIPInputStream(new ByteArrayInputStream(bytes))) {
      return in.readAllBytes();
    }
  }

  /** Spreadsheets also save UTF-16, which has a byte-order mark or a zero in every other byte. */
  private static InputStream asUtf8(byte[] bytes) throws CharacterCodingException {
    int[] zeros = new int[2];
    int looked = Math.min(bytes.length, 1_000);
    IntStream.range(0, looked).filter(i -> bytes[i] == 0).forEach(i -> zeros[i % 2]++);
    int mark = looked < 2 ? 0 : (bytes[0] & 0xff) << 8 | bytes[1] & 0xff;
    boolean big = mark == 0xfeff || zeros[0] > looked / 4 && zeros[1] == 0;
    boolean little = mark == 0xfffe || zeros[1] > looked / 4 && zeros[0] == 0;
    if (!big && !little) {
      return new ByteArrayInputStream(bytes);
    }
    Charset charset = big ? StandardCharsets.UTF_16BE : StandardCharsets.UTF_16LE;
    String text = charset.newDecoder().decode(ByteBuffer.wrap(bytes)).toString();
    return new ByteArrayInputStream(text.getBytes(StandardCharsets.UTF_8));
  }

  /** Splits one line of such a table, separated by commas. */
  static List<String> cells(String line) {
    if (line.indexOf('"') < 0) {
      return List.of(line.split(",", -1));
    }
    try {
      InputStream bytes = new ByteArrayInputStream(line.getBytes(StandardCharsets.UTF_8));
      return ExampleFormat.csv(',', false, cells -> cells)
          .open(bytes, FilePosition.BEGIN)
          .next()
          .orElseThrow();
    } catch (IOException e) {
      throw new IllegalArgumentException("unbalanced quotes: " + line, e);
    }
  }

  /** Normalizes accents, wide digits and special spaces, so that equal texts have one form. */
  private static String strip(String cell) {
    return Normalizer.normalize(cell, Normalizer.Form.NFKC).strip();
  }

  /** Checks that all lines have the most common width, and drops the columns without data. */
  private static List<Line> table(Path file, List<Line> table) {
    int width = usualWidth(table);
    int named = table.isEmpty() ? 0 : table.get(0).width();
    if (table.stream().allMatch(line -> line.cells().size() >= named)) {
      // The last columns may have a name but no values.
      width = Math.max(width, named);
    }
    for (Line line : table) {
      if (line.width() > width || line.cells().size() < width) {
        throw new TableException(
            file
                + ": line "
                + line.number()
                + ": expected "
                + width
                + " cells, found "
                + Math.max(line.width(), Math.min(line.cells().size(), width)));
      }
    }
    List<Integer> columns =
        IntStream.range(0, width).filter(i -> isColumn(table, i)).boxed().toList();
    return table.stream().map(line -> line.of(columns)).toList();
  }

  /** Returns whether column {@code i} has values, other than line numbers without a column name. */
  private static boolean isColumn(List<Line> table, int i) {
    boolean empty = true;
    boolean counts = table.size() > 2 && table.get(0).cells().get(i).isEmpty();
    for (int row = 1; row < table.size(); row++) {
      String cell = table.get(row).cells().get(i);
      empty &= cell.isEmpty();
      counts &= cell.equals(String.valueOf(row)) || cell.equals(String.valueOf(row - 1));
    }
    return table.size() == 1 || !(empty || counts);
  }

  private static int usualWidth(List<Line> lines) {
    Map<Integer, Integer> counts = new HashMap<>();
    lines.forEach(line -> counts.merge(line.width(), 1, Integer::sum));
    int most = counts.values().stream().max(Comparator.naturalOrder()).orElse(0);
    // Cells may be missing at the end of a line, but never added: among equally frequent widths,
    // the largest wins.
    return counts.entrySet().stream()
        .filter(entry -> entry.getValue() == most)
        .map(Map.Entry::getKey)
        .max(Comparator.naturalOrder())
        .orElse(0);
  }
}
