package io.quorate.examples.platform;

import java.io.PrintStream;
import java.util.ArrayList;
import java.util.List;
import java.util.Locale;
import java.util.Optional;
import java.util.Set;
import java.util.TreeSet;

/** Requirements, what was measured, and whether that is enough. */
final class Scorecard {
  /**
   * One line.
   *
   * @param value as measured, in {@code unit}; null if it was never reached
   * @param limit null if nothing is required
   */
  record Row(
      String requirement, Double value, String unit, String measured, Double limit, boolean met) {}

  private final List<Row> rows = new ArrayList<>();

  /** The requirements that hold on any machine, however slow. */
  private final Set<String> untimed = new TreeSet<>();

  private Optional<String> slowness = Optional.empty();

  /** Marks a requirement as independent of the machine's speed, and returns it. */
  String untimed(String requirement) {
    untimed.add(requirement);
    return requirement;
  }

  /** Names a cause that explains a missed time. The requirement stays unmet. */
  void explainTimes(String cause) {
    slowness = Optional.of(cause);
  }

  /** The last lines of the program's output. */
  String verdict() {
    if (allMet()) {
      return "All requirements were met.";
    }
    boolean onlyTimes =
        rows.stream().allMatch(row -> row.met || !untimed.contains(row.requirement));
    String advice = " All of them depend on time.%n%s%nRun the demo again on an idle machine.";
    return "Some requirements were not met."
        + slowness.filter(any -> onlyTimes).map(advice::formatted).orElse("");
  }

  void atMost(String requirement, double measured, double limit, String unit) {
    add(requirement, measured, unit, limit, measured <= limit);
  }

  void atLeast(String requirement, double measured, double limit, String unit) {
    add(requirement, measured, unit, limit, measured >= limit);
  }

  /** Adds a measurement for information only, without a requirement. */
  void tell(String what, double measured, String unit) {
    add(what, measured, unit, null, true);
  }

  private void add(String requirement, double measured, String unit, Double limit, boolean met) {
    String number =
        Double.isInfinite(measured)
            ? "never"
            : String.format(Locale.ROOT, format(measured), measured)
                + (unit.isEmpty() ? "" : " " + unit);
    Double value = Double.isFinite(measured) ? measured : null;
    rows.add(new Row(requirement, value, unit, number, limit, met));
  }

  private static String format(double measured) {
    if (measured == Math.rint(measured)) {
      return "%,.0f";
    }
    return Math.abs(measured) >= 1_000 ? "%,.0f" : "%.3f";
  }

  List<Row> rows() {
    return List.copyOf(rows);
  }

  boolean allMet() {
    return rows.stream().allMatch(Row::met);
  }

  void print(PrintStream out) {
    out.printf("%n%-56s %16s  %s%n", "requirement", "measured", "met");
    for (Row row : rows) {
      String met = row.limit() == null ? "-" : row.met() ? "yes" : "NO";
      out.printf("%-56s %16s  %s%n", row.requirement(), row.measured(), met);
    }
  }

  String json() {
    return PlatformJson.writeIndented(rows);
  }
}
