package io.quorate.resilience.balance;

import static org.assertj.core.api.Assertions.assertThat;

import io.quorate.resilience.Guard;
import io.quorate.resilience.RejectedException;
import io.quorate.resilience.Retry;
import java.net.ConnectException;
import java.time.Duration;
import java.util.ArrayDeque;
import java.util.ArrayList;
import java.util.Arrays;
import java.util.Comparator;
import java.util.List;
import java.util.Queue;
import java.util.Random;
import java.util.concurrent.CompletableFuture;
import java.util.stream.Stream;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.params.ParameterizedTest;
import org.junit.jupiter.params.provider.CsvSource;

/** Simulates three regions of two replicas each, which serve their queues in order of arrival. */
class RegionOverloadTest {
  private static final long MILLI = 1_000_000;
  private static final long SECOND = 1_000 * MILLI;
  private static final int[][] ROUND_TRIP_MILLIS = {{2, 80, 220}, {80, 2, 150}, {220, 150, 2}};

  private final VirtualTime time = new VirtualTime();
  private final Random random = new Random(3);
  private final List<Backend> backends =
      Stream.of(0, 0, 1, 1, 2, 2).map(region -> new Backend(region)).toList();

  /** Attempts, by the caller's region and the replica's region. */
  private final int[][] attempts = new int[3][3];

  private long serviceNanos = 10 * MILLI;
  private int maxWaiting = 4_096;
  private boolean hasHealthChecks = true;
  private int lostRegion = -1;
  private int hungRegion = -1;
  private Duration deadline = Duration.ofMinutes(1);
  private double load;
  private double invalidShare;

  /** The share of the requests that no replica ever answers. */
  private double endlessShare;

  /** Time that each request takes without occupying its replica. */
  private long extraNanos;

  private int answered;
  private int failed;

  private record Job(CompletableFuture<String> answer, long wayNanos) {}

  private final class Backend {
    final int region;

    /** The first job is being computed. */
    final Queue<Job> jobs = new ArrayDeque<>();

    Backend(int region) {
      this.region = region;
    }

    CompletableFuture<String> callFrom(int home) {
      attempts[home][region]++;
      Job job = new Job(new CompletableFuture<>(), ROUND_TRIP_MILLIS[home][region] * MILLI / 2);
      time.after(job.wayNanos, () -> receive(job));
      return job.answer;
    }

    void receive(Job job) {
      if (region == hungRegion || (endlessShare > 0 && random.nextDouble() < endlessShare)) {
        return;
      }
      if (region == lostRegion || jobs.size() > maxWaiting) {
        Exception failure =
            region == lostRegion
                ? new ConnectException()
                : RejectedException.limitExceeded("queue");
        time.after(job.wayNanos, () -> job.answer.completeExceptionally(failure));
      } else if (jobs.add(job) && jobs.size() == 1) {
        time.after(serviceNanos, this::finish);
      }
    }

    void finish() {
      Job job = jobs.remove();
      if (invalidShare > 0 && random.nextDouble() < invalidShare) {
        job.answer.completeExceptionally(new IllegalStateException("status 500"));
      }
      time.after(job.wayNanos + extraNanos, () -> job.answer.complete("answer"));
      while (!jobs.isEmpty() && jobs.peek().answer.isDone()) {
        jobs.remove();
      }
      if (!jobs.isEmpty()) {
        time.after(serviceNanos, this::finish);
      }
    }
  }

  private LoadBalancer<Backend> balancer(int region) {
    LoadBalancer.Builder<Backend> builder =
        LoadBalancer.<Backend>builder().time(time, time).seed(random.nextLong());
    if (hasHealthChecks) {
      builder.health(
          (backend, nanos) -> CompletableFuture.completedFuture(region != lostRegion),
          HealthChecker.Options.defaults());
    }
    return builder.build(
        backends.stream().filter(each -> each.region == region).map(Replica::of).toList());
  }

  private void start(double initialLoad, int callersPerRegion, Duration timeout) {
    load = initialLoad;
    for (int caller = 0; caller < 3 * callersPerRegion; caller++) {
      int home = caller % 3;
      List<Integer> order = new ArrayList<>(List.of(0, 1, 2));
      order.sort(Comparator.comparing(region -> ROUND_TRIP_MILLIS[home][region]));
      RegionRouter.Builder<Backend> builder =
          RegionRouter.<Backend>builder().time(time, time).seed(random.nextLong());
      order.forEach(region -> builder.region("region" + region, balancer(region)));
      RegionRouter<Backend> router = builder.build();
      Guard guard =
          Guard.named("ranker")
              .time(time, time)
              .seed(random.nextLong())
              .deadline(deadline)
              .timeout(timeout)
              .retry(Retry.idempotent(3))
              .breaker()
              .build();
      repeat(
          callersPerRegion,
          () ->
              guard
                  .callAsync(router, (backend, attempt) -> backend.callFrom(home))
                  .handle((answer, failure) -> failure == null ? answered++ : failed++));
    }
    time.runFor(10 * SECOND);
  }

