package io.quorate.benchmarks;

import java.io.BufferedReader;
import java.io.IOException;
import java.io.Writer;
import java.lang.management.ManagementFactory;
import java.nio.file.Path;
import java.util.ArrayList;
import java.util.List;

/** A {@link ProductMain} in a JVM of its own. */
final class ProductProcess implements AutoCloseable {
  private final Path log;
  private final Process process;
  private final Writer in;
  private final BufferedReader out;

  ProductProcess(Subject subject, String product, Path directory) throws IOException {
    log = Path.of(directory + ".log");
    List<String> command =
        java(subject.heap(product), ProductMain.class, subject.name(), product, "" + directory);
    process = new ProcessBuilder(command).redirectError(log.toFile()).start();
    Runtime.getRuntime().addShutdownHook(new Thread(this::close));
    in = process.outputWriter();
    out = process.inputReader();
  }

  /** Returns the command for a JVM with the flags of this one and a fixed heap. */
  static List<String> java(String heap, Class<?> main, String... arguments) {
    List<String> command = new ArrayList<>();
    command.add(Path.of(System.getProperty("java.home"), "bin", "java").toString());
    command.addAll(ManagementFactory.getRuntimeMXBean().getInputArguments());
    command.addAll(List.of("-Xms" + heap, "-Xmx" + heap));
    command.addAll(List.of("-classpath", System.getProperty("java.class.path"), main.getName()));
    command.addAll(List.of(arguments));
    return command;
  }

  /** Measures the row with this number; with {@code settle}, then waits for background work. */
  Outcome measure(int row, double seconds, boolean settle) throws IOException {
    in.write(row + " " + seconds + " " + settle + "\n");
    in.flush();
    for (String line = out.readLine(); line != null; line = out.readLine()) {
      if (line.startsWith(ProductMain.RESULT)) {
        return Outcome.decode(line.substring(ProductMain.RESULT.length()));
      }
    }
    throw new IOException("a product's process ended, see " + log);
  }

  @Override
  public void close() {
    process.descendants().forEach(ProcessHandle::destroyForcibly);
    process.destroyForcibly().onExit().join();
  }
}
