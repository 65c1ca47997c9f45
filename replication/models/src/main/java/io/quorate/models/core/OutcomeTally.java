package io.quorate.models.core;

import java.util.ArrayList;
import java.util.Collections;
import java.util.List;
import java.util.Map;
import java.util.SortedMap;
import java.util.TreeMap;

/**
 * The outcomes of one trial's answers, summed in a bounded number of cells. A cell is one step of
 * the release, one of the two versions, and one group of users. Tallies add up. Immutable.
 *
 * @param cells the cells that have outcomes, by {@link #cellOf}
 */
public record OutcomeTally(SortedMap<Integer, Sum> cells) {
  /**
   * Each user belongs to one group, so groups are independent even if a user's outcomes are not.
   */
  public static final int GROUPS = 32;

  /** The step in which the version has all users. The steps before it have lower numbers. */
  public static final int LAST_STEP = 7;

  public static final int CELLS = (LAST_STEP + 1) * 2 * GROUPS;
  public static final OutcomeTally NONE = new OutcomeTally(new TreeMap<>());

  private static final int NUMBERS_PER_CELL = 5;

  /**
   * Some outcomes.
   *
   * @param delaySeconds the total time between their answers and their reports
   */
  public record Sum(long count, double total, long delaySeconds) {
    static final Sum ZERO = new Sum(0, 0, 0);

    public Sum plus(Sum other) {
      return new Sum(count + other.count, total + other.total, delaySeconds + other.delaySeconds);
    }

    Sum negated() {
      return new Sum(-count, -total, -delaySeconds);
    }

    double mean() {
      return total / count;
    }
  }

  public OutcomeTally {
    cells = Collections.unmodifiableSortedMap(new TreeMap<>(cells));
  }

  /** The number of a cell; {@code isOnTrial} is false for the stable version. */
  public static int cellOf(int step, boolean isOnTrial, int group) {
    return (2 * step + (isOnTrial ? 1 : 0)) * GROUPS + group;
  }

  /** The sums of all groups in one step of one version. */
  List<Sum> groups(int step, boolean isOnTrial) {
    List<Sum> groups = new ArrayList<>();
    for (int group = 0; group < GROUPS; group++) {
      groups.add(cells.getOrDefault(cellOf(step, isOnTrial, group), Sum.ZERO));
    }
    return groups;
  }

  /** Adds the growth of one process's tally from {@code earlier} to {@code later}. */
  OutcomeTally plusGrowth(OutcomeTally earlier, OutcomeTally later) {
    SortedMap<Integer, Sum> next = new TreeMap<>(cells);
    later.cells.forEach((cell, sum) -> {
      Sum growth = sum.plus(earlier.cells.getOrDefault(cell, Sum.ZERO).negated());
      if (growth.count > 0) {
        next.merge(cell, growth, Sum::plus);
      }
    });
    return new OutcomeTally(next);
  }

  /** For each cell: its number, count, the upper and lower bits of its total, and its delay. */
  public List<Long> toNumbers() {
    List<Long> numbers = new ArrayList<>();
    for (Map.Entry<Integer, Sum> cell : cells.entrySet()) {
      Sum sum = cell.getValue();
      long bits = Double.doubleToLongBits(sum.total);
      numbers.addAll(
          List.of(
              (long) cell.getKey(), sum.count, bits >>> 32, bits & 0xFFFF_FFFFL, sum.delaySeconds));
    }
    return numbers;
  }

  /**
   * The inverse of {@link #toNumbers}.
   *
   * @throws IllegalArgumentException if the numbers have another form
   */
  public static OutcomeTally ofNumbers(List<Long> numbers) {
    SortedMap<Integer, Sum> cells = new TreeMap<>();
    for (int i = 0; i + NUMBERS_PER_CELL <= numbers.size(); i += NUMBERS_PER_CELL) {
      long cell = numbers.get(i);
      double total = Double.longBitsToDouble(numbers.get(i + 2) << 32 | numbers.get(i + 3));
      if (cell < 0 || cell >= CELLS || !Double.isFinite(total)) {
        throw new IllegalArgumentException("cell " + cell + " of outcomes has the total " + total);
      }
      cells.put((int) cell, new Sum(numbers.get(i + 1), total, numbers.get(i + 4)));
    }
    return new OutcomeTally(cells);
  }
}
