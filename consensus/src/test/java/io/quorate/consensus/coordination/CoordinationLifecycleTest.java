package io.quorate.consensus.coordination;

import static org.assertj.core.api.Assertions.assertThat;
import static org.assertj.core.api.Assertions.assertThatIllegalArgumentException;
import static org.assertj.core.api.Assertions.assertThatThrownBy;

import io.quorate.consensus.raft.Raft;
import io.quorate.consensus.raft.Read;
import io.quorate.consensus.store.ConsistentStore;
import io.quorate.consensus.store.SharedCounter;
import io.quorate.core.Environment;
import io.quorate.core.NodeId;
import io.quorate.core.Registration;
import io.quorate.core.codec.Codec;
import io.quorate.core.sim.Simulation;
import io.quorate.core.sim.SimulationOptions;
import java.time.Duration;
import java.time.LocalTime;
import java.time.ZoneOffset;
import java.util.ArrayList;
import java.util.List;
import java.util.concurrent.CompletableFuture;
import java.util.concurrent.atomic.AtomicBoolean;
import java.util.function.Consumer;
import java.util.stream.IntStream;
import org.junit.jupiter.api.AfterEach;
import org.junit.jupiter.api.Test;

/** Opening and closing a coordination, its limits and its daily jobs. */
class CoordinationLifecycleTest {
  private static final NodeId A = NodeId.of("a");
  private static final Duration SECOND = Duration.ofSeconds(1);
  private static final Duration MINUTE = Duration.ofMinutes(1);

  private final Simulation simulation =
      Simulation.of(SimulationOptions.seeded(1).withBuggify(false));
  private final Environment environment = simulation.environment(A);
  private final Coordination shared = Coordination.open(Raft.open(environment), List.of(A));

  @AfterEach
  void close() {
    simulation.close();
  }

  private <T> T await(CompletableFuture<T> future) {
    return simulation.await(future, MINUTE);
  }

  @Test
  void a_framework_and_the_application_share_one_instance_that_the_application_opens_once() {
    Raft raft = Raft.open(simulation.environment(NodeId.of("b")));
    Coordination first = Coordination.openOrShare(raft);

    assertThat(Coordination.open(raft, List.of())).isSameAs(first);
    assertThat(Coordination.openOrShare(raft)).isSameAs(first);
    assertThatThrownBy(() -> Coordination.open(raft, List.of()))
        .isInstanceOf(IllegalStateException.class);
  }

  @Test
  void a_counter_keeps_its_value_after_a_thousand_others_have_evicted_it() {
    SharedCounter first = shared.counter("views");
    await(first.add(7));
    IntStream.range(0, 1_000).forEach(i -> shared.counter("other" + i));

    assertThat(shared.counter("views")).isNotSameAs(first);
    assertThat(await(shared.counter("views").add(1))).isEqualTo(8);
  }

  @Test
  void a_limit_rejects_a_period_or_a_patience_that_is_out_of_range() {
    for (Duration period : List.of(Duration.ofMillis(99), Duration.ofDays(366))) {
      assertThatIllegalArgumentException()
          .isThrownBy(() -> shared.limit("mail", 1, period))
          .withMessage("period must be PT0.1S to PT8760H, was " + period);
    }
    assertThatIllegalArgumentException()
        .isThrownBy(() -> shared.limit("mail", 1, SECOND).acquire(1, SECOND.negated()))
        .withMessage("timeout must not be negative, was PT-1S");
  }

  @Test
  void a_lower_limit_refuses_larger_requests_at_once_until_it_is_closed() {
    SharedLimit high = shared.limit("mail", 100, MINUTE);
    SharedLimit low = shared.limit("mail", 10, MINUTE);
    assertThat(simulation.await(high.acquire(11, MINUTE), SECOND)).isFalse();
    assertThat(high.tryAcquire(11)).isFalse();

    low.close();
    assertThat(await(high.acquire(11, MINUTE))).isTrue();
  }

  @Test
  void closing_one_of_two_limits_with_the_same_name_refuses_only_its_own_callers() {
    SharedLimit closing = shared.limit("mail", 5, MINUTE);
    SharedLimit staying = shared.limit("mail", 10, MINUTE);
    assertThat(await(staying.acquire(10, MINUTE))).isTrue();
    List<CompletableFuture<Boolean>> refused =
        List.of(closing.acquire(1, MINUTE), closing.acquire(1, MINUTE));
    CompletableFuture<Boolean> waiting = staying.acquire(1, MINUTE);
    simulation.run(SECOND);

    closing.close();
    simulation.run(SECOND);
    assertThat(refused).allSatisfy(each -> assertThat(each).isCompletedWithValue(false));
    assertThat(waiting).isNotDone();
  }