  private void repeat(int callersPerRegion, Runnable call) {
    double meanNanos = serviceNanos * callersPerRegion / (2 * load);
    time.after(
        (long) (-Math.log(1 - random.nextDouble()) * meanNanos),
        () -> {
          call.run();
          repeat(callersPerRegion, call);
        });
  }

  /** Returns the share of the calls that succeed in {@code seconds}, after a time to settle. */
  private double success(int settlingSeconds, int seconds) {
    time.runFor(settlingSeconds * SECOND);
    answered = 0;
    failed = 0;
    Arrays.stream(attempts).forEach(row -> Arrays.fill(row, 0));
    time.runFor(seconds * SECOND);
    return (double) answered / (answered + failed);
  }

  private double share(int home, int region) {
    return (double) attempts[home][region] / Arrays.stream(attempts[home]).sum();
  }

  @ParameterizedTest(name = "region {0}, {1} callers in each, queues of {2}")
  @CsvSource({"0, 1, 4096", "1, 2, 4096", "2, 2, 4096", "2, 10, 4096", "0, 2, 20", "2, 2, 20"})
  void two_regions_share_the_calls_of_a_third_at_60_percent_load(int lost, int callers, int queue) {
    maxWaiting = queue;
    start(0.6, callers, Duration.ofMillis(800));
    lostRegion = lost;

    assertThat(success(10, 60)).isGreaterThanOrEqualTo(0.999);
    assertThat(share((lost + 1) % 3, (lost + 1) % 3)).isGreaterThan(0.98);
    assertThat(share((lost + 2) % 3, (lost + 2) % 3)).isGreaterThan(0.98);
  }

  @Test
  void the_nearest_region_gets_all_calls_of_a_lost_one_while_it_has_room() {
    start(0.4, 1, Duration.ofMillis(800));
    lostRegion = 2;
    assertThat(success(10, 30)).isEqualTo(1);
    assertThat(share(2, 1)).isEqualTo(1);

    load = 0.6;
    assertThat(success(5, 10)).isEqualTo(1);
    assertThat(share(2, 0)).isGreaterThan(0.25);

    load = 0.3;
    assertThat(success(15, 10)).isEqualTo(1);
    assertThat(share(2, 1)).isEqualTo(1);
  }

  @ParameterizedTest(name = "{0} ms longer, {1} invalid")
  @CsvSource({"300, 0", "0, 0.12"})
  void longer_or_invalid_requests_stay_in_the_nearest_region(int millis, double invalid) {
    start(0.2, 1, Duration.ofSeconds(2));
    lostRegion = 0;
    time.runFor(20 * SECOND);
    extraNanos = millis * MILLI;
    invalidShare = invalid;

    assertThat(success(10, 60)).isGreaterThan(0.9);
    assertThat(share(0, 1)).isGreaterThan(0.9);
  }

  @Test
  void a_few_timeouts_keep_the_calls_in_the_nearest_region() {
    start(0.2, 1, Duration.ofSeconds(1));
    lostRegion = 0;
    endlessShare = 0.03;

    assertThat(success(20, 60)).isGreaterThan(0.99);
    assertThat(share(0, 1)).isGreaterThan(0.9);
  }

  @Test
  void a_hung_region_is_left_even_if_the_deadline_ends_each_retry_elsewhere() {
    deadline = Duration.ofSeconds(1);
    start(0.2, 1, Duration.ofMillis(900));
    hungRegion = 2;

    assertThat(success(30, 60)).isGreaterThan(0.99);
    assertThat(share(2, 1)).isGreaterThan(0.95);
  }

  @ParameterizedTest(name = "region {0}, health checks {1}")
  @CsvSource({"0, true", "1, true", "2, true", "2, false"})
  void service_is_normal_two_minutes_after_an_outage_at_80_percent_load(int lost, boolean checks) {
    serviceNanos = 50 * MILLI;
    hasHealthChecks = checks;
    start(0.8, 1, Duration.ofSeconds(5));
    lostRegion = lost;
    assertThat(success(0, 330)).isLessThan(0.9);
    lostRegion = -1;

    assertThat(success(120, 300)).isGreaterThanOrEqualTo(0.999);
    assertThat(List.of(share(0, 0), share(1, 1), share(2, 2))).allMatch(share -> share > 0.99);
  }
}
