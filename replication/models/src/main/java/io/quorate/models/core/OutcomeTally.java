package io.quorate.models.core;

import java.util.Collections;
import java.util.SortedMap;
import java.util.TreeMap;

/**
 * The answers and outcomes of one trial, summed in a bounded number of cells. A cell is one step of
 * the release, one of the two versions, one group of users, and one period in which the answers
 * were given. Tallies add up. Immutable.
 *
 * <p>Periods merge as they age, so that there are at most two for each doubling of the age.
 *
 * @param cells the cells that have answers or outcomes
 * @param stable the distribution of the stable version's outcomes
 * @param onTrial the same for the version on trial
 */
public record OutcomeTally(
    SortedMap<Cell, Sum> cells, OutcomeSpread stable, OutcomeSpread onTrial) {
  /**
   * Each user belongs to one group, so groups are independent even if a user's outcomes are not.
   */
  public static final int GROUPS = 32;

  /** The step in which the version has all users. The steps before it have lower numbers. */
  public static final int LAST_STEP = 7;

  /** The number of combinations of a step, a version and a group. */
  public static final int CELLS = (LAST_STEP + 1) * 2 * GROUPS;

  public static final OutcomeTally NONE =
      new OutcomeTally(new TreeMap<>(), OutcomeSpread.NONE, OutcomeSpread.NONE);

  /**
   * The place of some answers.
   *
   * @param number the result of {@link #cellOf}
   * @param endSeconds the wall-clock time before which all of them were given
   */
  public record Cell(int number, long endSeconds) implements Comparable<Cell> {
    /**
     * The cell of an answer. Its period is the longest one that is aligned to its length, a power
     * of two, and has ended at least that long ago.
     */
    public static Cell of(int number, long answeredSeconds, long nowSeconds) {
      long length = 1;
      while (endOf(answeredSeconds, 2 * length) + 2 * length <= nowSeconds) {
        length *= 2;
      }
      return new Cell(number, endOf(answeredSeconds, length));
    }

    private static long endOf(long seconds, long length) {
      return (seconds | (length - 1)) + 1;
    }

    public boolean isOnTrial() {
      return number / GROUPS % 2 == 1;
    }

    @Override
    public int compareTo(Cell other) {
      return endSeconds == other.endSeconds
          ? Integer.compare(number, other.number)
          : Long.compare(endSeconds, other.endSeconds);
    }
  }

  /**
   * The content of some cells.
   *
   * @param answers the answers that callers have got, with or without an outcome
   * @param count the outcomes
   * @param total the sum of the outcomes
   */
  public record Sum(long answers, long count, double total) {
    static final Sum ZERO = new Sum(0, 0, 0);

    public Sum plus(Sum other) {
      return new Sum(answers + other.answers, count + other.count, total + other.total);
    }

    Sum negated() {
      return new Sum(-answers, -count, -total);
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

  OutcomeSpread spread(boolean isOnTrial) {
    return isOnTrial ? onTrial : stable;
  }

  /** Adds another tally, and merges the periods that have aged. */
  public OutcomeTally plus(OutcomeTally other, long nowSeconds) {
    SortedMap<Cell, Sum> next = merged(cells, nowSeconds);
    merged(other.cells, nowSeconds).forEach((cell, sum) -> next.merge(cell, sum, Sum::plus));
    return new OutcomeTally(next, stable.plus(other.stable), onTrial.plus(other.onTrial));
  }

  /** Returns the same sums, in the periods of the time {@code nowSeconds}. */
  public static SortedMap<Cell, Sum> merged(SortedMap<Cell, Sum> cells, long nowSeconds) {
    SortedMap<Cell, Sum> next = new TreeMap<>(cells);
    cells.forEach((cell, _) -> {
      Cell aged = Cell.of(cell.number, cell.endSeconds - 1, nowSeconds);
      if (aged.endSeconds != cell.endSeconds) {
        next.merge(aged, next.remove(cell), Sum::plus);
      }
    });
    return next;
  }
}
