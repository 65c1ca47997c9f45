package io.quorate.resilience.balance;

import static org.assertj.core.api.Assertions.assertThat;

import io.quorate.resilience.Backoff;
import io.quorate.resilience.CircuitBreaker;
import io.quorate.resilience.Deadline;
import io.quorate.resilience.Guard;
import io.quorate.resilience.Outcome;
import io.quorate.resilience.Retry;
import io.quorate.resilience.Tried;
import io.quorate.resilience.balance.LoadBalancer.State;
import java.io.IOException;
import java.net.InetSocketAddress;
import java.time.Duration;
import java.util.ArrayList;
import java.util.HashMap;
import java.util.HashSet;
import java.util.List;
import java.util.Map;
import java.util.Optional;
import java.util.Random;
import java.util.Set;
import java.util.concurrent.CompletableFuture;
import java.util.concurrent.CountDownLatch;
import java.util.concurrent.ExecutorService;
import java.util.concurrent.Executors;
import java.util.concurrent.TimeUnit;
import java.util.concurrent.atomic.AtomicBoolean;
import java.util.concurrent.atomic.AtomicInteger;
import java.util.stream.IntStream;
import org.junit.jupiter.api.Tag;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.api.Timeout;
import org.junit.jupiter.params.ParameterizedTest;
import org.junit.jupiter.params.provider.ValueSource;

/** Balancers in daily operation: growth, dead replicas, invalid requests, outages. */
@Tag("slow")
class DailyOperationTest {
  private static final long MILLI = 1_000_000;
  private static final long SECOND = 1_000_000_000;

  private final VirtualTime time = new VirtualTime();
  private final Guard guard = Guard.named("service").time(time, time).build();

  private static List<Replica<String>> replicas(String name, int count) {
    return IntStream.rangeClosed(1, count).mapToObj(i -> Replica.of(name + i)).toList();
  }

  private LoadBalancer.Builder<String> balancer() {
    return LoadBalancer.<String>builder().time(time, time).seed(7);
  }

  private LoadBalancer<String> checked(String name, int count) {
    return balancer()
        .health(
            (replica, nanos) -> CompletableFuture.completedFuture(true),
            HealthChecker.Options.defaults())
        .build(replicas(name, count));
  }

  private int farCalls(RegionRouter<String> regions, int calls) throws Exception {
    int far = 0;
    for (int i = 0; i < calls; i++) {
      time.runFor(10 * MILLI);
      far += guard.call(regions, replica -> replica).startsWith("far") ? 1 : 0;
    }
    return far;
  }

  private RegionRouter<String> regions(LoadBalancer<String> near, LoadBalancer<String> far) {
    return RegionRouter.<String>builder()
        .region("near", near)
        .region("far", far)
        .time(time, time)
        .seed(7)
        .build();
  }

  @Test
  void a_region_that_grows_keeps_its_calls() throws Exception {
    LoadBalancer<String> near = checked("near", 2);
    RegionRouter<String> regions = regions(near, checked("far", 2));
    assertThat(farCalls(regions, 500)).isZero();

    near.set(replicas("near", 8));

    assertThat(farCalls(regions, 2_000)).isZero();
  }

  @Test
  void a_region_whose_replicas_are_all_replaced_keeps_its_calls() throws Exception {
    LoadBalancer<String> near = checked("near", 3);
    RegionRouter<String> regions = regions(near, checked("far", 2));
    farCalls(regions, 500);

    near.set(replicas("near-v2-", 3));

    assertThat(farCalls(regions, 2_000)).isZero();
  }

  @Test
  void a_region_whose_new_replicas_are_all_dead_is_left() throws Exception {
    LoadBalancer<String> near =
        balancer()
            .health(
                (replica, nanos) -> CompletableFuture.completedFuture(!replica.contains("v2")),
                HealthChecker.Options.defaults())
            .build(replicas("near", 3));
    RegionRouter<String> regions = regions(near, checked("far", 2));
    farCalls(regions, 500);

    near.set(replicas("near-v2-", 3));
    farCalls(regions, 1_000);

    assertThat(farCalls(regions, 100)).isEqualTo(100);
  }

