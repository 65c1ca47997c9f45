package io.quorate.replication.data;

import java.io.IOException;
import java.io.InputStream;
import java.util.ArrayList;
import java.util.List;
import java.util.Locale;
import java.util.regex.Pattern;

/**
 * Caches the properties that readers have detected at the beginning of one text file, such as its
 * CSV dialect. Thread-safe.
 */
final class FileHead implements ExampleFormat.Beginning {
  private final ExampleFormat.Beginning bytes;

  /** Null until a reader has detected it. */
  private volatile CsvDialect dialect;

  private volatile List<String> columns = List.of();

  FileHead(ExampleFormat.Beginning bytes) {
    this.bytes = bytes;
  }

  static FileHead of(ExampleFormat.Beginning file) {
    return file instanceof FileHead known ? known : new FileHead(file);
  }

  @Override
  public InputStream open() throws IOException {
    return bytes.open();
  }

  /** Detects the dialect once, because detection costs as much as reading thousands of rows. */
  CsvDialect dialect(byte[] sample, String separators) {
    if (dialect == null) {
      dialect = CsvDialect.of(sample, separators);
    }
    return dialect;
  }

  /** Records the header of a format that finds cells by their position. */
  void positionalHeader(String header, char separator) {
    List<String> names = new ArrayList<>();
    for (String name : header.split(Pattern.quote(String.valueOf(separator)), -1)) {
      names.add(name.replace("\"", "").strip().toLowerCase(Locale.ROOT));
    }
    while (!names.isEmpty() && names.get(names.size() - 1).isEmpty()) {
      names.remove(names.size() - 1);
    }
    columns = List.copyOf(names);
  }

  /** The column names that other files must have in the same order; empty if any will do. */
  List<String> columns() {
    return columns;
  }
}
