package io.quorate.benchmarks.features;

import io.quorate.resilience.Guard;
import io.quorate.resilience.balance.HealthChecker;
import io.quorate.resilience.balance.LoadBalancer;
import java.time.Duration;
import java.util.List;
import java.util.concurrent.CompletableFuture;
import java.util.concurrent.atomic.LongAdder;
import java.util.function.Function;
import java.util.stream.IntStream;

/** Measures balancers of plain targets. Neither the calls nor the health checks do any work. */
record BalancerRows(Turns turns) {
  private static final HealthChecker.Options FREQUENT =
      HealthChecker.Options.defaults().withInterval(Duration.ofMillis(100), Duration.ofMillis(80));

  List<FeatureFigure> balancers() throws Exception {
    return List.of(calls(3), calls(1_000), checks(100), checks(1_000));
  }

  private FeatureFigure calls(int count) throws Exception {
    Guard guard = Guard.named("bench").build();
    Turns brief = turns.brief();
    try (LoadBalancer<String> balancer = LoadBalancer.of(targets(count))) {
      return brief
          .compare(
              brief.calling(_ -> guard.callInterruptibly(balancer, target -> target)),
              brief.calling(_ -> guard.call(balancer, target -> target)))
          .nanos("`callInterruptibly`, " + count + " targets", "`call`");
    }
  }

  private FeatureFigure checks(int count) throws Exception {
    return turns
        .compare(
            checking(count, BalancerRows::blocking), checking(count, BalancerRows::asynchronous))
        .cpuMicros("a blocking health check, " + count + " targets", "a check with a future");
  }

  private static LoadBalancer.Builder<String> blocking(LongAdder checks) {
    HealthChecker.BlockingProbe<String> probe =
        _ -> {
          checks.increment();
          return true;
        };
    return LoadBalancer.<String>builder().health(probe, FREQUENT);
  }

  private static LoadBalancer.Builder<String> asynchronous(LongAdder checks) {
    HealthChecker.Probe<String> probe =
        (_, _) -> {
          checks.increment();
          return CompletableFuture.completedFuture(true);
        };
    return LoadBalancer.<String>builder().health(probe, FREQUENT);
  }

  /** Each turn has a balancer of its own, so that no check runs in the other side's turn. */
  private Turns.Contender checking(
      int count, Function<LongAdder, LoadBalancer.Builder<String>> builder) {
    return () -> {
      LongAdder checks = new LongAdder();
      try (LoadBalancer<String> _ = builder.apply(checks).build(targets(count))) {
        return OperationCost.of(
            () -> 0,
            () -> {
              long before = checks.sum();
              Thread.sleep(Duration.ofNanos((long) (turns.seconds() * 1e9)));
              return checks.sum() - before;
            });
      }
    };
  }

  private static List<String> targets(int count) {
    return IntStream.range(0, count).mapToObj(i -> "target-" + i).toList();
  }
}
