package io.quorate.examples.tabular;

import java.util.ArrayList;
import java.util.Comparator;
import java.util.HashMap;
import java.util.HashSet;
import java.util.List;
import java.util.Locale;
import java.util.Map;
import java.util.Set;
import java.util.regex.Pattern;

/**
 * The encoding of one column for the model: a number, or the index of a frequent word.
 *
 * @param name the name from the header
 * @param words the index of each word among the features; empty for numbers
 */
public record ColumnEncoding(String name, Map<String, Integer> words) {
  private static final int MAX_WORDS = 200;

  /** Common texts for missing numbers. */
  private static final Set<String> MISSING =
      Set.of("", "-", "?", "na", "n/a", "#n/a", "nan", "null", "none");

  private static final Pattern GAP = Pattern.compile("[^\\p{L}\\p{N}]+");

  public ColumnEncoding {
    words = Map.copyOf(words);
  }

  /** Creates a column of numbers. */
  static ColumnEncoding ofNumbers(String name) {
    return new ColumnEncoding(name, Map.of());
  }

  /** Creates a column of texts, encoded by the most frequent words in {@code cells}. */
  static ColumnEncoding ofTexts(String name, List<String> cells) {
    Map<String, Integer> counts = new HashMap<>();
    cells.forEach(cell -> words(cell).forEach(word -> counts.merge(word, 1, Integer::sum)));
    List<String> frequent =
        counts.entrySet().stream()
            .sorted(
                Map.Entry.<String, Integer>comparingByValue(Comparator.reverseOrder())
                    .thenComparing(Map.Entry.comparingByKey()))
            .limit(MAX_WORDS)
            .map(Map.Entry::getKey)
            .toList();
    Map<String, Integer> places = new HashMap<>();
    frequent.forEach(word -> places.put(word, places.size()));
    return new ColumnEncoding(name, places);
  }

  private static List<String> words(String cell) {
    List<String> words = new ArrayList<>(List.of(GAP.split(cell.toLowerCase(Locale.ROOT))));
    words.removeIf(String::isEmpty);
    return new ArrayList<>(new HashSet<>(words));
  }

  boolean isText() {
    return !words.isEmpty();
  }

  int features() {
    return isText() ? words.size() : 1;
  }

  /** Returns whether {@code cell} has no number in a column of numbers. */
  boolean lacks(String cell) {
    return !isText() && MISSING.contains(cell.toLowerCase(Locale.ROOT));
  }

  /**
   * Writes the features of {@code cell}. A number is in Java's notation.
   *
   * @throws IllegalArgumentException if the column has numbers and {@code cell} is not a finite one
   */
  void write(String cell, float[] features, int at) {
    if (isText()) {
      for (String word : words(cell)) {
        Integer place = words.get(word);
        if (place != null) {
          features[at + place] = 1;
        }
      }
      return;
    }
    try {
      features[at] = (float) Double.parseDouble(cell);
    } catch (NumberFormatException _) {
      throw notANumber(cell);
    }
    if (!Float.isFinite(features[at])) {
      throw notANumber(cell);
    }
  }

  IllegalArgumentException notANumber(String cell) {
    String shown = cell.length() > 20 ? cell.substring(0, 20) + "..." : cell;
    return new IllegalArgumentException(
        "column " + name + " must have a finite number, was \"" + shown + "\"");
  }
}
