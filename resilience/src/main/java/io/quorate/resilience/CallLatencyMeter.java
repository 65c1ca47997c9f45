package io.quorate.resilience;

import java.util.ArrayList;
import java.util.List;
import java.util.concurrent.TimeUnit;
import java.util.concurrent.atomic.DoubleAdder;
import java.util.concurrent.atomic.LongAdder;
import java.util.function.LongSupplier;
import java.util.stream.Stream;

/**
 * The latency of a guard's whole calls. Reading the clock costs more than the rest of a quick call,
 * so frequent calls are sampled, and each sample counts for the calls that it stands for.
 * Thread-safe.
 */
final class CallLatencyMeter {
  private static final long FREQUENT_NANOS = 1_000_000;
  private static final int MAX_STRIDE = 64;
  private static final List<Integer> GOALS_MILLIS = List.of(10, 100, 1_000, 10_000);

  private final LongSupplier clock;
  private final LongAdder calls = new LongAdder();
  private final DoubleAdder seconds = new DoubleAdder();

  /** The calls that took longer than each goal. */
  private final List<LongAdder> slow =
      Stream.generate(LongAdder::new).limit(GOALS_MILLIS.size()).toList();

  /** One in so many calls is timed; a power of two. */
  private volatile int stride = 1;

  /** A race only shifts the next sample. */
  private long sampledNanos;

  CallLatencyMeter(LongSupplier clock, long nowNanos) {
    this.clock = clock;
    this.sampledNanos = nowNanos - FREQUENT_NANOS;
  }

  /** The number of calls that the next call stands for; 0 if it is not to be timed. */
  int nextWeight() {
    int weight = stride;
    return (RealTime.quickRandom() & (weight - 1)) == 0 ? weight : 0;
  }

  /** Adapts the size of the sample when a timed call begins. */
  void begin(long nowNanos) {
    int next = nowNanos - sampledNanos < FREQUENT_NANOS ? Math.min(2 * stride, MAX_STRIDE) : 1;
    if (next != stride) {
      stride = next;
    }
    sampledNanos = nowNanos;
  }

  /** Records a call, unless its weight is 0. */
  void end(long beganNanos, int weight) {
    if (weight == 0) {
      return;
    }
    long nanos = clock.getAsLong() - beganNanos;
    calls.add(weight);
    seconds.add(nanos / 1e9 * weight);
    for (int goal = 0; goal < slow.size() && nanos > nanosOf(goal); goal++) {
      slow.get(goal).add(weight);
    }
  }

  private static long nanosOf(int goal) {
    return TimeUnit.MILLISECONDS.toNanos(GOALS_MILLIS.get(goal));
  }

  List<Figure> figures(String name) {
    List<Figure> figures = new ArrayList<>();
    figures.add(Figure.counter("resilience.guard.timed", calls::sum, "name", name));
    figures.add(Figure.counter("resilience.guard.timed.seconds", seconds::sum, "name", name));
    for (int goal = 0; goal < slow.size(); goal++) {
      String over = GOALS_MILLIS.get(goal) + "ms";
      figures.add(
          Figure.counter(
              "resilience.guard.timed.slow", slow.get(goal)::sum, "name", name, "over", over));
    }
    return figures;
  }
}
