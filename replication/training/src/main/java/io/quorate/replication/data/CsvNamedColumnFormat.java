package io.quorate.replication.data;

import io.quorate.core.argument.Text;
import java.io.IOException;
import java.util.List;

/** A format of rows whose columns are named in the first line of their file. */
record CsvNamedColumnFormat<E>(String separators, Parser<CsvRow, E> parser)
    implements CsvDialect.Table<E> {
  private static final int MAX_EXCERPT = 100;

  /** Converts the rows of one file to examples. */
  private final class Rows implements Parser<String, E> {
    private final CsvDialect dialect;
    private final CsvColumns columns;
    private final int width;
    private final String first;

    Rows(CsvDialect dialect, String header) throws IOException {
      this.dialect = dialect;
      List<String> names;
      try {
        names = CsvCellSplitter.parse(header, dialect.separator());
      } catch (IllegalArgumentException e) {
        throw new IOException("the column names have " + e.getMessage(), e);
      }
      columns = new CsvColumns(names);
      width = names.size();
      first = Text.excerpt(header, MAX_EXCERPT);
    }

    @Override
    public E parse(String text) throws Exception {
      CsvCells cells = CsvCellSplitter.split(text, dialect.separator(), true, width);
      if (cells.filled(width) != width) {
        throw new IllegalArgumentException(
            "expected "
                + width
                + " cells as in the first line, found "
                + cells.count()
                + "; the first line is: "
                + first);
      }
      return parser.parse(new CsvRow(columns, cells, dialect));
    }
  }

  @Override
  public boolean skipsHeader(CsvDialect dialect) {
    return true;
  }

  @Override
  public Parser<String, E> parser(CsvDialect dialect, String header) throws IOException {
    return new Rows(dialect, header);
  }
}
