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
    List<String> command =
        new ArrayList<>(
            List.of(
                Path.of(System.getProperty("java.home"), "bin", "java").toString(),
                "-Dorg.slf4j.simpleLogger.defaultLogLevel=error",
                "-cp",
                System.getProperty("java.class.path"),
                main.getName()));
    command.addAll(1, flags);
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

  URI uri() {
    return URI.create("http://localhost:" + port);
  }

  /** Kills the process, as a crash would. */
  @Override
  public void close() {
    process.destroyForcibly().onExit().join();
  }
}
