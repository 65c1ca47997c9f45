package io.quorate.onnx;

import java.util.ArrayList;
import java.util.List;

/**
 * An integer that {@link RowWiseGraphCheck} follows through a graph: a constant, the number of
 * rows, or an unknown number that does not depend on the rows, such as the length of all texts.
 *
 * @param value the value of a constant
 * @param symbol equal for numbers that are known to be equal
 */
record Dimension(long value, Object symbol) {
  private static final Object CONSTANT = new Object();
  static final Dimension ROWS = unknown();
  static final Dimension ONE = of(1);

  static Dimension of(long value) {
    return new Dimension(value, CONSTANT);
  }

  static Dimension unknown() {
    return new Dimension(0, new Object());
  }

  boolean isConstant() {
    return symbol == CONSTANT;
  }

  boolean is(long constant) {
    return isConstant() && value == constant;
  }

  boolean isRows() {
    return equals(ROWS);
  }

  /** The size of an axis that consists of this one and {@code other}. */
  Dimension plus(Dimension other) {
    UnprovedException.require(!isRows() && !other.isRows());
    return isConstant() && other.isConstant() ? of(Math.addExact(value, other.value)) : unknown();
  }

  /** The size of an axis after broadcasting. A constant cannot have an entry for each row. */
  Dimension broadcast(Dimension other) {
    if (is(1) || equals(other)) {
      return other;
    } else if (other.is(1)) {
      return this;
    }
    UnprovedException.require(!isRows() && !other.isRows());
    return isConstant() ? this : other.isConstant() ? other : unknown();
  }

  static Dimension product(List<Dimension> factors) {
    return quotient(factors, List.of());
  }

  /** Divides two products. The result must not be a multiple or a fraction of the rows. */
  static Dimension quotient(List<Dimension> dividend, List<Dimension> divisor) {
    List<Dimension> above = variables(dividend);
    List<Dimension> below = variables(divisor);
    below.removeIf(above::remove);
    long top = constantFactor(dividend);
    long bottom = constantFactor(divisor);
    if (below.isEmpty() && bottom != 0) {
      if (above.isEmpty() && top % bottom == 0) {
        return of(top / bottom);
      } else if (above.size() == 1 && top == bottom) {
        return above.get(0);
      }
    }
    UnprovedException.require(!above.contains(ROWS) && !below.contains(ROWS));
    return unknown();
  }

  private static List<Dimension> variables(List<Dimension> factors) {
    List<Dimension> variables = new ArrayList<>(factors);
    variables.removeIf(Dimension::isConstant);
    return variables;
  }

  private static long constantFactor(List<Dimension> factors) {
    return factors.stream()
        .filter(Dimension::isConstant)
        .mapToLong(Dimension::value)
        .reduce(1, Math::multiplyExact);
  }
}
