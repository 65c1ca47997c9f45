package io.quorate.examples.stores;

import static org.assertj.core.api.Assertions.assertThat;

import io.quorate.core.NodeId;
import io.quorate.examples.stores.ReplicaFleet.Job;
import io.quorate.examples.stores.WatchedReplica.Call;
import io.quorate.replication.training.StepStats;
import io.quorate.replication.training.TrainingOptions;
import java.time.Duration;
import java.util.List;
import java.util.Optional;
import java.util.concurrent.atomic.AtomicInteger;
import java.util.function.Predicate;
import org.junit.jupiter.api.Tag;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.params.ParameterizedTest;
import org.junit.jupiter.params.provider.CsvSource;
import org.junit.jupiter.params.provider.EnumSource;
import org.junit.jupiter.params.provider.ValueSource;

/** Slow replicas and slow joiners in a job of replicas. All times are simulated. */
class ReplicaStragglerTest {
  private static final Job JOB = Job.of(6, 60);
  private static final Duration HOUR = Duration.ofHours(1);
  private static final Duration MINUTE = Duration.ofMinutes(1);

  private static void delay(ReplicaFleet job, Predicate<String> nodes, Call slow, Duration time) {
    job.fault =
        job.fault.andThen((node, call) -> {
          if (call == slow && nodes.test(node)) {
            job.fleet.sim.takeTime(time);
          }
        });
  }

  /** The digest at the end. Unlike {@link ReplicaFleet#finish}, it awaits no node that hangs. */
  private static String digestWithin(ReplicaFleet job, Duration limit, String hung) {
    List<String> others = job.fleet.running().stream().filter(its -> !its.equals(hung)).toList();
    return others.stream()
        .map(name -> job.fleet.sim.await(job.fleet.on(name).job().report(), limit))
        .flatMap(Optional::stream)
        .findFirst()
        .orElseThrow()
        .digest();
  }

  @ParameterizedTest
  @CsvSource({"a b c, GRADIENT", "a b, GRADIENT", "a b c, APPLY", "a b c, WRITE"})
  void a_master_whose_replica_hangs_hands_the_job_over(String members, Call call) {
    try (ReplicaFleet job = new ReplicaFleet(1, members, JOB)) {
      job.runUntilStep(20);
      String master = job.master().orElseThrow();
      delay(job, master::equals, call, HOUR);

      assertThat(digestWithin(job, MINUTE, master)).isEqualTo(ReplicaFleet.alone(JOB).digest());
      assertThat(job.starts).hasSize(2);
      assertThat(job.steps).hasSize(JOB.steps());
    }
  }

  @Test
  void a_master_whose_replica_hangs_in_the_last_step_hands_the_job_over() {
    try (ReplicaFleet job = new ReplicaFleet(1, "a b c", JOB)) {
      job.runUntilStep(JOB.steps() - 1);
      String master = job.master().orElseThrow();
      delay(job, master::equals, Call.GRADIENT, HOUR);

      assertThat(digestWithin(job, MINUTE, master)).isEqualTo(ReplicaFleet.alone(JOB).digest());
      assertThat(job.starts).containsExactly(0L, 60L);
    }
  }

  @ParameterizedTest
  @ValueSource(booleans = {false, true})
  void the_job_continues_without_a_device_on_which_every_call_hangs(boolean isMaster) {
    try (ReplicaFleet job = new ReplicaFleet(1, "a b c", JOB)) {
      job.runUntilStep(20);
      String hung = isMaster ? job.master().orElseThrow() : job.workers().getFirst();
      for (Call call : Call.values()) {
        delay(job, hung::equals, call, HOUR);
      }

      assertThat(digestWithin(job, MINUTE, hung)).isEqualTo(ReplicaFleet.alone(JOB).digest());
    }
  }

  @ParameterizedTest
  @CsvSource({"1, GRADIENT", "2, GRADIENT", "3, GRADIENT", "12, ADD"})
  void the_job_outlives_any_one_hung_device_with_few_shards_or_in_an_addition(
      int shards, Call call) {
    Job brief = Job.of(shards, 40);
    String expected = ReplicaFleet.alone(brief).digest();
    for (String hung : List.of("a", "b", "c")) {
      try (ReplicaFleet job = new ReplicaFleet(1, "a b c", brief)) {
        job.runUntilStep(20);
        delay(job, hung::equals, call, HOUR);

        assertThat(digestWithin(job, MINUTE, hung)).as(hung).isEqualTo(expected);
      }
    }
  }

