package io.quorate.benchmarks;

import io.quorate.resilience.Outcome;
import io.quorate.resilience.Tried;
import io.quorate.resilience.balance.LoadBalancer;
import io.quorate.resilience.balance.Replica;
import java.util.Comparator;
import java.util.PriorityQueue;
import java.util.SplittableRandom;
import java.util.stream.IntStream;

/** Measures a default balancer on virtual time. Each replica computes one prediction at a time. */
final class SimulatedServingRate {
  private static final int CALLERS_PER_REPLICA = 4;
  private static final long MEAN_CALL_NANOS = 10_000_000;
  private static final int SECONDS = 300;

  private record Call(long token, long endNanos) {}

  private final SplittableRandom random = new SplittableRandom(1);
  private final PriorityQueue<Call> calls =
      new PriorityQueue<>(Comparator.comparingLong(Call::endNanos));
  private long nowNanos;

  private SimulatedServingRate() {}

  /** Returns the predictions a second of all replicas together. */
  static double of(int replicas) {
    return new SimulatedServingRate().measure(replicas);
  }

  private double measure(int replicas) {
    long[] busyUntilNanos = new long[replicas];
    long answers = 0;
    try (LoadBalancer<Integer> balancer =
        LoadBalancer.<Integer>builder()
            .clock(() -> nowNanos)
            .seed(1)
            .build(IntStream.range(0, replicas).boxed().map(Replica::of).toList())) {
      while (nowNanos < SECONDS * 1_000_000_000L) {
        while (calls.size() < CALLERS_PER_REPLICA * replicas) {
          long token = balancer.pick(0, Tried.none(), nowNanos);
          int replica = balancer.target(token);
          long workNanos = (long) (MEAN_CALL_NANOS * random.nextDouble(0.5, 1.5));
          busyUntilNanos[replica] = Math.max(nowNanos, busyUntilNanos[replica]) + workNanos;
          calls.add(new Call(token, busyUntilNanos[replica]));
        }
        Call ended = calls.remove();
        nowNanos = ended.endNanos();
        balancer.done(ended.token(), Outcome.SUCCESS, nowNanos);
        answers++;
      }
    }
    return answers * 1e9 / nowNanos;
  }
}
