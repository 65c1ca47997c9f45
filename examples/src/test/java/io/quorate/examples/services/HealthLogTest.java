package io.quorate.examples.services;

import static java.nio.charset.StandardCharsets.UTF_8;
import static org.assertj.core.api.Assertions.assertThat;

import io.quorate.resilience.Timer;
import io.quorate.resilience.balance.HealthChecker;
import io.quorate.resilience.balance.LoadBalancer;
import io.quorate.resilience.balance.Replica;
import java.io.ByteArrayOutputStream;
import java.io.PrintStream;
import java.util.ArrayDeque;
import java.util.List;
import java.util.Queue;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.api.parallel.Isolated;

@Isolated
class HealthLogTest {
  @Test
  void an_unhealthy_replica_and_panic_mode_are_logged_once_with_the_cause() {
    Queue<Runnable> due = new ArrayDeque<>();
    Timer timer =
        (delayNanos, action) -> {
          due.add(action);
          return () -> due.remove(action);
        };
    PrintStream err = System.err;
    ByteArrayOutputStream log = new ByteArrayOutputStream();
    System.setErr(new PrintStream(log, true, UTF_8));
    try (LoadBalancer<String> balancer =
        LoadBalancer.<String>builder()
            .time(() -> 0, timer)
            .executor(Runnable::run)
            .health(
                (host, timeoutNanos) -> {
                  throw new IllegalArgumentException("no scheme");
                },
                HealthChecker.Options.defaults())
            .build(List.of(Replica.of("ranker")))) {
      for (int task = 0; task < 50; task++) {
        due.remove().run();
      }
      assertThat(balancer.stats().panicking()).isTrue();
    } finally {
      System.setErr(err);
    }

    assertThat(log.toString(UTF_8))
        .containsOnlyOnce("target=ranker reason=java.lang.IllegalArgumentException: no scheme")
        .containsOnlyOnce("panic mode begins");
  }
}