  @Test
  void after_an_outage_of_the_caller_calls_stay_in_the_near_region() throws Exception {
    RegionRouter<String> regions =
        regions(balancer().build(replicas("near", 2)), balancer().build(replicas("far", 2)));
    farCalls(regions, 300);
    for (int i = 0; i < 200; i++) {
      time.runFor(5 * MILLI);
      guard.call(regions, this::unreachable, failure -> "no network");
    }

    assertThat(farCalls(regions, 3_000)).isZero();
  }

  private String unreachable(String replica) throws IOException {
    throw new IOException("network is unreachable");
  }

  @Test
  void a_replica_that_stays_dead_is_tried_less_and_less_often() throws Exception {
    for (int rate : new int[] {10, 5_000}) {
      LoadBalancer<String> balancer = balancer().build(replicas("r", 4));
      int failed = 0;
      for (int i = 0; i < 3_600_000 / rate; i++) {
        time.runFor(rate * MILLI);
        failed +=
            guard
                    .call(balancer, r -> r.equals("r1") ? unreachable(r) : r, failure -> "failed")
                    .equals("failed")
                ? 1
                : 0;
      }
      assertThat(failed).as("failures with a call every %s ms", rate).isLessThan(30);
    }
  }

  @Test
  void a_replica_that_recovers_is_retried_after_20_000_calls() throws Exception {
    LoadBalancer<String> balancer = balancer().build(replicas("r", 4));

    callWhileFirstIsDead(balancer, 300_000);
    assertThat(callsToFirst(balancer, 21_000)).isPositive();
  }

  @Test
  void a_replica_whose_health_checks_failed_is_back_within_10_s() throws Exception {
    AtomicBoolean dead = new AtomicBoolean(true);
    LoadBalancer<String> balancer =
        balancer()
            .health(
                (replica, nanos) ->
                    CompletableFuture.completedFuture(!replica.equals("r1") || !dead.get()),
                HealthChecker.Options.defaults())
            .build(replicas("r", 4));

    callWhileFirstIsDead(balancer, 300_000);
    dead.set(false);
    assertThat(callsToFirst(balancer, 10_000)).isPositive();
  }

  @ParameterizedTest
  @ValueSource(ints = {1, 20, 1_000})
  void calls_that_are_retried_find_a_recovered_replica_within_10_s(int pauseMillis)
      throws Exception {
    Guard retrying =
        Guard.named("service")
            .time(time, time)
            .retry(Retry.idempotent(3).withBackoff(Backoff.none()))
            .build();
    LoadBalancer<String> balancer = balancer().build(replicas("r", 4));
    int sent = 0;
    int failed = 0;
    for (int i = 0; i < 1_800_000 / pauseMillis; i++) {
      time.runFor(pauseMillis * MILLI);
      List<String> tried = new ArrayList<>();
      retrying.call(
          balancer,
          r -> {
            tried.add(r);
            return r.equals("r1") ? unreachable(r) : r;
          });
      sent += tried.size();
      failed += tried.contains("r1") ? 1 : 0;
    }
    assertThat(failed).as("calls that were sent twice").isBetween(100, 450);
    assertThat(sent).isEqualTo(1_800_000 / pauseMillis + failed);

    int calls = 0;
    while (!retrying.call(balancer, r -> r).equals("r1")) {
      time.runFor(pauseMillis * MILLI);
      calls++;
    }
    assertThat((double) calls * pauseMillis).as("ms until the replica is used").isLessThan(10_000);
    assertThat(balancer.state("r1")).contains(State.STARTING);
  }

  @Test
  void a_dead_replica_opens_no_breaker_and_leaves_no_region() throws Exception {
    Guard retrying =
        Guard.named("service")
            .time(time, time)
            .retry(Retry.idempotent(3).withBackoff(Backoff.none()))
            .breaker()
            .build();
    RegionRouter<String> regions =
        regions(balancer().build(replicas("near", 4)), balancer().build(replicas("far", 4)));
    for (int i = 0; i < 2_000; i++) {
      time.runFor(10 * SECOND);
      String answer = retrying.call(regions, r -> r.equals("near1") ? unreachable(r) : r);
      assertThat(answer).startsWith("near");
    }
    assertThat(retrying.breaker().orElseThrow().state()).isEqualTo(CircuitBreaker.State.CLOSED);
  }

