package io.quorate.replication.data;

import static io.quorate.replication.data.CsvNumbers.bare;
import static io.quorate.replication.data.CsvNumbers.isNumber;

import java.io.ByteArrayInputStream;
import java.io.IOException;
import java.io.InputStream;
import java.util.ArrayList;
import java.util.List;
import java.util.Locale;
import java.util.Objects;
import java.util.Optional;
import java.util.function.Predicate;
import java.util.regex.Pattern;
import java.util.stream.IntStream;

/**
 * The dialect of a CSV file, detected from its first rows.
 *
 * @param titles the rows before the table, not counting blank ones
 * @param header true if the first row of the table has names and no data; only tables of numbers
 *     may lack it
 * @param repeats true if a later row that equals the header cannot be data
 * @param numbers the notation of the numbers
 */
record CsvDialect(char separator, int titles, boolean header, boolean repeats, CsvNumbers numbers) {
  /** The bytes at the beginning of a file that are examined, unless its rows are very long. */
  static final int SAMPLE_BYTES = 1 << 16;

  /** Room for two rows of the greatest length. */
  private static final int MAX_SAMPLE_BYTES = 32 << 20;

  /** In the order of preference: the cells of a file with semicolons often contain commas. */
  static final String SEPARATORS = "\t;|,";

  /** The texts that R, pandas, spreadsheets and databases write for a missing number. */
  private static final List<String> MISSING =
      List.of("", "na", "n/a", "#n/a", "nan", "null", "none");

  /** A row that begins with the label that spreadsheets give to sums. */
  private static final Pattern SUM =
      Pattern.compile(
          "[\\s\""
              + SEPARATORS
              + "]*+(grand |sub)?(totals?|sum|summe|gesamt|totaal|totale):?[ \"]*+["
              + SEPARATORS
              + "]",
          Pattern.CASE_INSENSITIVE);

  /**
   * Detects the dialect of a file that begins with {@code sample}, and has one of {@code
   * separators}.
   */
  static CsvDialect of(byte[] sample, String separators) {
    CsvDialect best = null;
    double bestScore = -1;
    for (char separator : separators.toCharArray()) {
      List<List<String>> rows = rows(sample, separator);
      int titles = titles(rows);
      List<List<String>> table = rows.subList(titles, rows.size());
      int width = table.isEmpty() ? 0 : table.get(0).size();
      long alike = table.stream().filter(row -> row.size() == width).count();
      double score = width < 2 ? (separator == ',' ? 0.1 : 0) : (double) alike / rows.size();
      if (score > bestScore) {
        bestScore = score;
        boolean named = table.isEmpty() || isHeader(table.get(0));
        boolean numbered = !named && isCount(table.get(0), 0);
        boolean fractions = numbered && hasFractions(table);
        // The row 0,1 is too likely to be data in a table of integers.
        boolean header = named || fractions || (numbered && width > 2);
        best =
            new CsvDialect(
                separator,
                titles,
                header,
                !numbered || fractions,
                new CsvNumbers(table, separator));
      }
    }
    return Objects.requireNonNull(best, "separators");
  }

  /** The rows of the sample, up to the first that cannot be read with this separator. */
  private static List<List<String>> rows(byte[] sample, char separator) {
    List<List<String>> rows = new ArrayList<>();
    try {
      LineReader<List<String>> reader =
          new LineReader<>(
              new ByteArrayInputStream(sample),
              FilePosition.BEGIN,
              String.valueOf(separator),
              text -> CsvCellSplitter.parse(text, separator));
      for (Optional<List<String>> row = reader.next(); row.isPresent(); row = reader.next()) {
        boolean cut = mayBeCut(sample) && reader.position().offset() == sample.length;
        if (!cut || rows.isEmpty()) {
          rows.add(row.get());
        }
      }
      return rows;
    } catch (IOException e) {
      // The reader of the whole file reports this problem with its line.
      return rows;
    }
  }

  /** Counts the leading rows with a single text, if a row that can begin a table follows them. */
  private static int titles(List<List<String>> rows) {
    int count = 0;
    while (count < rows.size()
        && texts(rows.get(count)).size() == 1
        && !isNumber(texts(rows.get(count)).get(0))) {
      count++;
    }
    boolean named =
        count > 0
            && count < rows.size()
            && texts(rows.get(count)).size() > 1
            && isHeader(rows.get(count))
            // The first name may be empty, as pandas writes it for its index.
            && !(rows.get(0).size() == 2 && rows.get(0).get(0).isBlank());
    return named ? count : 0;
  }

  private static List<String> texts(List<String> row) {
    return row.stream().filter(cell -> !cell.isBlank()).toList();
  }

  /** Returns whether the row begins with a name, or continues with names or column numbers. */
  private static boolean isHeader(List<String> row) {
    List<String> rest = texts(row.subList(1, row.size())).stream().map(CsvNumbers::bare).toList();
    boolean counts = isCount(rest, 0) || isCount(rest, 1);
    boolean named = !isMissing(bare(row.get(0)));
    return !isNumber(row.get(0))
        && (named || counts || rest.stream().noneMatch(CsvNumbers::isNumber));
  }