  @Test
  void closing_a_limit_twice_does_not_close_its_successor() {
    shared.limit("mail", 10, MINUTE);
    SharedLimit first = shared.limit("mail", 5, MINUTE);
    first.close();
    SharedLimit second = shared.limit("mail", 5, MINUTE);
    first.close();

    assertThat(await(second.acquire(1, MINUTE))).isTrue();
  }

  @Test
  void limits_refuse_all_callers_after_the_store_has_closed() {
    SharedLimit limit = shared.limit("mail", 1_000, SECOND);
    assertThat(await(limit.acquire(1, MINUTE))).isTrue();
    shared.all().close();
    simulation.run(MINUTE);

    assertThat(limit.tryAcquire()).isFalse();
    assertThat(simulation.await(limit.acquire(1, MINUTE), SECOND)).isFalse();
  }

  @Test
  void draining_waits_for_a_run_in_progress() {
    startRun(run -> simulation.takeTime(Duration.ofSeconds(5)));
    CompletableFuture<Void> drained = shared.drain();

    simulation.run(Duration.ofSeconds(4));
    assertThat(drained).isNotDone();
    simulation.run(Duration.ofSeconds(2));
    assertThat(drained).isCompleted();
  }

  @Test
  void a_run_that_drains_does_not_wait_for_itself_and_is_the_last_run() {
    List<CompletableFuture<Void>> drains = new ArrayList<>();
    startRun(run -> {
      drains.add(shared.drain());
      simulation.takeTime(Duration.ofSeconds(5));
    });
    simulation.run(SECOND);
    assertThat(drains.get(0)).isCompleted();

    simulation.node(A).clock().jumpWall(Duration.ofDays(1));
    simulation.run(MINUTE);
    assertThat(drains).hasSize(1);
  }

  @Test
  void a_job_that_is_closed_between_runs_does_not_run_again() {
    List<DailyRun> runs = new ArrayList<>();
    Registration job = startRun(runs::add);
    simulation.run(SECOND);
    job.close();

    simulation.node(A).clock().jumpWall(Duration.ofDays(1));
    simulation.run(MINUTE);
    assertThat(runs).hasSize(1);
  }

  @Test
  void a_run_can_close_its_own_job() {
    List<Registration> jobs = new ArrayList<>();
    List<DailyRun> runs = new ArrayList<>();
    jobs.add(
        shared.daily(
            "index",
            LocalTime.NOON,
            ZoneOffset.UTC,
            run -> {
              jobs.get(0).close();
              runs.add(run);
            }));

    for (int day = 0; day < 3; day++) {
      simulation.run(MINUTE);
      simulation.node(A).clock().jumpWall(Duration.ofDays(1));
    }
    assertThat(runs).hasSize(1);
  }

  @Test
  void a_limit_grants_nothing_while_one_of_its_keys_is_unreadable() {
    byte[] key = Codec.STRING.encode("limit/mail/PT1M/named/unreadable");
    await(shared.all().put(key, Codec.LONG.encode(0L)));
    SharedLimit limit = shared.limit("mail", 10, MINUTE);
    simulation.run(SECOND);
    assertThat(await(limit.acquire(1, SECOND))).isFalse();

    await(shared.all().delete(key));
    assertThat(await(limit.acquire(1, MINUTE))).isTrue();
  }

  @Test
  void a_limit_that_is_closed_at_once_leaves_no_key() {
    await(shared.ready());
    shared.limit("mail", 10, MINUTE).close();
    simulation.run(SECOND);

    ConsistentStore<String, Long> limits =
        shared.all().view(Codec.STRING.encode("limit/"), Codec.STRING, Codec.LONG);
    assertThat(await(limits.scanAll(10, Read.LINEARIZABLE)).items()).isEmpty();

    shared.limit("mail", 10, MINUTE);
    simulation.run(SECOND);
    assertThat(await(limits.scanAll(10, Read.LINEARIZABLE)).items()).isNotEmpty();
  }

  @Test
  void a_group_without_a_node_list_adds_a_member_and_creates_no_list() {
    NodeId b = NodeId.of("b");
    Coordination.open(Raft.open(simulation.environment(b)), List.of());
    await(shared.ready());
    await(shared.node().addMember(b, MINUTE));

    assertThat(shared.node().status().configuration().members()).containsExactly(A, b);
    assertThat(await(shared.all().get(Codec.STRING.encode("nodes/list")))).isEmpty();
  }

  private Registration startRun(Consumer<DailyRun> job) {
    AtomicBoolean started = new AtomicBoolean();
    Registration registration =
        shared.daily(
            "index",
            LocalTime.NOON,
            ZoneOffset.UTC,
            run -> {
              started.set(true);
              job.accept(run);
            });
    simulation.run(MINUTE);
    simulation.node(A).clock().jumpWall(Duration.ofDays(1));
    simulation.runUntil(started::get, MINUTE);
    return registration;
  }
}