  @Test
  void the_loss_of_a_region_fails_no_call_with_a_breaker() throws Exception {
    Guard retrying =
        Guard.named("service")
            .time(time, time)
            .retry(Retry.idempotent(3).withBackoff(Backoff.none()))
            .breaker()
            .build();
    RegionRouter<String> regions =
        regions(balancer().build(replicas("near", 3)), balancer().build(replicas("far", 3)));
    for (int i = 0; i < 10_000; i++) {
      time.runFor(20 * MILLI);
      boolean isLost = i > 1_000;
      retrying.call(regions, r -> isLost && r.startsWith("near") ? unreachable(r) : r);
    }

    for (int i = 0; i < 100; i++) {
      time.runFor(20 * MILLI);
      retrying.call(regions, this::unreachable, failure -> "failed");
    }
    assertThat(retrying.breaker().orElseThrow().state()).isEqualTo(CircuitBreaker.State.OPEN);
  }

  @Test
  void a_region_is_left_before_its_failures_open_the_breaker() throws Exception {
    Guard once = Guard.named("service").time(time, time).breaker().build();
    RegionRouter<String> regions =
        regions(balancer().build(replicas("near", 3)), balancer().build(replicas("far", 3)));
    int failed = 0;
    for (int i = 0; i < 10_000; i++) {
      time.runFor(20 * MILLI);
      boolean isLost = i > 1_000;
      String answer =
          once.call(
              regions,
              r -> isLost && r.startsWith("near") ? unreachable(r) : r,
              failure -> "failed");
      failed += answer.equals("failed") ? 1 : 0;
    }

    assertThat(failed).isLessThan(50);
  }

  @Test
  void callers_whose_time_is_nearly_up_lock_nobody_out() {
    Guard shared = Guard.named("service").time(time, time).breaker().build();
    LoadBalancer<String> balancer = balancer().build(replicas("r", 3));
    List<CompletableFuture<String>> patient = new ArrayList<>();
    for (int i = 0; i < 5_000; i++) {
      time.runFor(5 * MILLI);
      boolean isHasty = i % 5 < 3;
      CompletableFuture<String> call =
          shared
              .within(Deadline.after(Duration.ofMillis(isHasty ? 2 : 1_000), time))
              .callAsync(
                  balancer,
                  (replica, attempt) -> {
                    CompletableFuture<String> answer = new CompletableFuture<>();
                    time.schedule(20 * MILLI, () -> answer.complete(replica));
                    return answer;
                  });
      if (!isHasty) {
        patient.add(call);
      }
    }
    time.runFor(SECOND);

    assertThat(patient).allMatch(call -> call.isDone() && !call.isCompletedExceptionally());
  }

  @Test
  void calls_seldom_wait_for_a_replica_that_hangs() throws Exception {
    Guard retrying =
        Guard.named("service")
            .time(time, time)
            .seed(7)
            .timeout(Duration.ofSeconds(1))
            .retry(Retry.idempotent(3))
            .build();
    LoadBalancer<String> balancer = balancer().build(replicas("r", 4));
    AtomicInteger late = new AtomicInteger();
    for (int i = 0; i < 3_600; i++) {
      time.runFor(SECOND);
      retrying.callAsync(
          balancer,
          (r, attempt) -> {
            if (!r.equals("r1")) {
              return CompletableFuture.completedFuture(r);
            }
            late.incrementAndGet();
            return new CompletableFuture<>();
          });
    }
    assertThat(late).hasValueLessThan(40);
  }

  /** Makes a call each millisecond. */
  private void callWhileFirstIsDead(LoadBalancer<String> balancer, int calls) throws Exception {
    for (int i = 0; i < calls; i++) {
      time.runFor(MILLI);
      guard.call(balancer, r -> r.equals("r1") ? unreachable(r) : r, failure -> "failed");
    }
  }

  private int callsToFirst(LoadBalancer<String> balancer, int calls) throws Exception {
    int first = 0;
    for (int i = 0; i < calls; i++) {
      time.runFor(MILLI);
      first += guard.call(balancer, r -> r).equals("r1") ? 1 : 0;
    }
    return first;
  }

