package io.quorate.replication.data;

import java.util.Collections;
import java.util.List;

/** A format of rows of numbers, with or without a header. */
record CsvNumberFormat<E>(Parser<List<String>, E> parser) implements CsvDialect.Table<E> {
  @Override
  public String separators() {
    return CsvDialect.SEPARATORS;
  }

  @Override
  public boolean skipsHeader(CsvDialect dialect) {
    return dialect.header();
  }

  @Override
  public Parser<String, E> parser(CsvDialect dialect, String header) {
    return text -> {
      List<String> cells = CsvCellSplitter.parse(text, dialect.separator());
      while (cells.size() > 1 && cells.get(cells.size() - 1).isBlank()) {
        cells.remove(cells.size() - 1);
      }
      for (int i = 0; i < cells.size(); i++) {
        cells.set(i, dialect.numbers().normalize(cells.get(i), i));
      }
      return parser.parse(Collections.unmodifiableList(cells));
    };
  }
}