  /** Returns whether the cells count from {@code first} on, as pandas names unnamed columns. */
  static boolean isCount(List<String> cells, int first) {
    return IntStream.range(0, cells.size())
        .allMatch(i -> bare(cells.get(i)).equals(Integer.toString(first + i)));
  }

  /** Returns whether a column has only numbers with a decimal mark below the first row. */
  private static boolean hasFractions(List<List<String>> table) {
    // Joined files repeat their header.
    List<List<String>> rows = table.stream().filter(row -> !row.equals(table.get(0))).toList();
    return !rows.isEmpty()
        && IntStream.range(0, table.get(0).size())
            .anyMatch(i -> rows.stream().allMatch(row -> i < row.size() && isFraction(row.get(i))));
  }

  private static boolean isFraction(String cell) {
    return isMissing(bare(cell)) || (isNumber(cell) && !bare(cell).matches("[+-]?\\d+"));
  }

  static boolean isMissing(String text) {
    return MISSING.contains(text.toLowerCase(Locale.ROOT));
  }

  /** Opens a reader at {@code start}, whose parser is made for the file's dialect and header. */
  static <E> ExampleReader<E> open(
      InputStream bytes, FilePosition start, ExampleFormat.Beginning file, Table<E> table)
      throws IOException {
    boolean first = start.equals(FilePosition.BEGIN);
    try (InputStream other = first ? null : file.open()) {
      InputStream head = first ? bytes : other;
      byte[] sample = sampleOf(head);
      CsvDialect dialect = FileHead.of(file).dialect(sample, table.separators());
      String separator = String.valueOf(dialect.separator);
      LineReader<String> lines =
          new LineReader<>(rejoin(sample, head), FilePosition.BEGIN, separator, text -> text);
      for (int i = 0; i < dialect.titles; i++) {
        lines.header();
      }
      String header = table.skipsHeader(dialect) ? lines.header() : "";
      if (table instanceof CsvNumberFormat) {
        FileHead.of(file).positionalHeader(header, dialect.separator);
      }
      LineReader<String> rows =
          first ? lines : new LineReader<>(bytes, start, separator, text -> text);
      // A format with a fixed separator takes its rows literally, as it did in earlier releases.
      boolean detects = table.separators().length() > 1;
      Predicate<String> isSum = text -> detects && looksLikeSum(text);
      return rows.continueWith(
          dialect.repeats || !detects ? header : "", isSum, table.parser(dialect, header));
    }
  }

  private static boolean looksLikeSum(String row) {
    boolean isNumber = !row.isEmpty() && (row.charAt(0) == '-' || Character.isDigit(row.charAt(0)));
    return !isNumber && SUM.matcher(row).lookingAt();
  }

  /** Doubles the sample until it has two whole rows, and one of them ends in its second half. */
  private static byte[] sampleOf(InputStream file) throws IOException {
    byte[] sample = file.readNBytes(SAMPLE_BYTES);
    int wantedBytes = SAMPLE_BYTES;
    while (sample.length == wantedBytes && wantedBytes < MAX_SAMPLE_BYTES && isTooShort(sample)) {
      wantedBytes *= 2;
      sample = rejoin(sample, file).readNBytes(wantedBytes);
    }
    return sample;
  }

  private static boolean isTooShort(byte[] sample) {
    int lineEnds = 0;
    for (int i = sample.length - 1; i > 0 && lineEnds < 2; i--) {
      if (lineEnds == 0 && i < sample.length / 2) {
        return true;
      }
      lineEnds += isLineBreak(sample[i]) && !isLineBreak(sample[i - 1]) ? 1 : 0;
    }
    return lineEnds < 2;
  }

  private static boolean isLineBreak(byte value) {
    return value == '\n' || value == '\r';
  }

  /** Returns whether the sample has one of the lengths that {@link #sampleOf} requests. */
  private static boolean mayBeCut(byte[] sample) {
    return sample.length >= SAMPLE_BYTES && Integer.bitCount(sample.length) == 1;
  }

  /** The sample and the rest of its stream, which stays open at its end. */
  private static InputStream rejoin(byte[] sample, InputStream rest) {
    InputStream first = new ByteArrayInputStream(sample);
    return new InputStream() {
      @Override
      public int read() throws IOException {
        return (first.available() > 0 ? first : rest).read();
      }

      @Override
      public int read(byte[] target, int from, int length) throws IOException {
        return (first.available() > 0 ? first : rest).read(target, from, length);
      }
    };
  }

  /** A format of tables whose dialect is detected. */
  interface Table<E> extends TextFormat<E> {
    /** The separators that a file may have. */
    String separators();

    /** Returns whether the first row of a file in {@code dialect} is no example. */
    boolean skipsHeader(CsvDialect dialect);

    Parser<String, E> parser(CsvDialect dialect, String header) throws IOException;

    @Override
    default ExampleReader<E> open(InputStream bytes, FilePosition start) throws IOException {
      return openPart(
          bytes,
          start,
          () -> {
            throw new IOException("column names are needed: call openPart");
          });
    }

    @Override
    default ExampleReader<E> openPart(InputStream bytes, FilePosition start, Beginning file)
        throws IOException {
      return CsvDialect.open(bytes, start, file, this);
    }
  }
}
