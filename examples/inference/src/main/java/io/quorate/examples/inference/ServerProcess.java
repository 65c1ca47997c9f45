package io.quorate.examples.inference;

import java.io.IOException;
import java.net.URI;
import java.nio.charset.StandardCharsets;
import java.nio.file.Path;
import java.util.ArrayList;
import java.util.List;

/** A server in a JVM of its own, which prints its port and ends with its standard input. */
record ServerProcess(Process process, int port) implements AutoCloseable {
  /** Starts a small JVM that is ready soon. */
  static ServerProcess start(Class<?> main, String... arguments) throws IOException {
    return start(
        List.of(
            "-Xmx128m",
            "-XX:+UseSerialGC",
            "-XX:TieredStopAtLevel=1",
            "-XX:+ExitOnOutOfMemoryError"),
        main,
        arguments);
  }

  static ServerProcess start(List<String> flags, Class<?> main, String... arguments)
      throws IOException {
    return launch(List.of(), flags, main, arguments);
  }

  /** Starts a JVM with default settings on one core. Needs Linux. */
  static ServerProcess onCore(int core, Class<?> main, String... arguments) throws IOException {
    return launch(List.of("taskset", "-c", Integer.toString(core)), List.of(), main, arguments);
  }

  private static ServerProcess launch(
      List<String> launcher, List<String> flags, Class<?> main, String... arguments)
      throws IOException {
    List<String> command =
        new ArrayList<>(
            List.of(
                Path.of(System.getProperty("java.home"), "bin", "java").toString(),
                "-Dorg.slf4j.simpleLogger.defaultLogLevel=error",
                "-cp",
                System.getProperty("java.class.path"),
                main.getName()));
    command.addAll(1, flags);
    command.addAll(0, launcher);
    command.addAll(List.of(arguments));
    Process process =
        new ProcessBuilder(command).redirectError(ProcessBuilder.Redirect.INHERIT).start();
    String line = process.inputReader(StandardCharsets.UTF_8).readLine();
    if (line == null || !line.matches("\\d+")) {
      process.destroyForcibly();
      throw new IOException(main.getSimpleName() + " must print its port, printed " + line);
    }
    return new ServerProcess(process, Integer.parseInt(line));
  }

  /** The CPU time of the whole process so far, including the kernel's. */
  long cpuNanos() {
    return process.info().totalCpuDuration().orElseThrow().toNanos();
  }

  URI uri() {
    return URI.create("http://localhost:" + port);
  }

  /** Kills the process, as a crash would. */
  @Override
  public void close() {
    process.destroyForcibly().onExit().join();
  }
}
