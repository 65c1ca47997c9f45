package io.quorate.core.process;

import java.io.IOException;
import java.io.UncheckedIOException;
import java.nio.charset.StandardCharsets;
import java.nio.file.Files;
import java.nio.file.Path;
import java.util.ArrayList;
import java.util.List;

/**
 * Keeps the standard error of a test's processes, for the message of a failure. Not thread-safe.
 *
 * @since 0.2.0
 */
public final class ErrorLogs {
  private final Path directory;
  private final List<Path> files = new ArrayList<>();

  /** Creates {@code directory} if it is missing. */
  public ErrorLogs(Path directory) throws IOException {
    this.directory = Files.createDirectories(directory);
  }

  /** Starts {@code process} with a new file for its standard error. */
  public Process start(String name, ProcessBuilder process) throws IOException {
    Path file = directory.resolve(files.size() + "-" + name + ".stderr");
    Process started = process.redirectError(file.toFile()).start();
    files.add(file);
    return started;
  }

  /** Returns the output so far, in the order in which the processes were started. */
  public String text() {
    StringBuilder text = new StringBuilder();
    for (Path file : files) {
      try {
        text.append("\n").append(file.getFileName()).append(":\n");
        text.append(new String(Files.readAllBytes(file), StandardCharsets.UTF_8));
      } catch (IOException e) {
        throw new UncheckedIOException(e);
      }
    }
    return text.toString();
  }
}
