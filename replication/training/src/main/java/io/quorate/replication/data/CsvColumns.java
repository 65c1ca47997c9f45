package io.quorate.replication.data;

import io.quorate.core.argument.Text;
import java.io.IOException;
import java.util.ArrayList;
import java.util.HashMap;
import java.util.List;
import java.util.Map;
import java.util.concurrent.ConcurrentHashMap;
import java.util.stream.Collectors;

/** Finds the columns of a CSV file by their names. Thread-safe. */
final class CsvColumns {
  private static final int MAX_LISTED = 30;
  private static final int MAX_NAME_LENGTH = 80;

  /** Marks a name that matches several columns if letter case is ignored. */
  private static final int AMBIGUOUS = -1;

  private final List<String> names = new ArrayList<>();

  /** The names in the file, and the other spellings that callers have used. */
  private final Map<String, Integer> bySpelling = new ConcurrentHashMap<>();

  private final Map<String, Integer> byFoldedName = new HashMap<>();

  CsvColumns(List<String> header) throws IOException {
    for (int i = 0; i < header.size(); i++) {
      String name = header.get(i).strip();
      if (name.isEmpty()) {
        continue;
      }
      if (bySpelling.put(name, i) != null) {
        throw new IOException("two columns have the name " + shortened(name));
      }
      names.add(name);
      byFoldedName.merge(folded(name), i, (first, second) -> AMBIGUOUS);
    }
  }

  /** Folds each character as {@link String#equalsIgnoreCase} does. */
  private static String folded(String name) {
    int[] points =
        name.codePoints().map(Character::toUpperCase).map(Character::toLowerCase).toArray();
    return new String(points, 0, points.length);
  }

  private static String shortened(String name) {
    return Text.excerpt(name, MAX_NAME_LENGTH);
  }

  /**
   * The position of {@code column}, or of the only column that differs from it in letter case.
   *
   * @throws IllegalArgumentException if there is no such column
   */
  int indexOf(String column) {
    Integer known = bySpelling.get(column);
    if (known != null) {
      return known;
    }
    int index = byFoldedName.getOrDefault(folded(column), AMBIGUOUS);
    if (index == AMBIGUOUS) {
      throw new IllegalArgumentException(
          "there is no column " + column + ", only " + listed() + otherSeparator());
    }
    bySpelling.put(column, index);
    return index;
  }

  private String listed() {
    String end = names.size() > MAX_LISTED ? "] and " + (names.size() - MAX_LISTED) + " more" : "]";
    return names.stream()
        .limit(MAX_LISTED)
        .map(CsvColumns::shortened)
        .collect(Collectors.joining(", ", "[", end));
  }

  /** A hint if the only column name looks like a row with another separator. */
  private String otherSeparator() {
    for (char other : new char[] {';', '\t', ',', '|'}) {
      if (names.size() == 1 && names.get(0).indexOf(other) >= 0) {
        return ": its cells seem to be separated by "
            + (other == '\t' ? "tabs" : "'" + other + "'");
      }
    }
    return "";
  }
}
