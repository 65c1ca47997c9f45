package io.quorate.replication.parameters;

import io.quorate.core.argument.ArgumentBounds;
import io.quorate.core.argument.Text;
import java.util.Objects;

/**
 * One table of a model: rows of equal length, identified by a number. All nodes of a job must have
 * the same tables.
 *
 * <p>A key without a row reads as its initial values, which depend only on the job's seed, the
 * table and the key. The first gradient creates the row.
 *
 * @param name 1 to 40 of the characters {@code a-z A-Z 0-9 . _ -}
 * @param width the number of floats in a row; 1 to 16,384
 * @param optimizer updates the rows
 * @param initialScale initial values are distributed uniformly between {@code -initialScale} and
 *     {@code initialScale}; at least 0 and finite
 * @param expiryAfter the number of steps without a gradient after which a row is reset to its
 *     initial state; at least 1
 */
public record ParameterTable(
    String name, int width, RowOptimizer optimizer, float initialScale, long expiryAfter) {
  private static final int MAX_WIDTH = 1 << 14;

  public ParameterTable {
    if (name == null || !name.matches("[a-zA-Z0-9._-]{1,40}")) {
      throw new IllegalArgumentException(
          "name of a table must be 1 to 40 of a-z A-Z 0-9 . _ -, was " + Text.quote(name));
    }
    ArgumentBounds.requireRange("width", width, 1, MAX_WIDTH);
    Objects.requireNonNull(optimizer, "optimizer");
    if (!(initialScale >= 0) || Float.isInfinite(initialScale)) {
      throw new IllegalArgumentException(
          "initialScale must be at least 0 and finite, was " + initialScale);
    }
    ArgumentBounds.requireAtLeast("expiryAfter", expiryAfter, 1);
  }

  /**
   * Creates a table with Adagrad at a rate of 0.05, initial values between -0.01 and 0.01, and rows
   * that never expire.
   */
  public static ParameterTable of(String name, int width) {
    return new ParameterTable(name, width, RowOptimizer.adagrad(0.05), 0.01f, Long.MAX_VALUE);
  }

  public ParameterTable withOptimizer(RowOptimizer optimizer) {
    return new ParameterTable(name, width, optimizer, initialScale, expiryAfter);
  }

  public ParameterTable withInitialScale(float initialScale) {
    return new ParameterTable(name, width, optimizer, initialScale, expiryAfter);
  }

  public ParameterTable withExpiryAfter(long steps) {
    return new ParameterTable(name, width, optimizer, initialScale, steps);
  }
}
