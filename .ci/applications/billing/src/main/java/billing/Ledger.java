package billing;

import java.io.IOException;
import java.io.UncheckedIOException;
import java.nio.file.Files;
import java.nio.file.Path;
import java.nio.file.StandardOpenOption;

/** A file that stands for the bank. All processes append lines {@code EVENT SUBJECT NODE}. */
record Ledger(Path file, String node) {
  void add(String event, String subject) {
    try {
      Files.writeString(file, event + " " + subject + " " + node + "\n", StandardOpenOption.APPEND);
    } catch (IOException e) {
      throw new UncheckedIOException(e);
    }
  }
}