  /** One of the two workers is next in the election. */
  @ParameterizedTest
  @ValueSource(ints = {0, 1})
  void a_worker_that_hangs_neither_succeeds_a_killed_master_nor_stops_its_successor(int worker) {
    try (ReplicaFleet job = new ReplicaFleet(2, "a b c", JOB)) {
      job.runUntilStep(10);
      String hung = job.workers().get(worker);
      delay(job, hung::equals, Call.GRADIENT, HOUR);
      job.runUntilStep(30);
      job.fleet.node(job.master().orElseThrow()).kill();

      assertThat(digestWithin(job, MINUTE, hung)).isEqualTo(ReplicaFleet.alone(JOB).digest());
      assertThat(job.starts).hasSize(2);
    }
  }

  @ParameterizedTest
  @ValueSource(ints = {0, 1})
  void a_master_without_the_state_does_not_adopt_it_from_a_replica_that_hangs(int worker) {
    Job brief = withStepTimeout(JOB, 40);
    try (ReplicaFleet job = new ReplicaFleet(2, "a b c", brief)) {
      job.runUntilStep(10);
      String hung = job.workers().get(worker);
      delay(job, hung::equals, Call.GRADIENT, HOUR);
      job.runUntilStep(15);
      List<String> others = job.fleet.running().stream().filter(its -> !its.equals(hung)).toList();
      others.forEach(name -> job.fleet.node(name).kill());
      others.forEach(name -> job.fleet.node(name).restart());

      assertThat(digestWithin(job, MINUTE, hung)).isEqualTo(ReplicaFleet.alone(JOB).digest());
    }
  }

  @Test
  void a_slow_master_hands_the_job_over_and_stays_in_it() {
    Job longer = Job.of(6, 200);
    try (ReplicaFleet job = new ReplicaFleet(3, "a b c", longer)) {
      job.runUntilStep(20);
      String master = job.master().orElseThrow();
      delay(job, master::equals, Call.GRADIENT, Duration.ofSeconds(5));
      long beganNanos = job.fleet.sim.nowNanos();

      assertThat(job.finish().digest()).isEqualTo(ReplicaFleet.alone(longer).digest());
      assertThat(Duration.ofNanos(job.fleet.sim.nowNanos() - beganNanos)).isLessThan(MINUTE);
      assertThat(job.starts).hasSize(2);
      assertThat(job.fleet.succeeds(job.fleet.on(master).job().ended())).isTrue();
    }
  }

  @ParameterizedTest
  @ValueSource(strings = {"a", "a b", "a b c"})
  void a_first_gradient_of_a_minute_on_every_node_changes_no_master(String members) {
    try (ReplicaFleet job = new ReplicaFleet(4, members, JOB)) {
      Predicate<String> isFirst = node -> job.fleet.on(node).replica().calls(Call.GRADIENT) == 1;
      delay(job, isFirst, Call.GRADIENT, MINUTE);

      assertThat(job.finish().digest()).isEqualTo(ReplicaFleet.alone(JOB).digest());
      assertThat(job.starts).hasSize(1);
    }
  }

  @Test
  @Tag("slow")
  void with_steps_of_minutes_a_master_stays_although_its_replica_lags_by_twenty_seconds() {
    Job brief = Job.of(4, 3);
    try (ReplicaFleet job = new ReplicaFleet(5, "a b c", brief)) {
      delay(job, node -> true, Call.GRADIENT, Duration.ofSeconds(30));
      job.runUntilStep(1);
      String master = job.master().orElseThrow();
      Predicate<String> once = node -> node.equals(master) && job.stepsDone() == 1;
      delay(job, once, Call.GRADIENT, Duration.ofSeconds(140));

      assertThat(job.finish().digest()).isEqualTo(ReplicaFleet.alone(brief).digest());
      assertThat(job.starts).hasSize(1);
    }
  }

  @Test
  @Tag("slow")
  void a_master_that_is_killed_during_gradients_of_a_minute_gets_one_successor() {
    Job brief = Job.of(3, 3);
    try (ReplicaFleet job = new ReplicaFleet(5, "a b c", brief)) {
      delay(job, node -> true, Call.GRADIENT, MINUTE);
      job.runUntilStep(1);
      job.fleet.run(5);
      job.fleet.node(job.master().orElseThrow()).kill();

      assertThat(job.finish().digest()).isEqualTo(ReplicaFleet.alone(brief).digest());
      assertThat(job.starts).containsExactly(0L, 1L);
    }
  }

  @Test
  @Tag("slow")
  void occasional_pauses_of_all_replicas_change_no_master() {
    Job longer = Job.of(6, 600);
    AtomicInteger calls = new AtomicInteger();
    try (ReplicaFleet job = new ReplicaFleet(6, "a b c", longer)) {
      delay(job, _ -> calls.incrementAndGet() % 300 == 0, Call.GRADIENT, Duration.ofSeconds(4));
      job.finish();

      assertThat(job.starts).hasSize(1);
    }
  }

