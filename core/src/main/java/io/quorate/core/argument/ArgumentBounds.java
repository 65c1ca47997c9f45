package io.quorate.core.argument;

/**
 * Checks whole numbers. Each method throws an {@link IllegalArgumentException} that names the
 * argument and its value.
 */
public final class ArgumentBounds {
  private ArgumentBounds() {}

  public static void requireAtLeast(String name, long value, long min) {
    if (value < min) {
      throw new IllegalArgumentException(name + " must be at least " + min + ", was " + value);
    }
  }

  /** Accepts {@code min}, {@code max} and the values between them. */
  public static void requireRange(String name, long value, long min, long max) {
    if (value < min || value > max) {
      throw new IllegalArgumentException(
          name + " must be " + min + " to " + max + ", was " + value);
    }
  }
}
