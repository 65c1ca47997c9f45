package io.quorate.examples.conditions;

import java.io.ByteArrayOutputStream;
import java.io.OutputStream;
import java.io.PrintStream;
import java.nio.charset.StandardCharsets;
import org.slf4j.LoggerFactory;

/**
 * Captures the warnings and errors that the current thread logs. The logger of the tests writes to
 * {@code System.err}, and a simulation runs on one thread.
 */
final class Warnings implements AutoCloseable {
  private final PrintStream original = System.err;
  private final Thread owner = Thread.currentThread();
  private final ByteArrayOutputStream line = new ByteArrayOutputStream();
  private final boolean captured;
  private int count;
  private String first = "";

  Warnings() {
    System.setErr(new PrintStream(new Lines(), true, StandardCharsets.UTF_8));
    // Another test of this process may have configured the logger to print errors only.
    LoggerFactory.getLogger(Warnings.class).warn("probe");
    captured = count == 1;
    count = 0;
    first = "";
  }

  /** Returns whether warnings reach this object at all. */
  boolean areCaptured() {
    return captured;
  }

  int count() {
    return count;
  }

  /** The first warning; empty if there is none. */
  String first() {
    return first;
  }

  @Override
  public void close() {
    System.setErr(original);
  }

  private void endLine() {
    String text = line.toString(StandardCharsets.UTF_8);
    line.reset();
    if (text.contains("] WARN ") || text.contains("] ERROR ")) {
      first = count == 0 ? text : first;
      count++;
    }
  }

  private final class Lines extends OutputStream {
    @Override
    public void write(int value) {
      if (!Thread.currentThread().equals(owner)) {
        original.write(value);
      } else if (value == '\n') {
        endLine();
      } else {
        line.write(value);
      }
    }
  }
}
