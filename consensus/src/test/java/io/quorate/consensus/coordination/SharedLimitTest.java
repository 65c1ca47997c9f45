package io.quorate.consensus.coordination;

import static org.assertj.core.api.Assertions.assertThat;

import io.quorate.consensus.raft.Raft;
import io.quorate.core.Environment;
import io.quorate.core.NodeId;
import io.quorate.core.sim.NetworkOptions;
import io.quorate.core.sim.SimCluster;
import io.quorate.core.sim.SimNode;
import io.quorate.core.sim.Simulation;
import java.time.Duration;
import java.time.temporal.ChronoUnit;
import java.util.ArrayList;
import java.util.Arrays;
import java.util.List;
import java.util.concurrent.CompletableFuture;
import org.junit.jupiter.api.Tag;
import org.junit.jupiter.api.Test;

class SharedLimitTest extends SimCluster<Coordination> {
  private static final List<NodeId> MEMBERS = ids("a", "b", "c");
  private static final List<NodeId> GUESTS = List.of(NodeId.of("d"), NodeId.of("e"));
  private static final Duration SECOND = Duration.ofSeconds(1);

  SharedLimitTest() {
    super(Simulation.seeded(12));
    startAll(MEMBERS, SharedLimitTest::boot);
    startAll(GUESTS, SharedLimitTest::boot);
    simulation.run(SECOND);
  }

  private static Coordination boot(Environment environment) {
    connect(environment, MEMBERS);
    return MEMBERS.contains(environment.self())
        ? Coordination.open(Raft.open(environment), MEMBERS)
        : Coordination.remote(environment, MEMBERS);
  }

  private List<SharedLimit> open(long permits, Duration period) {
    return nodes.stream().map(node -> node.service().limit("calls", permits, period)).toList();
  }

  @Test
  void a_new_process_waits_for_no_permits_while_most_are_free() {
    SharedLimit quota = nodes.get(3).service().limit("mails", 1_000, Duration.ofDays(1));

    for (int i = 0; i < 900; i++) {
      CompletableFuture<Boolean> permit = quota.acquire(1, Duration.ofMillis(100));
      assertThat(simulation.await(permit, SECOND)).as("permit " + i).isTrue();
    }
  }

  @Test
  void a_process_that_misses_the_answer_to_a_shorter_reservation_does_not_exceed_the_limit() {
    simulation
        .network()
        .options(NetworkOptions.lan().withLatency(Duration.ofMillis(5), Duration.ZERO));
    for (int millis = 0; millis < 100; millis += 5) {
      UsedPermits used = new UsedPermits(simulation, 1_000, SECOND);
      SharedLimit idle = nodes.get(3).service().limit("calls" + millis, 1_000, SECOND);
      simulation.run(SECOND);
      assertThat(idle.tryAcquire()).isTrue();
      simulation.run(Duration.ofMillis(millis));
      simulation.network().isolate(GUESTS.get(0));
      simulation.run(Duration.ofMillis(2_500));

      SharedLimit other = nodes.get(0).service().limit("calls" + millis, 1_000, SECOND);
      if (simulation.await(other.acquire(1_000, Duration.ofMillis(500)), SECOND)) {
        used.add(1_000);
      }
      while (idle.tryAcquire()) {
        used.add(1);
      }

      used.check();
      List.of(idle, other).forEach(SharedLimit::close);
      simulation.network().heal();
      simulation.await(nodes.get(3).service().counter("calls").get(), Duration.ofSeconds(10));
      simulation.run(SECOND);
    }
  }

  @Test
  void a_short_stall_of_the_group_refuses_no_call_while_most_permits_are_free() {
    SharedLimit limit = nodes.get(3).service().limit("calls", 1_000_000, SECOND);
    simulation.run(SECOND);
    int[] refused = new int[1];
    simulation.every(Duration.ofMillis(2), () -> refused[0] += limit.tryAcquire() ? 0 : 1);
    simulation.run(SECOND);

    nodes.subList(0, 3).forEach(node -> node.pause(Duration.ofMillis(250)));
    simulation.run(SECOND);

    assertThat(refused[0]).isZero();
  }

  @Test
  void a_large_request_that_was_abandoned_keeps_no_permits_from_other_processes() {
    for (boolean cancelled : List.of(true, false)) {
      Duration period = Duration.ofHours(cancelled ? 1 : 2);
      List<SharedLimit> limits = open(1_000, period);
      assertThat(simulation.await(limits.get(3).acquire(300, SECOND), SECOND)).isTrue();
      CompletableFuture<Boolean> large =
          limits.get(3).acquire(900, cancelled ? period : Duration.ofSeconds(9));
      simulation.run(Duration.ofSeconds(10));
      large.cancel(false);

      CompletableFuture<Boolean> other = limits.get(4).acquire(600, Duration.ofSeconds(10));

      assertThat(simulation.await(other, Duration.ofSeconds(11))).isTrue();
    }
  }