  @Test
  void a_light_replica_gets_its_share_of_rare_calls() throws Exception {
    List<Policy<String>> policies =
        List.of(Policy.peakEwma(), Policy.powerOfTwo(), Policy.leastInFlight());
    for (Policy<String> policy : policies) {
      LoadBalancer<String> balancer =
          balancer()
              .policy(policy)
              .build(List.of(Replica.of("heavy").withWeight(9), Replica.of("light")));
      int light = 0;
      for (int i = 0; i < 1_000; i++) {
        time.runFor(10 * MILLI);
        light += guard.call(balancer, replica -> replica).equals("light") ? 1 : 0;
      }
      assertThat(light).isBetween(70, 130);
    }
  }

  @Test
  void replicas_that_restart_at_other_addresses_are_found_within_a_second() throws Exception {
    List<String> running = new ArrayList<>(List.of("a:1", "b:1"));
    AtomicInteger lookups = new AtomicInteger();
    LoadBalancer<String> balancer =
        balancer()
            .resolver(
                Resolver.of(() -> {
                  lookups.incrementAndGet();
                  return List.copyOf(running);
                }))
            .build();
    balancer.refresh().join();
    List<Integer> failed = new ArrayList<>();
    for (int i = 0; i < 3_000; i++) {
      time.runFor(100 * MILLI);
      if (i == 210) {
        running.replaceAll(address -> address.replace(":1", ":2"));
      } else if (i == 1_000) {
        lookups.set(0);
        running.clear();
      }
      String answer =
          guard.call(balancer, r -> running.contains(r) ? r : unreachable(r), failure -> "failed");
      if (i < 1_000 && answer.equals("failed")) {
        failed.add(i);
      }
    }

    assertThat(failed).hasSizeLessThan(11).allMatch(i -> i < 221);
    assertThat(lookups).as("lookups in 200 s of failures").hasValueLessThan(80);
  }

  @Test
  void a_registry_may_name_a_replica_twice() {
    LoadBalancer<String> balancer =
        balancer()
            .resolver(() ->
                List.of(
                    Replica.of("a"),
                    Replica.of("b"),
                    Replica.of("a"),
                    Replica.of("a").withWeight(5)))
            .build();
    balancer.refresh().join();
    assertThat(balancer.stats().replicas()).hasSize(2);

    Resolver<Integer> ports = () -> List.of(Replica.of(1), Replica.of(1).withZone("b"));
    LoadBalancer<StringBuilder> connected =
        LoadBalancer.<StringBuilder>builder()
            .time(time, time)
            .resolver(ports.connectedBy(port -> new StringBuilder("client")))
            .build();
    connected.refresh().join();
    assertThat(connected.stats().replicas()).hasSize(1);
  }

  @Test
  void bad_requests_eject_no_healthy_replica() throws Exception {
    List<String> ejected = new ArrayList<>();
    LoadBalancer<String> balancer =
        balancer()
            .listener(
                new LoadBalancer.Listener<>() {
                  @Override
                  public void onEjected(String target, long nanos) {
                    ejected.add(target);
                  }
                })
            .build(replicas("r", 4));
    Random random = new Random(3);
    for (int i = 0; i < 60_000; i++) {
      time.runFor(10 * MILLI);
      boolean unknown = random.nextInt(10) < 4;
      guard.call(balancer, r -> unknown ? unreachable(r) : r, failure -> "unknown user");
    }
    assertThat(ejected).isEmpty();

    for (int i = 0; i < 1_000 && ejected.isEmpty(); i++) {
      time.runFor(10 * MILLI);
      boolean unknown = random.nextInt(10) < 4;
      guard.call(
          balancer, r -> unknown || r.equals("r2") ? unreachable(r) : r, failure -> "failed");
    }
    assertThat(ejected).containsExactly("r2");
  }

  @Test
  void a_drain_waits_for_a_call_of_twenty_minutes() throws Exception {
    LoadBalancer<String> balancer = balancer().build(replicas("gpu", 2));
    CompletableFuture<String> model = new CompletableFuture<>();
    List<String> target = new ArrayList<>();
    guard.callAsync(
        balancer,
        (replica, attempt) -> {
          target.add(replica);
          return model;
        });
    CompletableFuture<Void> drained = balancer.drain(target.get(0));

    for (int second = 0; second < 1_200; second++) {
      time.runFor(SECOND);
      guard.call(balancer, replica -> replica);
    }
    assertThat(drained).isNotDone();

    model.complete("trained");
    assertThat(drained).isCompleted();
  }

