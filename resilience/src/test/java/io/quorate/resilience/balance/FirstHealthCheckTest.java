package io.quorate.resilience.balance;

import static org.assertj.core.api.Assertions.assertThat;

import io.quorate.resilience.Guard;
import java.io.IOException;
import java.net.SocketTimeoutException;
import java.time.Duration;
import java.util.List;
import java.util.concurrent.CompletableFuture;
import java.util.stream.IntStream;
import org.junit.jupiter.api.Test;

/** Each replica has had exactly one check when the calls begin. */
class FirstHealthCheckTest {
  private static final List<String> URLS = List.of("http://a", "http://b", "http://c");

  private final VirtualTime time = new VirtualTime();
  private final LoadBalancer.Builder<String> builder =
      LoadBalancer.<String>builder().policy(Policy.roundRobin()).time(time, time).seed(1);
  private final HealthChecker.Options options =
      new HealthChecker.Options(Duration.ofSeconds(2), Duration.ofNanos(1), 0, 2, 3);

  private List<String> called(LoadBalancer<String> replicas) {
    try (replicas) {
      time.runFor(Duration.ofSeconds(2).toNanos());
      Guard guard = Guard.named("ranker").time(time, time).build();
      return IntStream.range(0, 300).mapToObj(_ -> guard.call(replicas, url -> url)).toList();
    }
  }

  @Test
  void an_unhealthy_answer_decides_at_once() {
    assertThat(called(builder.health(url -> !url.endsWith("b"), options).build(URLS)))
        .containsOnly("http://a", "http://c");
  }

  private static boolean ping(String url) throws IOException {
    if (url.endsWith("b")) {
      throw new IOException("connection refused");
    }
    return true;
  }

  @Test
  void an_exception_decides_at_once() {
    assertThat(called(builder.health(FirstHealthCheckTest::ping, options).build(URLS)))
        .containsOnly("http://a", "http://c");
  }

  @Test
  void a_timeout_does_not_decide() {
    builder.health(
        (url, _) ->
            url.endsWith("b") ? new CompletableFuture<>() : CompletableFuture.completedFuture(true),
        options);

    assertThat(called(builder.build(URLS))).containsAll(URLS);
  }

  @Test
  void the_timeout_of_the_checks_own_client_does_not_decide() {
    builder.health(
        url -> {
          if (url.endsWith("b")) {
            throw new SocketTimeoutException("connect timed out");
          }
          return true;
        },
        options);

    assertThat(called(builder.build(URLS))).containsAll(URLS);
  }

  @Test
  void panic_mode_sends_the_calls_if_all_replicas_are_unhealthy() {
    assertThat(called(builder.health(_ -> false, options).build(URLS))).containsAll(URLS);
  }
}
