package io.quorate.replication.parameters.core;

import java.util.ArrayList;
import java.util.List;
import java.util.Optional;
import java.util.stream.Collectors;

/**
 * The format of stored rows. Its text, such as {@code slots=16 shards=4 items=2+4}, is in every
 * file of rows.
 *
 * @param slots the number of parts of the key space
 * @param shards the number of clocks of each slot
 * @param tables the tables, in their order within a slot
 */
public record RowLayout(int slots, int shards, List<Table> tables) {
  /**
   * The format of one table.
   *
   * @param width the number of values in a row
   * @param floats the length of a record: the values, the optimizer's state, and two for the last
   *     step
   */
  public record Table(String name, int width, int floats) {
    private static final int STEP_FLOATS = 2;

    private String optimizer() {
      int state = floats - width - STEP_FLOATS;
      return state == 0 ? "SGD" : state == 1 ? "Adagrad" : state == 2 * width ? "Adam" : "" + state;
    }

    private String difference(Table here) {
      return width != here.width
          ? "width=" + width + " there, width=" + here.width + " here"
          : "optimizer " + optimizer() + " there, " + here.optimizer() + " here";
    }
  }

  public RowLayout {
    tables = List.copyOf(tables);
  }

  /**
   * Parses the format of {@link #toString}.
   *
   * @throws IllegalArgumentException if {@code text} has another form
   */
  public static RowLayout parse(String text) {
    if (!text.matches("slots=\\d{1,9} shards=\\d{1,9}( [a-zA-Z0-9._-]+=\\d{1,9}\\+\\d{1,9})+")) {
      throw new IllegalArgumentException("not a row layout: " + text);
    }
    List<Table> tables = new ArrayList<>();
    String[] parts = text.split(" ");
    for (int i = 2; i < parts.length; i++) {
      String[] table = parts[i].split("[=+]");
      tables.add(new Table(table[0], Integer.parseInt(table[1]), Integer.parseInt(table[2])));
    }
    return new RowLayout(number(parts[0]), number(parts[1]), tables);
  }

  private static int number(String setting) {
    return Integer.parseInt(setting.substring(setting.indexOf('=') + 1));
  }

  /** The table called {@code name}. */
  public Optional<Table> table(String name) {
    return tables.stream().filter(table -> table.name().equals(name)).findFirst();
  }

  /**
   * Lists the differences that prevent a job with the layout {@code here} from reading these rows,
   * as in {@code slots=16 there, slots=32 here}. A different number of shards, additional tables
   * and missing ones are compatible.
   *
   * @return an empty text if the job can read them
   */
  public String differences(RowLayout here) {
    List<String> found = new ArrayList<>();
    if (slots != here.slots) {
      found.add("slots=" + slots + " there, slots=" + here.slots + " here");
    }
    for (Table table : tables) {
      here.table(table.name())
          .filter(own -> !own.equals(table))
          .ifPresent(own -> found.add("table " + table.name() + ": " + table.difference(own)));
    }
    return String.join("; ", found);
  }

  /** The names of tables that these rows have and {@code here} does not. */
  public List<String> missingFrom(RowLayout here) {
    return tables.stream().map(Table::name).filter(name -> here.table(name).isEmpty()).toList();
  }

  @Override
  public String toString() {
    return "slots="
        + slots
        + " shards="
        + shards
        + " "
        + tables.stream()
            .map(table -> table.name() + "=" + table.width() + "+" + table.floats())
            .collect(Collectors.joining(" "));
  }
}