  @Test
  void a_key_without_its_owner_stays_with_one_replacement() throws Exception {
    Map<Long, String> owners = new HashMap<>();
    LoadBalancer<String> balancer =
        balancer()
            .policy(Policy.affinity(key -> List.of("r" + (key % 4 + 1)), Double.POSITIVE_INFINITY))
            .build(replicas("r", 4));
    balancer.setHealthy("r2", false);
    Set<String> replacements = new HashSet<>();

    for (int round = 0; round < 10; round++) {
      for (long key = 1; key < 400; key++) {
        time.runFor(MILLI);
        String replica = guard.call(balancer.withAffinity(key), target -> target);
        assertThat(owners.merge(key, replica, (before, now) -> before)).isEqualTo(replica);
        if (key % 4 == 1) {
          replacements.add(replica);
        }
      }
    }

    assertThat(replacements).containsExactlyInAnyOrder("r1", "r3", "r4");
  }

  @Test
  @Timeout(value = 1, unit = TimeUnit.MINUTES)
  void a_health_check_that_hangs_is_interrupted_and_repeated() throws Exception {
    ExecutorService pool = Executors.newCachedThreadPool();
    CountDownLatch interrupted = new CountDownLatch(1);
    CountDownLatch repeated = new CountDownLatch(1);
    try (HealthChecker<String> checker =
        HealthChecker.<String>builder(
                HealthChecker.blocking(
                    target -> {
                      if (interrupted.getCount() == 0) {
                        repeated.countDown();
                        return true;
                      }
                      try {
                        new CountDownLatch(1).await();
                      } catch (InterruptedException e) {
                        interrupted.countDown();
                      }
                      return false;
                    },
                    pool))
            .options(
                HealthChecker.Options.defaults()
                    .withInterval(Duration.ofMillis(20), Duration.ofMillis(10)))
            .build()) {
      checker.watch("a");

      interrupted.await();
      repeated.await();
    } finally {
      pool.shutdownNow();
    }
  }

  @Test
  void a_blocking_check_that_is_given_up_before_a_thread_is_free_never_begins() {
    List<Runnable> waiting = new ArrayList<>();
    List<String> checked = new ArrayList<>();
    HealthChecker.Probe<String> probe = HealthChecker.blocking(checked::add, waiting::add);

    probe.check("late", 1).toCompletableFuture().cancel(true);
    waiting.remove(0).run();
    probe.check("next", 1);
    waiting.remove(0).run();

    assertThat(checked).containsExactly("next");
  }

  @Test
  void a_host_with_addresses_of_both_families_is_one_replica() throws Exception {
    List<InetSocketAddress> found =
        new HostNameResolver("localhost", 80, Optional.empty())
            .resolve().stream().map(Replica::target).toList();

    Class<?> family = found.get(0).getAddress().getClass();
    assertThat(found).allMatch(address -> address.getAddress().getClass() == family);
  }

  @Test
  void each_replica_has_one_client_object_that_is_closed_after_its_last_call() throws Exception {
    List<String> named = new ArrayList<>(List.of("a", "b"));
    List<String> opened = new ArrayList<>();
    List<String> closed = new ArrayList<>();
    LoadBalancer<StringBuilder> balancer =
        LoadBalancer.<StringBuilder>builder()
            .time(time, time)
            .resolver(
                Resolver.of(() -> named)
                    .connectedBy(target -> {
                      opened.add(target);
                      return new StringBuilder(target);
                    }))
            .release(client -> closed.add(client.toString()))
            .build();
    balancer.refresh().join();
    assertThat(opened).containsExactly("a", "b");
    CompletableFuture<String> answer = new CompletableFuture<>();
    List<String> called = new ArrayList<>();
    guard.callAsync(
        balancer,
        (client, attempt) -> {
          called.add(client.toString());
          return answer;
        });

    named.remove(called.get(0));
    balancer.refresh().join();
    assertThat(closed).isEmpty();
    answer.complete("done");
    assertThat(closed).isEqualTo(called);

    balancer.close();
    assertThat(closed).containsExactlyInAnyOrder("a", "b");
    assertThat(opened).hasSize(2);
  }

