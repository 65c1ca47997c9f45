package io.quorate.examples.tabular;

import io.quorate.replication.data.CsvTable;
import java.util.List;
import java.util.Locale;
import java.util.Set;
import java.util.stream.IntStream;

/** Chooses the column to predict if the user has named none. */
final class LabelColumn {
  private static final Set<String> NAMES = Set.of("label", "class", "target", "category");

  private LabelColumn() {}

  /**
   * The column with a typical name for labels. Otherwise, among the columns with repeated words:
   * the first if that is the first column of the table, the only one, or the last if that is the
   * last column of the table.
   */
  static int of(CsvTable csv) {
    int last = csv.names().size() - 1;
    List<Integer> named =
        IntStream.rangeClosed(0, last)
            .filter(i -> NAMES.contains(csv.names().get(i).toLowerCase(Locale.ROOT)))
            .boxed()
            .toList();
    if (named.size() == 1) {
      return named.getFirst();
    }
    List<Integer> words =
        IntStream.rangeClosed(0, last)
            .filter(i -> !csv.hasNumbers(i) && repeats(csv, i))
            .boxed()
            .toList();
    if (words.contains(0) || words.isEmpty()) {
      return 0;
    }
    return words.size() == 1 || !words.contains(last) ? words.getFirst() : last;
  }

  private static boolean repeats(CsvTable csv, int column) {
    long values = csv.rows().stream().map(row -> row.cells().get(column)).distinct().count();
    return values > 1 && 2 * values <= csv.rows().size();
  }
}
