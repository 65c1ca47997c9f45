package io.quorate.python;

import static org.assertj.core.api.Assertions.assertThat;
import static org.junit.jupiter.api.Assumptions.abort;

import java.io.IOException;
import java.nio.charset.StandardCharsets;
import java.nio.file.Path;
import java.util.List;
import java.util.Set;
import java.util.concurrent.ConcurrentHashMap;
import java.util.stream.Stream;

/** Runs the scripts of tests with the Python that the variable {@code QUORATE_PYTHON} names. */
public final class Python {
  private static final String PROGRAM = System.getenv().getOrDefault("QUORATE_PYTHON", "python3");

  /** The modules that have been found. An import can take seconds. */
  private static final Set<String> FOUND = ConcurrentHashMap.newKeySet();

  private Python() {}

  /** Skips the calling test, with a line of output, unless Python has all {@code modules}. */
  public static void require(String... modules) throws InterruptedException {
    if (FOUND.containsAll(List.of(modules))) {
      return;
    }
    String names = String.join(", ", modules);
    String problem;
    try {
      Process process = start(Stream.of("-c", "import " + names));
      problem = output(process).stream().reduce("", (earlier, last) -> last);
      if (process.waitFor() == 0) {
        FOUND.addAll(List.of(modules));
        return;
      }
    } catch (IOException e) {
      problem = e.getMessage();
    }
    String reason = "skipped: set QUORATE_PYTHON to a Python with " + names + " (" + problem + ")";
    System.err.println(reason);
    abort(reason);
  }

  /** Runs a script of {@code src/test/python}, which must succeed, and returns its lines. */
  public static List<String> run(String script, Object... arguments)
      throws IOException, InterruptedException {
    Process process =
        start(Stream.concat(Stream.of("src/test/python/" + script), Stream.of(arguments)));
    List<String> lines = output(process);
    assertThat(process.waitFor()).as("%s:%n%s", script, String.join("\n", lines)).isZero();
    return lines;
  }

  /** The folder of this Python's environment. */
  public static Path environment() throws IOException {
    return Path.of(output(start(Stream.of("-c", "import sys; print(sys.prefix)"))).getLast());
  }

  private static Process start(Stream<Object> arguments) throws IOException {
    Stream<Object> command = Stream.concat(Stream.of(PROGRAM, "-B", "-W", "ignore"), arguments);
    return new ProcessBuilder(command.map(String::valueOf).toList())
        .redirectErrorStream(true)
        .start();
  }

  private static List<String> output(Process process) throws IOException {
    return new String(process.getInputStream().readAllBytes(), StandardCharsets.UTF_8)
        .lines()
        .toList();
  }
}
