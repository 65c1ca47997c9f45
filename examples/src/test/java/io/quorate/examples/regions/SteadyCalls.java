package io.quorate.examples.regions;

import java.time.Duration;
import java.util.List;
import java.util.Queue;
import java.util.concurrent.CompletableFuture;
import java.util.concurrent.ConcurrentLinkedQueue;
import java.util.concurrent.atomic.AtomicInteger;
import java.util.function.IntFunction;

/** Makes numbered calls at a fixed rate, whether or not the earlier ones have ended. */
final class SteadyCalls {
  /** The times are those of {@link Rig#seconds}. */
  record Call(int number, double began, double ended, boolean succeeded) {}

  private final Queue<Call> ended = new ConcurrentLinkedQueue<>();
  private final AtomicInteger running = new AtomicInteger();
  private final Thread caller;
  private volatile boolean stopped;

  SteadyCalls(double perSecond, IntFunction<CompletableFuture<?>> call) {
    this.caller = new Thread(() -> callUntilStopped(perSecond, call), "calls");
    caller.start();
  }

  private void callUntilStopped(double perSecond, IntFunction<CompletableFuture<?>> call) {
    double start = Rig.seconds();
    for (int next = 0; !stopped; next++) {
      int number = next;
      double began = Rig.seconds();
      running.incrementAndGet();
      call.apply(number)
          .whenComplete((result, failure) -> {
            ended.add(new Call(number, began, Rig.seconds(), failure == null));
            running.decrementAndGet();
          });
      Rig.pause(Duration.ofNanos((long) (1e9 * (start + (next + 1) / perSecond - Rig.seconds()))));
    }
  }

  /** Begins no further call, and returns all calls once they have ended. */
  List<Call> stop() throws InterruptedException {
    stopped = true;
    caller.join();
    Rig.until(() -> running.get() == 0);
    return List.copyOf(ended);
  }

  static long failures(List<Call> calls) {
    return calls.stream().filter(call -> !call.succeeded).count();
  }

  static double medianMillis(List<Call> calls) {
    double[] sorted =
        calls.stream().mapToDouble(call -> call.ended - call.began).sorted().toArray();
    return 1_000 * sorted[sorted.length / 2];
  }
}
