package io.quorate.examples.recommender;

import io.quorate.examples.tabular.TableException;
import io.quorate.replication.data.CsvTable;
import java.io.IOException;
import java.nio.file.Path;
import java.util.ArrayList;
import java.util.Arrays;
import java.util.LinkedHashSet;
import java.util.List;
import java.util.Locale;
import java.util.Set;
import java.util.SortedMap;
import java.util.SplittableRandom;
import java.util.TreeMap;
import java.util.stream.IntStream;

/**
 * The items that each user has visited.
 *
 * @param byUser items for each user, in the order of the data; each at least once
 * @param items how many items there are; they are 1 to this
 */
public record Visits(SortedMap<Integer, int[]> byUser, int items) {
  static final int MAX_ITEMS = 2_000;

  private static final int GENERATED_ITEMS = 285;
  private static final int TOPICS = 15;
  private static final double SKEW = 1.3;
  private static final double LOYALTY = 0.6;
  private static final double MORE = 0.8;

  public int count() {
    return byUser.values().stream().mapToInt(items -> items.length).sum();
  }

  /** The share of all visits that went to the ten most visited items. */
  double topTenShare() {
    int[] visits = new int[items + 1];
    byUser.values().forEach(history -> Arrays.stream(history).forEach(item -> visits[item]++));
    Arrays.sort(visits);
    int top = 0;
    for (int i = 0; i < Math.min(10, items); i++) {
      top += visits[items - i];
    }
    return (double) top / count();
  }

  /**
   * Made-up visits as skewed as those of a real site: three per user, more than half of them to ten
   * items, and most of a user's visits within one topic.
   */
  public static Visits generate(int users, long seed) {
    SplittableRandom random = new SplittableRandom(seed);
    double[] sums = new double[GENERATED_ITEMS + 1];
    for (int item = 1; item <= GENERATED_ITEMS; item++) {
      sums[item] = sums[item - 1] + Math.pow(item, -SKEW);
    }
    SortedMap<Integer, int[]> byUser = new TreeMap<>();
    for (int user = 1; user <= users; user++) {
      List<Integer> history = new ArrayList<>();
      int first = draw(sums, random);
      history.add(first);
      while (random.nextDouble() < MORE && history.size() < 30) {
        int item = draw(sums, random);
        boolean loyal = random.nextDouble() < LOYALTY;
        while (loyal && item % TOPICS != first % TOPICS) {
          item = draw(sums, random);
        }
        if (!history.contains(item)) {
          history.add(item);
        }
      }
      byUser.put(user, history.stream().mapToInt(Integer::intValue).toArray());
    }
    return new Visits(byUser, GENERATED_ITEMS);
  }

  private static int draw(double[] sums, SplittableRandom random) {
    int at = Arrays.binarySearch(sums, random.nextDouble() * sums[sums.length - 1]);
    return Math.min(sums.length - 1, at < 0 ? -at - 1 : at + 1);
  }

  /**
   * Reads a table of users and items, as {@link CsvTable} does. Both are numbers. With a header, the
   * columns are found by their names; without one, the user comes first.
   *
   * @throws TableException if the file cannot be read or has another form
   */
  public static Visits read(Path file) {
    CsvTable csv;
    try {
      csv = CsvTable.read(file);
    } catch (IOException e) {
      throw new TableException(e.getMessage());
    }
    if (csv.names().isEmpty()) {
      throw new TableException(file + ": line 1: empty: expected visits, user,item");
    }
    CsvTable.Line first = csv.header().orElseGet(csv.rows()::getFirst);
    boolean headed = csv.header().isPresent();
    int userAt = headed ? column(file, first, "user") : 0;
    int itemAt = headed ? column(file, first, "item") : 1;
    if (first.cells().size() < 2 || !headed && first.cells().size() > 2) {
      throw new TableException(
          file
              + ": line "
              + first.number()
              + ": expected a user and an item, found "
              + String.join(",", first.cells()));
    }
    SortedMap<Integer, Set<Integer>> histories = new TreeMap<>();
    int items = 0;
    for (CsvTable.Line line : csv.rows()) {
      int user = positive(file, line, userAt, Integer.MAX_VALUE);
      int item = positive(file, line, itemAt, MAX_ITEMS);
      histories.computeIfAbsent(user, key -> new LinkedHashSet<>()).add(item);
      items = Math.max(items, item);
    }
    if (histories.size() < 100) {
      throw new TableException(file + ": needs at least 100 users, has " + histories.size());
    }
    SortedMap<Integer, int[]> byUser = new TreeMap<>();
    histories.forEach(
        (user, history) ->
            byUser.put(user, history.stream().mapToInt(Integer::intValue).toArray()));
    return new Visits(byUser, items);
  }

  /** The column called {@code name}, or the only one whose name contains it, such as user_id. */
  private static int column(Path file, CsvTable.Line header, String name) {
    List<String> names =
        header.cells().stream().map(cell -> cell.toLowerCase(Locale.ROOT)).toList();
    List<Integer> found =
        IntStream.range(0, names.size()).filter(i -> names.get(i).contains(name)).boxed().toList();
    if (names.contains(name)) {
      return names.indexOf(name);
    } else if (found.size() == 1) {
      return found.get(0);
    }
    throw new TableException(
        file
            + ": line "
            + header.number()
            + ": expected the columns user and item, found "
            + String.join(",", header.cells()));
  }

  private static int positive(Path file, CsvTable.Line line, int column, int most) {
    String cell = line.cells().get(column);
    // Spreadsheets and data frames write whole numbers with decimals in some columns.
    String digits = cell.replaceFirst("[.,]0{1,2}$", "");
    if (digits.matches("0*[1-9][0-9]{0,9}") && Long.parseLong(digits) <= most) {
      return (int) Long.parseLong(digits);
    }
    throw new TableException(
        file
            + ": line "
            + line.number()
            + ": must be a number from 1 to "
            + most
            + ", written in digits alone, was \""
            + cell
            + "\"");
  }
}
