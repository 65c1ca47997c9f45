package io.quorate.resilience.serving;

import static org.assertj.core.api.Assertions.assertThat;
import static org.assertj.core.api.Assertions.assertThatThrownBy;

import io.quorate.resilience.Guard;
import io.quorate.resilience.Outcome;
import io.quorate.resilience.RejectedException;
import io.quorate.resilience.balance.EjectionOptions;
import io.quorate.resilience.balance.LoadBalancer;
import io.quorate.resilience.balance.Policy;
import io.quorate.resilience.balance.Replica;
import io.quorate.resilience.balance.RollingDeploy;
import java.io.IOException;
import java.time.Duration;
import java.util.List;
import java.util.Map;
import java.util.Random;
import java.util.Set;
import java.util.SplittableRandom;
import java.util.TreeMap;
import java.util.TreeSet;
import java.util.concurrent.CompletableFuture;
import java.util.concurrent.atomic.AtomicInteger;
import java.util.function.Function;
import java.util.stream.IntStream;
import java.util.stream.Stream;
import org.assertj.core.api.SoftAssertions;
import org.junit.jupiter.api.Tag;
import org.junit.jupiter.api.Test;

/**
 * Simulates canaries and rolling deployments of good and bad versions.
 *
 * <p>A bad version must stop at its first replica, at 5 to 500 calls/s. At most 1 of 1,000 good
 * releases may be stopped, with outages of up to 2 s and 5 % invalid requests.
 */
class ReleasesTest {
  private static final int[] RATES = {5, 50, 500};
  private static final List<String> REPLICAS = List.of("a", "b", "c", "d");
  private static final Exception RESET = new IOException("reset");
  private static final Exception INVALID = new IllegalArgumentException("unknown item");

  private enum Defect {
    NONE,
    FAILS,
    FAILS_HALF,
    HANGS,
    ANSWERS_500,
    REFUSES,
    CALLS_ALL_INVALID
  }

  /** A service with 5 % invalid requests, and outages of up to 2 s of each target and of all. */
  private static final class Service {
    final EventTime time = new EventTime();
    final Random random;
    final Guard guard;
    private final Map<String, Double> downUntil = new TreeMap<>();
    private final double failureRate;

    Service(long seed, List<String> targets) {
      random = new Random(new SplittableRandom(seed).nextLong());
      failureRate = random.nextBoolean() ? 0 : 0.01;
      guard =
          Guard.named("ranker")
              .time(time, time)
              .seed(seed)
              .deadline(Duration.ofSeconds(1))
              .classify((result, error) ->
                  error == INVALID
                      ? Outcome.IGNORED
                      : result instanceof Integer status && status == 500
                          ? Outcome.FAILURE
                          : Outcome.Classifier.standard().of(result, error))
              .build();
      for (String target : Stream.concat(targets.stream(), Stream.of("all")).toList()) {
        downUntil.put(target, 0.0);
        time.repeat(
            1 / 60.0,
            random,
            () -> downUntil.put(target, time.seconds() + 2 * random.nextDouble()));
      }
    }

    CompletableFuture<Object> call(String target, Defect defect, boolean isInvalid) {
      if (time.seconds() < Math.max(downUntil.get(target), downUntil.get("all"))
          || random.nextDouble() < failureRate) {
        return time.answer(0.001, RESET);
      }
      Object usual = isInvalid ? INVALID : 200;
      return switch (defect) {
        case NONE -> time.answer(0.02, usual);
        case FAILS -> time.answer(0.002, RESET);
        case FAILS_HALF -> time.answer(0.02, random.nextBoolean() ? RESET : usual);
        case HANGS -> new CompletableFuture<>();
        case ANSWERS_500 -> time.answer(0.002, 500);
        case REFUSES -> time.answer(0.001, RejectedException.limitExceeded("queue"));
        case CALLS_ALL_INVALID -> time.answer(0.002, INVALID);
      };
    }
  }

  /** Returns the number of replicas that got the version, negative if the deployment failed. */
  private static int deploy(int rate, Defect defect, long seed) {
    Service service = new Service(seed, REPLICAS);
    EventTime time = service.time;
    LoadBalancer<String> balancer =
        LoadBalancer.<String>builder()
            .time(time, time)
            .seed(seed)
            .build(REPLICAS.stream().map(Replica::of).toList());
    Set<String> updated = new TreeSet<>();
    time.repeat(
        rate,
        service.random,
        () ->
            service.guard.callAsync(
                balancer,
                (replica, attempt) ->
                    service.call(
                        replica,
                        updated.contains(replica) ? defect : Defect.NONE,
                        service.random.nextInt(20) == 0)));
    time.pass(2);
    CompletableFuture<Void> done =
        new RollingDeploy<>(
                balancer,
                replica -> time.answer(2, updated.add(replica)),
                RollingDeploy.Options.defaults(),
                time)
            .run(REPLICAS);
    while (!done.isDone()) {
      time.pass(1);
    }
    return done.isCompletedExceptionally() ? -updated.size() : updated.size();
  }