  @Tag("slow")
  @Test
  void greedy_processes_use_the_whole_limit_and_never_more() {
    for (Duration period : List.of(SECOND, Duration.ofSeconds(10))) {
      UsedPermits used = new UsedPermits(simulation, 1_000, period);
      List<SharedLimit> limits = open(1_000, period);
      boolean[] over = new boolean[1];
      int[] turns = new int[1];
      Runnable[] use = new Runnable[1];
      use[0] =
          () -> {
            SharedLimit next = limits.get(turns[0]++ % limits.size());
            for (int i = 0; i < 100 && next.tryAcquire(3); i++) {
              used.add(3);
            }
            if (!over[0]) {
              simulation.at(period.dividedBy(1_000), use[0]);
            }
          };
      use[0].run();
      simulation.run(period.multipliedBy(2));
      long before = used.sum();
      simulation.run(period.multipliedBy(8));
      over[0] = true;

      used.check();
      assertThat(used.sum() - before).isGreaterThan(95 * 8 * 1_000 / 100);
      limits.forEach(SharedLimit::close);
      simulation.run(period.multipliedBy(2));
    }
  }

  @Test
  void a_group_that_answers_slowly_still_grants_most_of_a_short_limit() {
    simulation
        .network()
        .options(NetworkOptions.lan().withLatency(Duration.ofMillis(60), Duration.ofMillis(5)));
    UsedPermits used = new UsedPermits(simulation, 100_000, SECOND);
    SharedLimit limit = nodes.get(4).service().limit("calls", 100_000, SECOND);
    boolean[] over = new boolean[1];
    simulation.every(
        Duration.ofMillis(1),
        () -> {
          for (int i = 0; i < 50 && !over[0] && limit.tryAcquire(); i++) {
            used.add(1);
          }
        });
    simulation.run(Duration.ofSeconds(5));
    long before = used.sum();
    simulation.run(Duration.ofSeconds(10));
    over[0] = true;

    used.check();
    assertThat(used.sum() - before).isGreaterThan(300_000);
  }

  @Tag("slow")
  @Test
  void the_limit_that_was_named_last_applies_to_all_processes() {
    for (int next : List.of(20, 100)) {
      List<SharedLimit> limits = new ArrayList<>(open(next == 20 ? 100 : 20, SECOND));
      long[] granted = new long[limits.size()];
      boolean[] over = new boolean[1];
      simulation.every(
          Duration.ofMillis(10),
          () -> {
            for (int i = 0; i < granted.length && !over[0]; i++) {
              granted[i] += limits.get(i).tryAcquire() ? 1 : 0;
            }
          });
      simulation.run(Duration.ofSeconds(5));
      limits.get(0).close();
      limits.set(0, nodes.get(0).service().limit("calls", next, SECOND));
      simulation.run(Duration.ofSeconds(5));
      Arrays.fill(granted, 0);
      simulation.run(Duration.ofSeconds(20));
      over[0] = true;

      assertThat(Arrays.stream(granted).sum()).isBetween(17L * next, 21L * next);
      assertThat(Arrays.stream(granted).min().getAsLong()).isGreaterThan(2 * next);
      limits.forEach(SharedLimit::close);
      simulation.run(Duration.ofSeconds(3));
    }
  }

  @Test
  void a_rare_caller_is_not_refused_while_the_limit_is_free() {
    callRarely(7);
  }

  @Tag("campaign")
  @Test
  void a_caller_that_pauses_for_minutes_is_not_refused_while_the_limit_is_free() {
    callRarely(20);
  }

  /** Each pause is 13 s longer than the one before; the sixth exceeds the limit's period. */
  private void callRarely(int calls) {
    List<SharedLimit> limits = open(200_000, Duration.ofMinutes(1));
    simulation.run(SECOND);
    assertThat(limits.get(3).tryAcquire(1_850)).isTrue();
    assertThat(limits.get(4).tryAcquire(50_000)).isFalse();
    for (int i = 0; i < calls; i++) {
      simulation.run(Duration.ofSeconds(13 * i));
      assertThat(limits.get(i % 5).tryAcquire(1_850)).isTrue();
    }
    simulation.run(Duration.ofMinutes(1));
    assertThat(limits.get(4).tryAcquire(50_000)).isTrue();
  }

