package io.quorate.benchmarks.features;

import java.util.ArrayList;
import java.util.List;
import java.util.concurrent.ArrayBlockingQueue;
import java.util.concurrent.BlockingQueue;
import java.util.concurrent.Callable;
import java.util.concurrent.CompletableFuture;
import java.util.concurrent.ExecutorService;
import java.util.concurrent.Executors;
import java.util.concurrent.Future;
import java.util.function.IntFunction;
import java.util.function.LongSupplier;
import java.util.function.Supplier;
import java.util.function.ToDoubleFunction;
import java.util.stream.IntStream;

/**
 * Lets a feature and its reference take turns, so that a change of the machine's speed affects
 * both.
 *
 * @param seconds the length of a turn
 */
record Turns(double seconds) {
  /** The calls between two readings of the clock, in {@link #calling}. */
  static final int CALLS = 1_024;

  private static final int WARM_UPS = 3;
  private static final int ROUNDS = 5;

  /** Measures one turn. */
  interface Contender extends Callable<OperationCost> {}

  /** One blocking operation. */
  interface Step {
    void run() throws Exception;
  }

  /** One quick operation, whose {@code number} is below {@link #CALLS}. */
  interface Call {
    Object apply(int number) throws Exception;
  }

  /** The measured turns of both sides. */
  record Rounds(List<OperationCost> ours, List<OperationCost> theirs) {
    FeatureFigure figure(
        String feature, String reference, String unit, ToDoubleFunction<OperationCost> figure) {
      return new FeatureFigure(feature, unit, each(ours, figure), reference, each(theirs, figure));
    }

    FeatureFigure nanos(String feature, String reference) {
      return figure(feature, reference, "ns", its -> its.seconds() * 1e9);
    }

    FeatureFigure micros(String feature, String reference) {
      return figure(feature, reference, "µs", its -> its.seconds() * 1e6);
    }

    FeatureFigure cpuMicros(String feature, String reference) {
      return figure(feature, reference, "µs of CPU", OperationCost::cpuMicros);
    }

    FeatureFigure frames(String feature) {
      return FeatureFigure.count(feature, "frames", each(ours, OperationCost::frames));
    }

    private static double[] each(
        List<OperationCost> costs, ToDoubleFunction<OperationCost> figure) {
      return costs.stream().mapToDouble(figure).toArray();
    }
  }

  Rounds compare(Contender ours, Contender theirs) throws Exception {
    Rounds rounds = new Rounds(new ArrayList<>(), new ArrayList<>());
    for (int round = -WARM_UPS; round < ROUNDS; round++) {
      OperationCost first = ours.call();
      OperationCost second = theirs.call();
      if (round >= 0) {
        rounds.ours.add(first);
        rounds.theirs.add(second);
      }
    }
    return rounds;
  }

  /** Turns of a part of this length. */
  Turns times(double part) {
    return new Turns(seconds * part);
  }

  /** Shorter turns, for calls that take nanoseconds. */
  Turns brief() {
    return times(0.25);
  }

  /** Repeats {@code call} on the calling thread. Keeps the results, so that they are computed. */
  Contender calling(Call call) {
    Object[] results = new Object[CALLS];
    return repeating(
        CALLS,
        () -> {
          for (int i = 0; i < CALLS; i++) {
            results[i] = call.apply(i);
          }
        });
  }

  /** A turn of a single step. */
  static Contender once(Step step) {
    return new Turns(0).repeating(1, step);
  }

  /** Repeats {@code step}, which does so many {@code operations}, on the calling thread. */
  Contender repeating(int operations, Step step) {
    return () -> OperationCost.of(() -> 0, () -> operations * repeat(step, endNanos()));
  }

  /** Repeats each of {@code steps} on a thread of its own. Counts only time. */
  Contender onThreads(List<Step> steps) {
    return on(() -> Executors.newFixedThreadPool(steps.size()), steps);
  }

  Contender onVirtualThreads(List<Step> steps) {
    return on(Executors::newVirtualThreadPerTaskExecutor, steps);
  }

  private Contender on(Supplier<ExecutorService> executor, List<Step> steps) {
    return () -> {
      ExecutorService threads = executor.get();
      try {
        return OperationCost.of(() -> 0, () -> repeatAll(steps, threads));
      } finally {
        threads.shutdown();
      }
    };
  }

  private long repeatAll(List<Step> steps, ExecutorService threads) throws Exception {
    long endNanos = endNanos();
    List<Callable<Long>> callers =
        steps.stream().<Callable<Long>>map(step -> () -> repeat(step, endNanos)).toList();
    long count = 0;
    for (Future<Long> caller : threads.invokeAll(callers)) {
      count += caller.get();
    }
    return count;
  }

  /** Keeps one call of each of so many {@code callers} in flight. A failed call ends the run. */
  Contender inFlight(int callers, LongSupplier frames, IntFunction<CompletableFuture<?>> call) {
    return () -> OperationCost.of(frames, () -> keepInFlight(callers, call));
  }

  private long keepInFlight(int callers, IntFunction<CompletableFuture<?>> call) throws Exception {
    BlockingQueue<Integer> free = new ArrayBlockingQueue<>(callers);
    IntStream.range(0, callers).forEach(free::add);
    CompletableFuture<Void> failed = new CompletableFuture<>();
    long count = 0;
    for (long endNanos = endNanos(); System.nanoTime() - endNanos < 0; count++) {
      Integer caller = free.take();
      call.apply(caller)
          .whenComplete((result, failure) -> {
            if (failure != null) {
              failed.completeExceptionally(failure);
            }
            free.add(caller);
          });
    }
    for (int caller = 0; caller < callers; caller++) {
      free.take();
    }
    failed.getNow(null);
    return count;
  }

  private long endNanos() {
    return System.nanoTime() + (long) (seconds * 1e9);
  }

  private static long repeat(Step step, long endNanos) throws Exception {
    long count = 0;
    do {
      step.run();
      count++;
    } while (System.nanoTime() - endNanos < 0);
    return count;
  }
}
