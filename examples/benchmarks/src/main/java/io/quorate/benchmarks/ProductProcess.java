package io.quorate.benchmarks;

import java.io.BufferedReader;
import java.io.EOFException;
import java.io.IOException;
import java.io.Writer;
import java.lang.management.ManagementFactory;
import java.nio.file.Path;
import java.util.ArrayList;
import java.util.List;

/** A {@link ProductMain} in a JVM of its own. */
final class ProductProcess implements AutoCloseable {
  static final String CLASS_PATH = System.getProperty("java.class.path");

  private final Path log;
  private final Process process;
  private final Writer in;
  private final BufferedReader out;

  ProductProcess(BenchmarkSubject subject, String product, Path directory) throws IOException {
    this(subject, product, directory, CLASS_PATH, List.of());
  }

  ProductProcess(
      BenchmarkSubject subject,
      String product,
      Path directory,
      String classPath,
      List<String> flags)
      throws IOException {
    log = Path.of(directory + ".log");
    List<String> command =
        java(classPath, ProductMain.class, subject.name(), product, "" + directory);
    command.addAll(1, flags);
    process = new ProcessBuilder(command).redirectError(log.toFile()).start();
    Runtime.getRuntime().addShutdownHook(new Thread(this::close));
    in = process.outputWriter();
    out = process.inputReader();
  }

  /** Returns the command for a JVM with default settings and the properties of this one. */
  static List<String> java(Class<?> main, String... arguments) {
    return java(CLASS_PATH, main, arguments);
  }

  static List<String> java(String classPath, Class<?> main, String... arguments) {
    List<String> command = new ArrayList<>();
    command.add(Path.of(System.getProperty("java.home"), "bin", "java").toString());
    ManagementFactory.getRuntimeMXBean().getInputArguments().stream()
        .filter(flag -> flag.startsWith("-D"))
        .forEach(command::add);
    command.addAll(List.of("-classpath", classPath, main.getName()));
    command.addAll(List.of(arguments));
    return command;
  }

  /**
   * Warms up processes at the same time. Runs the rows twice, since a new row makes the compiler
   * discard some code.
   */
  static void warmUp(BenchmarkSubject subject, String product, List<ProductProcess> processes)
      throws IOException {
    int rows = subject.rows().size();
    double seconds = Integer.getInteger("warm-up", subject.warmUpSeconds(product));
    int steps = seconds == 0 ? 0 : 2 * rows;
    for (int step = 0; step < steps; step++) {
      for (ProductProcess each : processes) {
        each.request(step % rows, seconds / steps, step == steps - 1);
      }
      for (ProductProcess each : processes) {
        each.result();
      }
    }
  }

  /** Measures the row with this number; with {@code settle}, then waits for background work. */
  SpeedMeasurement measure(int row, double seconds, boolean settle) throws IOException {
    request(row, seconds, settle);
    return result();
  }

  private void request(int row, double seconds, boolean settle) throws IOException {
    in.write(row + " " + seconds + " " + settle + "\n");
    in.flush();
  }

  private SpeedMeasurement result() throws IOException {
    try {
      return ProductMain.readResult(out);
    } catch (EOFException e) {
      throw new IOException("a product's process ended, see " + log, e);
    }
  }

  @Override
  public void close() {
    process.descendants().forEach(ProcessHandle::destroyForcibly);
    process.destroyForcibly().onExit().join();
  }
}
