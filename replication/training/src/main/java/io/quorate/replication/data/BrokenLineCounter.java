package io.quorate.replication.data;

import java.io.IOException;
import java.util.ArrayList;
import java.util.List;

/** Counts the skipped lines, and keeps the first ones for messages. */
final class BrokenLineCounter {
  private static final int NAMED = 3;

  private final long most;
  private final List<String> first = new ArrayList<>();
  private long count;

  BrokenLineCounter(long most) {
    this.most = most;
  }

  /**
   * Counts the lines of a broken example.
   *
   * @throws IOException if there are too many of them
   */
  void add(String file, BrokenExampleException problem) throws IOException {
    if (first.size() < NAMED) {
      first.add(file + " line " + problem.line() + ": " + problem.getMessage());
    }
    count += problem.lines();
    if (count > most) {
      throw new IOException(
          String.join("; ", first)
              + (most == 0 ? "" : "; more than " + most + " lines are not examples"));
    }
  }

  long count() {
    return count;
  }
}
