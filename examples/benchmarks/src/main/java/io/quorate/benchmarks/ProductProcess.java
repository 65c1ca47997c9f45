package io.quorate.benchmarks;

import java.io.BufferedReader;
import java.io.IOException;
import java.io.Writer;
import java.lang.management.ManagementFactory;
import java.nio.file.Path;
import java.util.ArrayList;
import java.util.List;

/** A {@link SpeedTurn} in a JVM of its own, with the flags of this one. */
final class ProductProcess implements AutoCloseable {
  private final Path log;
  private final Process process;
  private final Writer in;
  private final BufferedReader out;

  ProductProcess(String classPath, Subject subject, String product, Path directory, String seconds)
      throws IOException {
    log = Path.of(directory + ".log");
    List<String> command = new ArrayList<>();
    command.add(Path.of(System.getProperty("java.home"), "bin", "java").toString());
    command.addAll(ManagementFactory.getRuntimeMXBean().getInputArguments());
    command.addAll(List.of("-classpath", classPath, SpeedTurn.class.getName()));
    command.addAll(List.of(subject.name(), product, directory.toString(), seconds));
    process = new ProcessBuilder(command).redirectError(log.toFile()).start();
    in = process.outputWriter();
    out = process.inputReader();
  }

  /** Runs one round and returns its lines. */
  List<String> next() throws IOException {
    in.write('\n');
    in.flush();
    List<String> lines = new ArrayList<>();
    for (String line = out.readLine(); line != null; line = out.readLine()) {
      if (line.equals(SpeedTurn.OVER)) {
        return lines;
      }
      lines.add(line);
    }
    throw new IOException("a product's process ended, see " + log);
  }

  @Override
  public void close() {
    process.descendants().forEach(ProcessHandle::destroyForcibly);
    process.destroy();
  }
}