  @Test
  void many_idle_processes_write_little_and_none_of_them_is_refused() {
    List<SharedLimit> limits = new ArrayList<>();
    for (int i = 0; i < 30; i++) {
      limits.add(nodes.get(i % 5).service().limit("calls", 1_000, SECOND));
    }
    simulation.run(Duration.ofSeconds(20));
    long before = nodes.get(0).service().node().status().commitIndex();
    simulation.run(Duration.ofSeconds(20));
    long written = nodes.get(0).service().node().status().commitIndex() - before;

    assertThat(written).isLessThan(20 * 30);
    for (SharedLimit limit : limits) {
      assertThat(limit.tryAcquire()).isTrue();
      simulation.run(Duration.ofMillis(100));
    }
  }

  @Test
  void a_greedy_process_leaves_the_others_what_they_need() {
    List<SharedLimit> limits = open(100, Duration.ofSeconds(10));
    UsedPermits used = new UsedPermits(simulation, 100, Duration.ofSeconds(10));
    int granted = 0;
    for (int i = 0; i < 600; i++) {
      while (limits.get(0).tryAcquire()) {
        used.add(1);
      }
      if (i >= 200 && i % 10 == 0 && limits.get(4).tryAcquire()) {
        used.add(1);
        granted++;
      }
      simulation.run(Duration.ofMillis(100));
    }

    used.check();
    // The other process gets none until the first permits of the greedy process have expired.
    assertThat(granted).isGreaterThan(20);
    assertThat(used.sum()).isGreaterThan(500);
  }

  @Tag("slow")
  @Test
  void processes_whose_callers_wait_get_similar_parts() {
    List<SharedLimit> limits = open(40, SECOND).subList(0, 4);
    int[] granted = new int[limits.size()];
    Runnable[] use = new Runnable[limits.size()];
    for (int i = 0; i < limits.size(); i++) {
      int process = i;
      use[i] =
          () ->
              limits
                  .get(process)
                  .acquire(1, Duration.ofMinutes(1))
                  .thenRun(() -> {
                    granted[process]++;
                    use[process].run();
                  });
      use[i].run();
      use[i].run();
    }
    simulation.run(Duration.ofSeconds(30));

    // An equal part is 300.
    for (int each : granted) {
      assertThat(each).isBetween(180, 500);
    }
  }

  @Test
  void an_idle_process_does_not_keep_the_last_permit() {
    List<SharedLimit> limits = open(1, Duration.ofHours(1));
    simulation.run(Duration.ofMinutes(1));
    int[] granted = new int[1];
    for (SharedLimit limit : limits) {
      granted[0] +=
          simulation.await(limit.acquire(1, SECOND.multipliedBy(5)), Duration.ofSeconds(10))
              ? 1
              : 0;
    }

    assertThat(granted[0]).isEqualTo(1);
  }

  @Test
  void processes_that_crash_soon_after_their_start_use_up_few_permits() {
    crashAndAcquire(8);
  }

  @Tag("campaign")
  @Test
  void forty_processes_that_crash_soon_after_their_start_use_up_few_permits() {
    crashAndAcquire(40);
  }

  private void crashAndAcquire(int crashes) {
    for (int i = 0; i < crashes; i++) {
      SimNode<Coordination> node = nodes.get(4);
      node.service().limit("calls", 1_000, Duration.ofDays(1));
      simulation.run(Duration.ofSeconds(20));
      node.crash();
      node.restart();
    }
    SharedLimit limit = nodes.get(0).service().limit("calls", 1_000, Duration.ofDays(1));

    CompletableFuture<Boolean> rest = limit.acquire(950, SECOND.multipliedBy(5));
    assertThat(simulation.await(rest, SECOND.multipliedBy(9))).isTrue();
  }

  @Test
  void a_waiting_caller_gets_permits_when_earlier_ones_have_expired() {
    List<SharedLimit> limits = open(10, Duration.ofSeconds(5));
    assertThat(simulation.await(limits.get(0).acquire(10, SECOND), SECOND)).isTrue();
    assertThat(simulation.await(limits.get(1).acquire(1, SECOND), SECOND.multipliedBy(2)))
        .isFalse();
    CompletableFuture<Boolean> waiting = limits.get(4).acquire(10, Duration.ofMinutes(1));
    simulation.run(Duration.ofSeconds(3));
    assertThat(waiting).isNotDone();

    assertThat(simulation.await(waiting, Duration.ofSeconds(3))).isTrue();
  }

  @Test
  void a_process_that_is_cut_off_uses_its_reserve_and_then_refuses() {
    SharedLimit limit = open(160, Duration.ofSeconds(10)).get(0);
    simulation.run(SECOND);
    simulation.network().isolate(MEMBERS.get(0));
    simulation.run(Duration.ofMillis(100));
    int granted = 0;
    while (limit.tryAcquire()) {
      granted++;
    }
    assertThat(granted).isBetween(1, 20);
    simulation.run(Duration.ofSeconds(30));
    assertThat(limit.tryAcquire()).isFalse();
    simulation.network().heal();
    simulation.run(Duration.ofSeconds(30));

    assertThat(limit.tryAcquire()).isTrue();
  }

