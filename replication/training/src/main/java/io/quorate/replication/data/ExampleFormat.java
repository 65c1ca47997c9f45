package io.quorate.replication.data;

import java.io.IOException;
import java.io.InputStream;
import java.nio.file.Path;
import java.util.ArrayList;
import java.util.List;

/**
 * The format of examples in files. A pure function of the bytes, so that every worker finds the
 * same examples. Files compressed with gzip are decompressed first. For the formats of this
 * interface, files in UTF-16 are converted to UTF-8. {@link FileBatches} refuses such a file if it
 * is uncompressed and exceeds 64 MiB, because each seek converts it from its start.
 */
public interface ExampleFormat<E> {
  /**
   * Converts text to an example. An exception describes the problem of that line, whose number is
   * added.
   */
  @FunctionalInterface
  interface Parser<T, E> {
    E parse(T text) throws Exception;
  }

  /**
   * Reads from {@code start}, the beginning of an example: either {@link FilePosition#BEGIN} or a
   * position returned by a reader of the same file.
   *
   * @param bytes the file from {@code start} on; the caller closes the stream
   */
  ExampleReader<E> open(InputStream bytes, FilePosition start) throws IOException;

  /** Opens a file again to read its beginning, such as a header. */
  @FunctionalInterface
  interface Beginning {
    /** The decompressed bytes of the file from its beginning. The caller closes the stream. */
    InputStream open() throws IOException;
  }

  /** As {@link #open}, for formats that need the beginning of the file to read any part of it. */
  default ExampleReader<E> openPart(InputStream bytes, FilePosition start, Beginning file)
      throws IOException {
    return open(bytes, start);
  }

  /**
   * Reads all examples of one file into memory, in their order and on the calling thread.
   *
   * @throws IOException if the file cannot be read or has a broken line; names file and line
   * @since 0.5.0
   */
  default List<E> readAll(Path file) throws IOException {
    List<E> examples = new ArrayList<>();
    WholeFileReader.read(file, this, (example, _) -> examples.add(example));
    return examples;
  }

  /** An example on each line of UTF-8, such as JSON. Blank lines are skipped. */
  static <E> ExampleFormat<E> lines(Parser<String, E> parser) {
    TextFormat<E> format = (bytes, start) -> new LineReader<>(bytes, start, parser);
    return format;
  }

  /**
   * Rows of cells according to {@code RFC 4180}, in UTF-8: cells may be in double quotes, and may
   * then contain separators, line ends and doubled quotes. Blank lines and rows without any text
   * are skipped.
   *
   * @param separator between cells, such as a comma
   * @param header whether the first line of each file is a header; later lines that repeat it, as
   *     in joined files, are then skipped
   */
  static <E> ExampleFormat<E> csv(char separator, boolean header, Parser<List<String>, E> parser) {
    return new CsvPositionalFormat<>(
        separator, header, text -> parser.parse(CsvCellSplitter.parse(text, separator)));
  }

  /**
   * Rows as for {@link #csv}, with cells found by column name. The first line of each file has the
   * names, in any order; where they are repeated later, as in joined files, that row is skipped. A
   * row with a different number of cells is not a valid example. Title rows above the names, which
   * have a single text each, are skipped.
   */
  static <E> ExampleFormat<E> csvByName(char separator, Parser<CsvRow, E> parser) {
    return new CsvNamedColumnFormat<>(String.valueOf(separator), parser);
  }

  /**
   * As {@link #csvByName(char, Parser)}, for files with commas, semicolons, tabs or vertical bars.
   * The first 64 KiB of each file show its separator. A last row that begins with a word such as
   * {@code Total} is not a valid example.
   */
  static <E> ExampleFormat<E> csvByName(Parser<CsvRow, E> parser) {
    return new CsvNamedColumnFormat<>(CsvDialect.SEPARATORS, parser);
  }

  /**
   * Rows of numbers with any separator of {@link #csvByName(Parser)}. A header is optional, and is
   * skipped. The parser gets numbers with a decimal point and without separators for thousands, and
   * no empty cells at the end of a row. Percentages stay as they are. A first row {@code 0,1,2} is
   * pandas' header; {@code 0,1} is one only above fractions.
   */
  static <E> ExampleFormat<E> csvOfNumbers(Parser<List<String>, E> parser) {
    return new CsvNumberFormat<>(parser);
  }

  /**
   * All rows below the titles, including a header, of the files that {@link #csvByName(Parser)}
   * reads. {@link CsvTable} also finds the header and the numbers of such a file.
   */
  static ExampleFormat<CsvLine> csvLines() {
    return new CsvLineFormat();
  }
}
