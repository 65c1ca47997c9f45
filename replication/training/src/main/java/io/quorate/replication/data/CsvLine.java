package io.quorate.replication.data;

import java.util.List;

/**
 * A row of a CSV file, with its cells as they were saved.
 *
 * @param separator the character between the cells of its file
 * @param cells without their quotes
 */
public record CsvLine(char separator, List<String> cells) {
  public CsvLine {
    cells = List.copyOf(cells);
  }
}
