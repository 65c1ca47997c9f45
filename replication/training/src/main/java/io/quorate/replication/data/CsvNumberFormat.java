package io.quorate.replication.data;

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
      int end = cells.size();
      while (end > 1 && cells.get(end - 1).isBlank()) {
        end--;
      }
      return parser.parse(cells.subList(0, end).stream().map(dialect::normalize).toList());
    };
  }
}