  private static boolean isRolledBack(int rate, Defect defect, long seed, int seconds) {
    Service service = new Service(seed, List.of("v7", "v8"));
    EventTime time = service.time;
    SplitRouter router =
        SplitRouter.builder(SPLITS.get((int) (seed % 2)))
            .clock(time)
            .executor(Runnable::run)
            .build();
    time.repeat(
        rate,
        service.random,
        () -> {
          boolean isInvalid = service.random.nextInt(20) == 0;
          router.call(
              "user" + service.random.nextInt(100_000),
              version ->
                  service.guard.callAsync(attempt ->
                      service.call(
                          version, version.equals("v8") ? defect : Defect.NONE, isInvalid)));
        });
    while (time.seconds() < seconds && router.split().rolledBack().isEmpty()) {
      time.pass(1);
    }
    return router.split().rolledBack().contains("v8");
  }

  private static final List<Split> SPLITS =
      List.of(Split.all("v7").with("v8", 10), Split.all("v7").with("v8", 50));

  @Test
  void a_bad_version_stops_at_its_first_replica_and_a_bad_canary_is_rolled_back() {
    assertBadVersionsStop(new int[] {5, 50}, 1);
  }

  @Test
  @Tag("campaign")
  void bad_versions_stop_at_all_rates_with_many_seeds() {
    assertBadVersionsStop(RATES, seeds(1, 6));
  }

  /** This module cannot use the test kit's Scale, which depends on core. */
  private static int seeds(int small, int full) {
    return "full".equals(System.getProperty("test.scale")) ? full : small;
  }

  private static void assertBadVersionsStop(int[] rates, int seeds) {
    for (int rate : rates) {
      for (Defect defect : Defect.values()) {
        for (int seed = 0; seed < seeds; seed++) {
          String name = defect + " at " + rate + "/s, seed " + seed;
          assertThat(deploy(rate, defect, seed)).as(name).isEqualTo(defect == Defect.NONE ? 4 : -1);
          assertThat(isRolledBack(rate, defect, seed, defect == Defect.NONE ? 30 : 600))
              .as(name)
              .isEqualTo(defect != Defect.NONE);
        }
      }
    }
  }

  @Test
  @Tag("campaign")
  void at_most_one_good_release_in_a_thousand_is_stopped() {
    int seeds = seeds(30, 1_000);
    assertThat(
            IntStream.range(0, seeds)
                .filter(seed -> deploy(RATES[seed % 3], Defect.NONE, seed) < 0)
                .boxed()
                .toList())
        .hasSizeLessThan(2);
    assertThat(
            IntStream.range(0, seeds)
                .filter(seed -> isRolledBack(RATES[seed % 3], Defect.NONE, seed, 120))
                .boxed()
                .toList())
        .hasSizeLessThan(2);
  }

  @Test
  void an_old_ejection_does_not_delay_a_deployment_without_traffic() {
    EventTime time = new EventTime();
    LoadBalancer<String> balancer =
        LoadBalancer.<String>builder()
            .time(time, time)
            .policy(Policy.roundRobin())
            .build(REPLICAS.stream().map(Replica::of).toList());
    Guard guard = Guard.named("ranker").time(time, time).build();
    for (int i = 0; i < 40; i++) {
      guard.callAsync(
          balancer, (replica, attempt) -> time.answer(0, replica.equals("c") ? RESET : 200));
      time.pass(0.001);
    }
    assertThat(balancer.state("c")).contains(LoadBalancer.State.EJECTED);
    CompletableFuture<Void> done =
        new RollingDeploy<>(
                balancer, replica -> time.answer(1, true), RollingDeploy.Options.defaults(), time)
            .run(REPLICAS);
    time.pass(50);
    assertThat(done).isCompleted();
  }

  @Test
  void a_bad_replica_is_found_although_its_new_address_is_named_late() {
    EventTime time = new EventTime();
    LoadBalancer<String> balancer =
        LoadBalancer.<String>builder()
            .time(time, time)
            .seed(1)
            .build(REPLICAS.stream().map(Replica::of).toList());
    Guard guard = Guard.named("ranker").time(time, time).build();
    time.repeat(
        50,
        new Random(1),
        () ->
            guard.callAsync(
                balancer,
                (replica, attempt) -> time.answer(0.02, replica.equals("new") ? RESET : 200)));
    CompletableFuture<Void> done =
        new RollingDeploy<>(
                balancer, replica -> time.answer(1, true), RollingDeploy.Options.defaults(), time)
            .run(REPLICAS);
    time.pass(3);
    balancer.set(Stream.of("new", "b", "c", "d").map(Replica::of).toList());
    time.pass(120);
    assertThatThrownBy(() -> done.getNow(null)).hasMessageContaining("worse than its peers");
  }