  @Test
  void thousands_of_changes_are_published_together() {
    LoadBalancer<String> balancer = balancer().build(replicas("r", 2_000));
    for (int i = 1; i <= 500; i++) {
      balancer.setHealthy("r" + i, false);
    }
    assertThat(balancer.availability()).isEqualTo(0.75);
    assertThat(balancer.state("r500")).contains(State.UNHEALTHY);

    time.runFor(SECOND);
    for (int i = 0; i < 5_000; i++) {
      long token = balancer.pick(0, Tried.none(), time.getAsLong());
      assertThat(Integer.parseInt(balancer.target(token).substring(1))).isGreaterThan(500);
      balancer.done(token, Outcome.SUCCESS, time.getAsLong());
    }
  }

  @Test
  void a_long_ejection_ends_when_the_replica_returns_from_maintenance_or_a_restart()
      throws Exception {
    for (boolean isDrained : new boolean[] {true, false}) {
      LoadBalancer<String> balancer = balancer().build(replicas("r", 4));
      failures(balancer, "r1", 5_600);

      if (isDrained) {
        balancer.drain("r1").join();
        balancer.undrain("r1");
      } else {
        balancer.setHealthy("r1", false);
        balancer.setHealthy("r1", true);
      }

      assertThat(callsToFirst(balancer, 10_000)).as("drained: %s", isDrained).isPositive();
    }
  }

  @Test
  void old_failures_of_idle_zones_do_not_keep_a_dead_replica_in_use() throws Exception {
    List<Replica<String>> zoned =
        IntStream.range(0, 12).mapToObj(i -> Replica.of("r" + i).withZone("z" + i / 4)).toList();
    LoadBalancer<String> balancer = balancer().policy(Policy.roundRobin()).zone("z0").build(zoned);
    List<Replica<String>> local = zoned.subList(0, 4);
    local.forEach(replica -> balancer.drain(replica.target()).join());
    failures(balancer, "none", 1_500);
    // Most requests fail for a while, and the local zone returns only afterwards.
    for (int i = 0; i < 1_000; i++) {
      long token = balancer.pick(0, Tried.none(), time.getAsLong());
      boolean fails = i / 8 % 5 > 0;
      balancer.done(token, fails ? Outcome.FAILURE : Outcome.SUCCESS, time.getAsLong());
      time.runFor(100 * MILLI);
    }
    local.forEach(replica -> balancer.undrain(replica.target()));
    failures(balancer, "none", 6_000);

    assertThat(failures(balancer, "r0", 600)).isLessThan(15);
  }

  /** Makes ten calls a second, which fail at the replicas that match {@code dead}. */
  private int failures(LoadBalancer<String> balancer, String dead, int calls) throws Exception {
    int failed = 0;
    for (int i = 0; i < calls; i++) {
      time.runFor(100 * MILLI);
      failed +=
          guard.call(balancer, r -> r.matches(dead) ? unreachable(r) : r, e -> "").isEmpty()
              ? 1
              : 0;
    }
    return failed;
  }

  @Test
  void affinity_bounds_the_load_and_chooses_replacements_by_weight() {
    for (String owner : List.of("heavy", "gone")) {
      double maxLoad = owner.equals("heavy") ? 1.1 : Double.POSITIVE_INFINITY;
      LoadBalancer<String> balancer =
          balancer()
              .policy(Policy.affinity(key -> List.of(owner), maxLoad))
              .build(List.of(Replica.of("heavy").withWeight(4), Replica.of("light")));
      int heavy = 0;
      for (int key = 0; key < 1_000; key++) {
        long token = balancer.pick(key, Tried.none(), time.getAsLong());
        heavy += balancer.target(token).equals("heavy") ? 1 : 0;
      }
      assertThat(heavy).as("owner %s", owner).isBetween(750, 890);
    }
  }