  @Test
  void a_caller_behind_a_more_patient_one_waits_no_longer_than_its_own_patience() {
    SharedLimit limit = nodes.get(0).service().limit("calls", 100, Duration.ofMinutes(1));
    assertThat(simulation.await(limit.acquire(100, SECOND), SECOND)).isTrue();
    CompletableFuture<Boolean> patient = limit.acquire(100, Duration.ofMinutes(2));

    assertThat(simulation.await(limit.acquire(1, Duration.ofMillis(100)), SECOND)).isFalse();
    assertThat(patient).isNotDone();
  }

  @Test
  void small_calls_that_do_not_wait_leave_permits_to_a_waiting_caller() {
    SharedLimit limit = nodes.get(0).service().limit("calls", 100, SECOND);
    simulation.every(Duration.ofMillis(5), limit::tryAcquire);
    simulation.run(Duration.ofSeconds(3));

    CompletableFuture<Boolean> large = limit.acquire(50, Duration.ofSeconds(2));

    assertThat(simulation.await(large, Duration.ofSeconds(3))).isTrue();
  }

  @Test
  void a_limit_that_is_closed_while_it_reserves_grants_nothing_and_returns_all() {
    Duration hour = Duration.ofHours(1);
    for (int micros = 0; micros < 3_000; micros += 250) {
      SharedLimit closed = nodes.get(0).service().limit("calls-" + micros, 100, hour);
      closed.tryAcquire(50);
      simulation.run(Duration.ofNanos(micros * 1_000L));

      closed.close();
      simulation.run(SECOND);

      assertThat(closed.tryAcquire()).isFalse();
      SharedLimit other = nodes.get(1).service().limit("calls-" + micros, 100, hour);
      assertThat(simulation.await(other.acquire(100, SECOND), hour)).isTrue();
    }
  }

  @Test
  void unused_permits_return_when_coordination_is_closed_and_its_process_goes_on() {
    Duration hour = Duration.ofHours(1);
    SharedLimit closed = nodes.get(3).service().limit("calls", 100, hour);
    assertThat(simulation.await(closed.acquire(1, ChronoUnit.FOREVER.getDuration()), hour))
        .isTrue();
    simulation.run(SECOND);

    nodes.get(3).service().close();

    SharedLimit other = nodes.get(0).service().limit("calls", 100, hour);
    assertThat(simulation.await(other.acquire(99, Duration.ofSeconds(3)), hour)).isTrue();
  }

  /** The permits that a greedy caller gets within ten seconds. */
  private int useForTenSeconds(SharedLimit limit) {
    int used = 0;
    for (int i = 0; i < 500; i++) {
      while (limit.tryAcquire()) {
        used++;
      }
      simulation.run(Duration.ofMillis(20));
    }
    return used;
  }

  @Test
  void a_limit_with_another_period_is_another_limit() {
    SharedLimit daily = nodes.get(0).service().limit("calls", 10_000, Duration.ofDays(1));
    assertThat(simulation.await(daily.acquire(500, SECOND), SECOND)).isTrue();
    SharedLimit quick = nodes.get(0).service().limit("calls", 10, SECOND);
    assertThat(useForTenSeconds(quick)).isBetween(80, 110);

    nodes.get(1).service().limit("calls", 10_000, Duration.ofDays(1));
    assertThat(useForTenSeconds(quick)).isBetween(80, 110);
  }

  @Test
  void a_limit_can_be_looked_up_for_each_request() {
    Coordination shared = nodes.get(3).service();
    int granted = 0;
    for (int i = 0; i < 100; i++) {
      granted += shared.limit("calls", 1_000, Duration.ofMinutes(1)).tryAcquire() ? 1 : 0;
      simulation.run(Duration.ofMillis(100));
    }

    assertThat(granted).isGreaterThanOrEqualTo(99);
  }

  @Test
  void a_limit_stays_open_until_each_of_its_users_has_closed_it() {
    SharedLimit first = nodes.get(0).service().limit("calls", 100, SECOND);
    SharedLimit second = nodes.get(0).service().limit("calls", 100, SECOND);

    first.close();
    assertThat(simulation.await(second.acquire(1, SECOND), SECOND)).isTrue();
    second.close();
    SharedLimit third = nodes.get(0).service().limit("calls", 100, SECOND);

    assertThat(simulation.await(second.acquire(1, SECOND), SECOND)).isFalse();
    assertThat(simulation.await(third.acquire(1, SECOND), SECOND)).isTrue();
  }
}