  @Test
  void a_replica_that_still_hangs_after_an_outage_of_all_is_ejected() {
    EventTime time = new EventTime();
    LoadBalancer<String> balancer =
        LoadBalancer.<String>builder()
            .time(time, time)
            .policy(Policy.roundRobin())
            .build(REPLICAS.stream().map(Replica::of).toList());
    Guard guard = Guard.named("ranker").time(time, time).timeout(Duration.ofMillis(100)).build();
    time.repeat(
        50,
        new Random(1),
        () ->
            guard.callAsync(
                balancer,
                (replica, attempt) ->
                    time.answer(replica.equals("a") || time.seconds() < 60 ? 1 : 0.01, 200)));
    time.pass(100);
    long failures = guard.stats().failures();
    time.pass(60);
    assertThat(guard.stats().failures() - failures).isLessThan(20);
  }

  @Test
  void a_hanging_canary_is_rolled_back_wherever_the_time_out_is_set() {
    for (boolean isDerived : new boolean[] {false, true}) {
      EventTime time = new EventTime();
      SplitRouter router = SplitRouter.builder(SPLITS.get(0)).clock(time).build();
      Guard guard = Guard.named("ranker").time(time, time).deadline(Duration.ofMillis(50)).build();
      time.repeat(
          100,
          new Random(1),
          () ->
              guard.callAsync(attempt -> {
                CompletableFuture<Object> call =
                    router.call(
                        "",
                        version ->
                            version.equals("v8")
                                ? new CompletableFuture<>()
                                : time.answer(0.01, 200));
                return isDerived ? call.thenApply(Function.identity()) : call;
              }));
      time.pass(isDerived ? 20 : 12);
      assertThat(router.split().rolledBack()).containsExactly("v8");
    }
  }

  @Test
  void one_slow_answer_of_the_main_version_does_not_protect_a_hanging_canary_for_long() {
    EventTime time = new EventTime();
    SplitRouter router = SplitRouter.builder(SPLITS.get(0)).clock(time).build();
    router.call("", version -> time.answer(60, 200));
    time.pass(61);

    time.repeat(
        100,
        new Random(1),
        () ->
            router.call(
                "",
                version ->
                    version.equals("v8") ? new CompletableFuture<>() : time.answer(0.01, 200)));
    time.pass(45);

    assertThat(router.split().rolledBack()).containsExactly("v8");
  }

  @Test
  void only_allowing_lifts_a_rollback() {
    Split shared = SPLITS.get(1);
    SplitRouter router =
        SplitRouter.builder(shared)
            .clock(() -> 0)
            .classify((result, error) -> "v8".equals(result) ? Outcome.FAILURE : Outcome.SUCCESS)
            .build();
    for (int i = 0; i < 500; i++) {
      assertThat(router.call("", CompletableFuture::completedFuture)).isCompletedWithValue("v7");
    }
    assertThatThrownBy(() -> router.split().promote("v8")).hasMessageContaining("rolled back");

    router.adopt(shared.with("v8", 0));
    router.adopt(shared.with("v8", 0).promote("v8"));
    assertThat(router.split().percentOf("v7")).isEqualTo(100);

    router.adopt(router.split().allowing("v8").promote("v8"));
    assertThat(router.versionOf("user")).isEqualTo("v8");
  }

  /** The calls that fail after three of five replicas with plain queues were down for 30 s. */
  private static int failuresAfterOutage(double load, EjectionOptions ejection, long seed) {
    EventTime time = new EventTime();
    LoadBalancer<Integer> balancer =
        LoadBalancer.<Integer>builder()
            .time(time, time)
            .seed(seed)
            .ejection(ejection)
            .build(IntStream.range(0, 5).mapToObj(Replica::of).toList());
    Guard guard = Guard.named("ranker").time(time, time).timeout(Duration.ofSeconds(1)).build();
    double[] freeAt = new double[5];
    AtomicInteger failures = new AtomicInteger();
    time.repeat(
        100 * load,
        new Random(seed),
        () ->
            guard
                .callAsync(
                    balancer,
                    (replica, attempt) -> {
                      double now = time.seconds();
                      if ((replica < 3 && now > 10 && now < 40) || freeAt[replica] > now + 10) {
                        return time.answer(0.001, RESET);
                      }
                      freeAt[replica] = Math.max(freeAt[replica], now) + 0.05;
                      return time.answer(freeAt[replica] - now, 200);
                    })
                .exceptionally(failure -> failures.addAndGet(time.seconds() > 40 ? 1 : 0)));
    time.pass(120);
    return failures.get();
  }

  @Test
  @Tag("campaign")
  void ejections_do_not_slow_the_recovery_of_a_loaded_fleet() {
    SoftAssertions all = new SoftAssertions();
    for (double load : new double[] {0.7, 0.8, 0.89, 0.95}) {
      int with = 0;
      int without = 0;
      for (int seed = 0; seed < seeds(8, 30); seed++) {
        with += failuresAfterOutage(load, EjectionOptions.defaults(), seed);
        without += failuresAfterOutage(load, EjectionOptions.none(), seed);
      }
      System.out.println(
          "load " + load + ": " + with + " failed calls, " + without + " without ejection");
      all.assertThat(with).as("load " + load).isLessThanOrEqualTo(without + 10);
    }
    all.assertAll();
  }
}
