package io.quorate.resilience.balance;

import static org.assertj.core.api.Assertions.assertThat;

import io.quorate.resilience.CircuitBreaker;
import io.quorate.resilience.Guard;
import io.quorate.resilience.Picker;
import java.io.IOException;
import java.net.SocketException;
import java.util.ArrayList;
import java.util.List;
import java.util.SplittableRandom;
import java.util.concurrent.CompletableFuture;
import java.util.concurrent.atomic.AtomicInteger;
import java.util.stream.IntStream;
import org.junit.jupiter.api.Test;

/** Failures that say nothing about the service as a whole, or about the region. */
class UnrelatedFailuresTest {
  private static final long MILLI = 1_000_000;

  private final VirtualTime time = new VirtualTime();

  private LoadBalancer<String> replicas(String region, int count) {
    return LoadBalancer.<String>builder()
        .time(time, time)
        .executor(Runnable::run)
        .seed(1)
        .build(IntStream.range(0, count).mapToObj(i -> Replica.of(region + i)).toList());
  }

  @Test
  void calls_that_one_restart_ends_together_do_not_open_the_breaker() {
    LoadBalancer<String> balancer = replicas("r", 10);
    CircuitBreaker breaker = CircuitBreaker.named("service").time(time, time).build();
    Guard guard = Guard.named("service").time(time, time).seed(1).breaker(breaker).build();
    List<CompletableFuture<String>> answers = new ArrayList<>();
    List<CompletableFuture<String>> atFirst = new ArrayList<>();
    for (int i = 0; i < 500; i++) {
      guard.callAsync(
          balancer,
          (replica, attempt) -> {
            CompletableFuture<String> answer = new CompletableFuture<>();
            (replica.equals("r0") ? atFirst : answers).add(answer);
            return answer;
          });
    }

    atFirst.forEach(answer -> answer.completeExceptionally(new SocketException("reset")));

    assertThat(atFirst).hasSizeGreaterThan(40);
    assertThat(breaker.state()).isEqualTo(CircuitBreaker.State.CLOSED);
    answers.forEach(answer -> answer.complete("answer"));
  }

  @Test
  void requests_that_fail_in_all_regions_stay_in_the_near_one() {
    RegionRouter<String> router =
        RegionRouter.<String>builder()
            .region("near", replicas("near", 3))
            .region("far", replicas("far", 3))
            .clock(time)
            .executor(Runnable::run)
            .seed(1)
            .build();
    router.observe("near", MILLI);
    router.observe("far", 80 * MILLI);
    Guard guard = Guard.named("service").time(time, time).seed(1).build();
    SplittableRandom random = new SplittableRandom(1);
    AtomicInteger near = new AtomicInteger();
    for (int i = 0; i < 50_000; i++) {
      time.runFor(10 * MILLI);
      boolean isLimited = random.nextInt(10) < 3;
      guard.callAsync(
          router,
          (replica, attempt) -> {
            near.addAndGet(replica.startsWith("near") ? 1 : 0);
            return isLimited
                ? CompletableFuture.failedFuture(new IOException("too many requests"))
                : CompletableFuture.completedFuture("answer");
          });
    }

    assertThat(near.get()).isGreaterThan(47_500);
  }

  @Test
  void a_short_pause_of_a_busy_service_refuses_calls_for_a_short_time_only() {
    Guard guard = Guard.named("service").time(time, time).seed(1).breaker().build();
    int refused = 0;
    for (int i = 0; i < 50_000; i++) {
      time.runFor(MILLI / 10);
      boolean isPaused = i >= 10_000 && i < 10_600;
      CompletableFuture<String> answer =
          guard.callAsync(attempt ->
              isPaused
                  ? CompletableFuture.failedFuture(new SocketException("reset"))
                  : CompletableFuture.completedFuture("answer"));
      refused += answer.isCompletedExceptionally() ? 1 : 0;
    }

    assertThat(refused).as("600 would have failed without a breaker").isLessThan(1500);
  }

  @Test
  void a_client_with_rare_calls_seldom_tries_a_dead_replica() {
    LoadBalancer<String> balancer = replicas("r", 3);
    Guard guard = Guard.named("service").time(time, time).seed(1).build();
    int failed = 0;
    for (int i = 0; i < 1000; i++) {
      time.runFor(600_000 * MILLI);
      failed +=
          guard
                  .callAsync(
                      balancer,
                      (replica, attempt) ->
                          replica.equals("r0")
                              ? CompletableFuture.failedFuture(new SocketException("refused"))
                              : CompletableFuture.completedFuture("answer"))
                  .isCompletedExceptionally()
              ? 1
              : 0;
    }

    assertThat(failed).isLessThan(40);
  }

  @Test
  void a_recovered_replica_takes_over_when_the_other_one_goes_down() {
    LoadBalancer<String> balancer = replicas("r", 2);

    failuresWhileDown(balancer, "r0", 600);
    failuresWhileDown(balancer, "r1", 2);

    assertThat(failuresWhileDown(balancer, "r1", 60)).as("of 600 calls").isLessThan(15);
  }

  /**
   * Sends ten calls a second without retries, and returns how many fail at replicas whose names
   * begin with {@code down}.
   */
  private int failuresWhileDown(Picker<String> balancer, String down, int seconds) {
    Guard guard = Guard.named("service").time(time, time).seed(1).build();
    int failed = 0;
    for (int i = 0; i < 10 * seconds; i++) {
      time.runFor(100 * MILLI);
      CompletableFuture<String> answer =
          guard.callAsync(
              balancer,
              (replica, attempt) ->
                  replica.startsWith(down)
                      ? CompletableFuture.failedFuture(new SocketException("refused"))
                      : CompletableFuture.completedFuture("answer"));
      failed += answer.isCompletedExceptionally() ? 1 : 0;
    }
    return failed;
  }

  @Test
  void after_an_outage_of_all_regions_calls_go_to_the_one_that_has_recovered() {
    RegionRouter<String> router =
        RegionRouter.<String>builder()
            .region("near", replicas("near", 3))
            .region("far", replicas("far", 3))
            .clock(time)
            .executor(Runnable::run)
            .seed(1)
            .build();
    router.observe("near", MILLI);
    router.observe("far", 80 * MILLI);

    failuresWhileDown(router, "", 180);
    failuresWhileDown(router, "near", 10);

    assertThat(failuresWhileDown(router, "near", 60)).as("of 600 calls").isLessThan(30);
  }

  @Test
  void a_drained_replica_does_not_keep_a_failing_one_from_being_ejected() {
    LoadBalancer<String> balancer =
        LoadBalancer.<String>builder()
            .policy(Policy.roundRobin())
            .time(time, time)
            .seed(1)
            .build(List.of(Replica.of("r0"), Replica.of("r1"), Replica.of("r2")));
    failuresWhileDown(balancer, "r0", 600);
    balancer.drain("r0");

    assertThat(failuresWhileDown(balancer, "r1", 60)).as("of 600 calls").isLessThan(30);
  }
}
