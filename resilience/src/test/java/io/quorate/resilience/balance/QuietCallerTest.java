package io.quorate.resilience.balance;

import static org.assertj.core.api.Assertions.assertThat;

import io.quorate.resilience.Guard;
import java.io.IOException;
import java.time.Duration;
import java.util.Random;
import java.util.Set;
import java.util.TreeSet;
import java.util.concurrent.CompletableFuture;
import java.util.function.Predicate;
import java.util.stream.IntStream;
import org.junit.jupiter.api.Tag;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.params.ParameterizedTest;
import org.junit.jupiter.params.provider.CsvSource;
import org.junit.jupiter.params.provider.ValueSource;

/** Simulates a caller without retries, and two regions whose health checks always pass. */
@Tag("slow")
class QuietCallerTest {
  private static final long SECOND = 1_000_000_000L;

  private final VirtualTime time = new VirtualTime();
  private final Random random = new Random(1);
  private final Guard guard =
      Guard.named("ranker").timeout(Duration.ofSeconds(1)).time(time, time).seed(1).build();
  private final Set<String> left = new TreeSet<>();
  private final RegionRouter<String> router =
      RegionRouter.<String>builder()
          .time(time, time)
          .seed(1)
          .region("eu", balancer("eu"))
          .region("us", balancer("us"))
          .listener(
              new RegionRouter.Listener() {
                @Override
                public void onLeft(String region) {
                  left.add(region);
                }

                @Override
                public void onReturned(String region) {
                  left.remove(region);
                }
              })
          .build();

  /** The shares of the calls that have failed, and that have left the home region. */
  private record Shares(double failed, double abroad) {}

  private LoadBalancer<String> balancer(String region) {
    return LoadBalancer.<String>builder()
        .time(time, time)
        .seed(1)
        .health(
            (replica, nanos) -> CompletableFuture.completedFuture(true),
            HealthChecker.Options.defaults())
        .build(IntStream.range(0, 3).mapToObj(i -> Replica.of(region + i)).toList());
  }

  private Shares call(int calls, double perSecond, Predicate<String> fails) {
    int[] failed = {0};
    int[] abroad = {0};
    for (int i = 0; i < calls; i++) {
      guard
          .callAsync(
              router,
              (replica, attempt) -> {
                abroad[0] += replica.startsWith("us") ? 1 : 0;
                return fails.test(replica)
                    ? CompletableFuture.<String>failedFuture(new IOException("status 500"))
                    : CompletableFuture.completedFuture("books");
              })
          .whenComplete((answer, failure) -> failed[0] += failure == null ? 0 : 1)
          .exceptionally(failure -> "")
          .join();
      time.runFor((long) (random.nextExponential() * SECOND / perSecond));
    }
    return new Shares((double) failed[0] / calls, (double) abroad[0] / calls);
  }

  @ParameterizedTest(name = "{0} calls a second")
  @CsvSource({"0.005, 0.6", "0.05, 0.25", "0.5, 0.05", "5, 0.05"})
  void a_failed_region_is_left_at_any_rate(double perSecond, double mostFailed) {
    call(30, perSecond, replica -> false);
    call(300, perSecond, replica -> replica.startsWith("eu"));

    double failed = call(600, perSecond, replica -> replica.startsWith("eu")).failed();
    System.out.println(perSecond + " calls a second: " + failed + " fail");
    assertThat(failed).isLessThan(mostFailed);
  }

  @ParameterizedTest
  @ValueSource(doubles = {0.05, 0.5, 5})
  void one_dead_replica_does_not_empty_its_region(double perSecond) {
    assertThat(call(1_000, perSecond, "eu0"::equals).abroad()).isLessThan(0.45);
  }

  @Test
  void a_region_returns_although_it_gets_no_calls() {
    call(600, 10, replica -> false);
    call(600, 10, replica -> true);
    call(1_200, 10, replica -> replica.startsWith("us"));
    call(3_600, 1, replica -> false);

    assertThat(left).isEmpty();
  }

  @Test
  void the_nearest_region_returns_while_its_caller_sleeps() {
    call(600, 10, replica -> false);
    call(600, 10, replica -> replica.startsWith("eu"));
    assertThat(left).containsExactly("eu");

    for (int scrape = 0; scrape < 240; scrape++) {
      time.runFor(15 * SECOND);
      assertThat(router.stats()).hasSize(2);
    }
    assertThat(left).isEmpty();
  }
}