  @Test
  void clients_outlive_an_empty_result_and_are_released_even_if_opened_during_close() {
    List<String> named = new ArrayList<>(List.of("a"));
    List<String> events = new ArrayList<>();
    List<LoadBalancer<StringBuilder>> self = new ArrayList<>();
    Resolver<StringBuilder> clients =
        Resolver.of(() -> named)
            .connectedBy(target -> {
              if (target.equals("b")) {
                self.get(0).close();
              }
              events.add("open " + target);
              return new StringBuilder(target);
            });
    self.add(
        LoadBalancer.<StringBuilder>builder()
            .time(time, time)
            .resolver(clients)
            .release(client -> events.add("close " + client))
            .build());

    named.clear();
    time.runFor(30 * SECOND);
    named.addAll(List.of("a", "b"));
    time.runFor(30 * SECOND);

    assertThat(events).containsExactly("open a", "close a", "open b", "close b");
    assertThat(self.get(0).stats().replicas()).isEmpty();
  }

  @Test
  void calls_leave_a_dead_local_zone_that_has_most_of_the_replicas() throws Exception {
    List<Replica<String>> zoned =
        IntStream.range(0, 5).mapToObj(i -> Replica.of("r" + i).withZone("z" + i / 3)).toList();
    for (boolean isChecked : new boolean[] {false, true}) {
      LoadBalancer<String> balancer = balancer().zone("z0").build(zoned);
      List<String> local = List.of("r0", "r1", "r2");
      local.forEach(replica -> balancer.setHealthy(replica, !isChecked));

      assertThat(failures(balancer, "r[012]", 600)).as("checked: %s", isChecked).isLessThan(60);

      local.forEach(replica -> balancer.setHealthy(replica, true));
      failures(balancer, "none", 1_200);
      assertThat(failures(balancer, "r[34]", 100)).as("calls to the other zone").isZero();
    }
  }

  @Test
  void a_replica_that_rejects_all_requests_as_invalid_attracts_no_more_than_its_share() {
    LoadBalancer<String> balancer = balancer().build(replicas("r", 3));
    int rejected = 0;
    for (int i = 0; i < 10_000; i++) {
      long token = balancer.pick(0, Tried.none(), time.getAsLong());
      boolean rejects = balancer.target(token).equals("r1");
      Outcome outcome = rejects ? Outcome.IGNORED : Outcome.SUCCESS;
      time.after(
          rejects ? MILLI : 20 * MILLI, () -> balancer.done(token, outcome, time.getAsLong()));
      rejected += rejects ? 1 : 0;
      time.runFor(2 * MILLI);
    }

    assertThat(rejected).isLessThan(3_600);
  }

  @Test
  void a_replica_that_rejects_at_once_gets_at_most_its_share_of_the_first_calls() {
    LoadBalancer<String> balancer = balancer().build(replicas("r", 3));
    int rejected = 0;
    for (int i = 0; i < 50; i++) {
      long token = balancer.pick(0, Tried.none(), time.getAsLong());
      boolean rejects = balancer.target(token).equals("r1");
      time.runFor(rejects ? MILLI : 40 * MILLI);
      balancer.done(token, rejects ? Outcome.IGNORED : Outcome.SUCCESS, time.getAsLong());
      rejected += rejects ? 1 : 0;
    }

    assertThat(rejected).isBetween(1, 16);
  }

  @Test
  void a_subset_widens_while_its_replicas_are_dead_or_drained() throws Exception {
    LoadBalancer<String> balancer = balancer().subset(new Subset(0, 3, 3)).build(replicas("r", 9));

    assertThat(failures(balancer, "r[123]", 600)).isLessThan(50);
    failures(balancer, "none", 1_200);
    assertThat(failures(balancer, "r[4-9]", 100)).as("calls outside the subset").isZero();

    List.of("r1", "r2", "r3").forEach(replica -> balancer.drain(replica).join());
    assertThat(failures(balancer, "none", 100)).isZero();
  }

  @Test
  void panic_mode_leaves_out_replicas_that_fail_both_checks_and_calls() throws Exception {
    LoadBalancer<String> balancer = balancer().policy(Policy.roundRobin()).build(replicas("r", 3));
    balancer.setHealthy("r1", false);
    balancer.setHealthy("r2", false);

    assertThat(failures(balancer, "r[12]", 600)).isLessThan(40);
  }
}
