package io.quorate.replication.data;

import java.util.ArrayList;
import java.util.List;

/**
 * The cells of a row as positions in its text, so that numbers and unused cells need no copies.
 *
 * @param bounds the beginning and the end of each cell, without its quotes. The end of a quoted
 *     cell is stored as its complement
 */
record CsvCells(String row, int[] bounds, int count) {
  String text(int cell) {
    int end = bounds[2 * cell + 1];
    return end < 0
        ? row.substring(bounds[2 * cell], ~end).replace("\"\"", "\"")
        : row.substring(bounds[2 * cell], end);
  }

  /** See {@link PlainDecimalParser#parse}. */
  double plainNumber(int cell) {
    int end = bounds[2 * cell + 1];
    return PlainDecimalParser.parse(row, bounds[2 * cell], end < 0 ? ~end : end);
  }

  /** The number of cells without the blank ones at the end, but at least {@code least}. */
  int filled(int least) {
    int end = count;
    while (end > least && text(end - 1).isBlank()) {
      end--;
    }
    return end;
  }

  List<String> texts() {
    List<String> texts = new ArrayList<>(count);
    for (int i = 0; i < count; i++) {
      texts.add(text(i));
    }
    return texts;
  }
}
