package io.quorate.replication.data;

import java.io.IOException;

/** A part of a file that is not a valid example. */
public final class BrokenExampleException extends IOException {
  private final long line;
  private final long lines;

  /**
   * Creates an exception with a description of the problem.
   *
   * @param line the line on which the example begins, from 1 on
   */
  public BrokenExampleException(long line, String problem) {
    this(line, 1, problem);
  }

  /** As above, for an example that ends {@code lines} lines later. */
  BrokenExampleException(long line, long lines, String problem) {
    super(problem);
    this.line = line;
    this.lines = Math.max(1, lines);
  }

  public long line() {
    return line;
  }

  /** The number of lines that are skipped. */
  long lines() {
    return lines;
  }
}
