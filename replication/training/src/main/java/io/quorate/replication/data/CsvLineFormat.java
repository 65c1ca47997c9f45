package io.quorate.replication.data;

/** A format of all rows of a table, including its header. */
record CsvLineFormat() implements CsvDialect.Table<CsvLine> {
  @Override
  public String separators() {
    return CsvDialect.SEPARATORS;
  }

  @Override
  public boolean skipsHeader(CsvDialect dialect) {
    return false;
  }

  @Override
  public Parser<String, CsvLine> parser(CsvDialect dialect, String header) {
    return text ->
        new CsvLine(dialect.separator(), CsvCellSplitter.parse(text, dialect.separator()));
  }
}
