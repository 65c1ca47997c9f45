package io.quorate.benchmarks;

import java.io.BufferedReader;
import java.io.EOFException;
import java.io.IOException;
import java.io.InputStreamReader;
import java.nio.charset.StandardCharsets;
import java.nio.file.Path;
import java.util.logging.Level;
import java.util.logging.Logger;

/**
 * The process of one product in {@link SpeedTable}: {@code ProductMain SUBJECT PRODUCT DIRECTORY}.
 * Starts the product, and measures one row for each line from its {@link ProductProcess}.
 */
final class ProductMain {
  static final String RESULT = "result ";

  private static final long PAUSE_MILLIS = 100;
  private static final long IDLE_CPU_NANOS = 20_000_000;
  private static final int MAX_PAUSES = 50;

  /** A strong reference keeps the logger's level; the products log much to it. */
  private static final Logger PEERS = Logger.getLogger("");

  private ProductMain() {}

  public static void main(String[] arguments) {
    PEERS.setLevel(Level.OFF);
    int status = 0;
    try {
      BenchmarkSubject subject = BenchmarkSubject.valueOf(arguments[0]);
      serve(subject, WorkloadFactory.start(subject, arguments[1], Path.of(arguments[2])));
    } catch (Exception | LinkageError e) {
      e.printStackTrace();
      status = 1;
    }
    ProcessHandle.current().descendants().forEach(ProcessHandle::destroyForcibly);
    System.exit(status);
  }

  private static void serve(BenchmarkSubject subject, WorkloadFactory.Workload workload)
      throws Exception {
    BufferedReader in =
        new BufferedReader(new InputStreamReader(System.in, StandardCharsets.UTF_8));
    for (String line = in.readLine(); line != null; line = in.readLine()) {
      String[] words = line.split(" ");
      SpeedRow row = subject.rows().get(Integer.parseInt(words[0]));
      SpeedMeasurement outcome = workload.measure(row, Double.parseDouble(words[1]));
      if (Boolean.parseBoolean(words[2])) {
        settle();
      }
      System.out.println(RESULT + outcome.encode());
    }
  }

  /** Skips the other output of a process, and returns its next result. */
  static SpeedMeasurement readResult(BufferedReader out) throws IOException {
    for (String line = out.readLine(); line != null; line = out.readLine()) {
      if (line.startsWith(RESULT)) {
        return SpeedMeasurement.decode(line.substring(RESULT.length()));
      }
    }
    throw new EOFException("the process has ended without a result");
  }

  /** Waits until background work has ended, so that it does not slow down the next product. */
  private static void settle() throws InterruptedException {
    for (int i = 0; i < MAX_PAUSES; i++) {
      long before = ProductResourceUsage.cpuNanosNow();
      Thread.sleep(PAUSE_MILLIS);
      if (ProductResourceUsage.cpuNanosNow() - before <= IDLE_CPU_NANOS) {
        return;
      }
    }
  }
}
