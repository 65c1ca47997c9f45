package io.quorate.examples.digits;

import java.lang.management.ManagementFactory;
import java.util.ArrayList;
import java.util.Arrays;
import java.util.List;
import java.util.concurrent.ExecutorService;
import java.util.concurrent.Executors;
import java.util.concurrent.Future;
import java.util.concurrent.TimeUnit;

/** The measurements of {@link DigitsComparison}, equal for both contestants. */
final class ContestantMeasurements {
  /** The share of unseen digits that a trained network has to recognise. */
  static final double ACCURACY = 0.95;

  static final int STEPS = 400;
  static final int STEPS_BETWEEN_TESTS = 10;
  static final float LEARNING_RATE = 0.003f;

  private static final int CALLERS = 32;
  private static final long WARM_UP = TimeUnit.SECONDS.toNanos(5);
  private static final long MEASURED = TimeUnit.SECONDS.toNanos(5);

  /** Predicts the digit of one image, and waits for the answer. */
  interface Predictor {
    int digit(float[] pixels) throws Exception;
  }

  private ContestantMeasurements() {}

  /** The processor time of this process, in nanoseconds. */
  static long cpuNanos() {
    return ((com.sun.management.OperatingSystemMXBean) ManagementFactory.getOperatingSystemMXBean())
        .getProcessCpuTime();
  }

  static void printTraining(long steps, long nanos, long cpuNanos) {
    System.out.println(nanos / 1e9 + " " + cpuNanos / 1e9 + " " + steps);
  }

  /**
   * Prints answers a second, p50 and p99 in milliseconds, with 32 callers that never pause.
   *
   * @param task {@code http} if requests pass through a web server; otherwise they are direct calls
   */
  static void serve(String task, DigitImages digits, Predictor predictor) throws Exception {
    if (task.equals("http")) {
      try (WebServer server = new WebServer(predictor, CALLERS)) {
        measure(digits, server::request);
      }
    } else {
      measure(digits, predictor);
    }
  }

  private static void measure(DigitImages digits, Predictor predictor) throws Exception {
    ExecutorService threads = Executors.newFixedThreadPool(CALLERS);
    long start = System.nanoTime();
    List<Future<long[]>> callers = new ArrayList<>();
    for (int caller = 0; caller < CALLERS; caller++) {
      int first = caller;
      callers.add(threads.submit(() -> call(digits, first, predictor, start)));
    }
    long[] all = {};
    for (Future<long[]> caller : callers) {
      long[] times = caller.get();
      int before = all.length;
      all = Arrays.copyOf(all, before + times.length);
      System.arraycopy(times, 0, all, before, times.length);
    }
    threads.shutdown();
    Arrays.sort(all);
    System.out.println(
        all.length * 1e9 / MEASURED
            + " "
            + all[all.length / 2] / 1e6
            + " "
            + all[all.length * 99 / 100] / 1e6);
  }

  private static long[] call(DigitImages digits, int first, Predictor predictor, long start)
      throws Exception {
    long[] times = new long[1 << 20];
    int count = 0;
    for (int i = first; ; i++) {
      long before = System.nanoTime();
      if (before - start > WARM_UP + MEASURED) {
        return Arrays.copyOf(times, count);
      }
      predictor.digit(digits.pixels().get(i % digits.size()));
      if (before - start > WARM_UP) {
        times[count++] = System.nanoTime() - before;
      }
    }
  }

  static int best(float[] scores, int from) {
    int best = 0;
    for (int i = 1; i < DigitImages.CLASSES; i++) {
      best = scores[from + i] > scores[from + best] ? i : best;
    }
    return best;
  }

  /** The share of digits whose scores, one row after the other, are highest for their label. */
  static double accuracy(DigitImages digits, float[] scores) {
    int right = 0;
    for (int i = 0; i < digits.size(); i++) {
      right += best(scores, i * DigitImages.CLASSES) == digits.labels().get(i) ? 1 : 0;
    }
    return (double) right / digits.size();
  }
}