  private static Job withStepTimeout(Job job, int seconds) {
    return job.with(its ->
        its.withLimits(
            new TrainingOptions.Limits(Duration.ofSeconds(seconds), Duration.ofSeconds(2), 0, 3)));
  }

  /** Restarts a worker, which has then lost its state. */
  private static NodeId restartWorker(ReplicaFleet job) {
    String name = job.workers().getFirst();
    job.fleet.node(name).kill();
    job.fleet.node(name).restart();
    return NodeId.of(name);
  }

  private static Duration longest(List<StepStats> steps) {
    return Duration.ofNanos(steps.stream().mapToLong(StepStats::durationNanos).max().orElseThrow());
  }

  /** The copy takes 5 s, and each step with that worker would take 2 s. */
  @ParameterizedTest
  @ValueSource(ints = {600, 3})
  @Tag("slow")
  void a_joiner_on_a_narrow_link_neither_fails_nor_slows_the_job(int stepTimeoutSeconds) {
    Job longer = withStepTimeout(Job.of(6, 700), stepTimeoutSeconds);
    try (ReplicaFleet job = new ReplicaFleet(7, "a b c", longer)) {
      job.runUntilStep(20);
      NodeId joiner = restartWorker(job);
      job.fleet.sim.network().bandwidth(joiner, 100_000);
      job.runUntilStep(200);
      WatchedReplica replica = job.fleet.on(joiner.value()).replica();

      assertThat(replica.calls(Call.WRITE)).isPositive();
      assertThat(longest(job.steps)).isLessThan(Duration.ofSeconds(3));
      assertThat(job.steps).filteredOn(step -> step.durationNanos() > 1e9).hasSizeBetween(1, 3);

      job.fleet.sim.network().bandwidth(joiner, 1_000_000_000);
      assertThat(job.finish().digest()).isEqualTo(ReplicaFleet.alone(longer).digest());
      assertThat(replica.calls(Call.GRADIENT)).isPositive();
    }
  }

  @ParameterizedTest
  @EnumSource(names = {"WRITE", "RESTORE"})
  void a_joiner_that_hangs_in_its_copy_delays_the_job_by_seconds(Call call) {
    try (ReplicaFleet job = new ReplicaFleet(8, "a b c", JOB)) {
      job.runUntilStep(10);
      String joiner = restartWorker(job).value();
      delay(job, joiner::equals, call, HOUR);

      assertThat(digestWithin(job, MINUTE, joiner)).isEqualTo(ReplicaFleet.alone(JOB).digest());
      assertThat(job.fleet.on(joiner).replica().calls(call)).isPositive();
      assertThat(longest(job.steps)).isLessThan(Duration.ofSeconds(3));
    }
  }

  @Test
  @Tag("slow")
  void on_equally_narrow_links_all_workers_begin_and_a_restarted_one_returns() {
    Job brief = new Job(Job.of(3, 12).options(), 12, 120_000);
    try (ReplicaFleet job = new ReplicaFleet(9, "a b c", brief)) {
      job.fleet.sim.network().bandwidth(2_000_000);
      job.runUntilStep(3);
      assertThat(job.fleet.running())
          .allMatch(name -> job.fleet.on(name).replica().calls(Call.APPLY) >= 2);
      NodeId joiner = restartWorker(job);

      assertThat(job.finish().digest()).isEqualTo(ReplicaFleet.alone(brief).digest());
      assertThat(job.fleet.on(joiner.value()).replica().calls(Call.APPLY)).isPositive();
      assertThat(job.starts).hasSize(1);
    }
  }

  @Test
  void a_master_may_copy_the_state_for_longer_than_the_time_out_of_a_step() {
    Job brief = withStepTimeout(JOB, 10);
    try (ReplicaFleet job = new ReplicaFleet(1, "a b c", brief)) {
      job.runUntilStep(20);
      String survivor = job.workers().getFirst();
      // The only replica with the state misses the election, and then serves its state slowly.
      job.fleet.node(survivor).pause(Fleet.LIMIT);
      String absent = job.workers().getLast();
      job.opensJob = name -> !name.equals(absent);
      for (String name : List.of(job.master().orElseThrow(), absent)) {
        job.fleet.node(name).kill();
        job.fleet.node(name).restart();
      }
      job.fleet.sim.runUntil(() -> job.starts.size() == 2, Fleet.LIMIT);
      delay(job, survivor::equals, Call.SNAPSHOT, Duration.ofSeconds(15));
      job.fleet.node(survivor).resume();

      assertThat(job.finish().digest()).isEqualTo(ReplicaFleet.alone(JOB).digest());
      assertThat(job.steps.size()).isLessThanOrEqualTo(JOB.steps() + 1);
    }
  }
}
