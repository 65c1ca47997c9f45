package io.quorate.consensus.election;

import static org.assertj.core.api.Assertions.assertThat;
import static org.assertj.core.api.Assertions.assertThatThrownBy;

import io.quorate.consensus.raft.Raft;
import io.quorate.consensus.raft.RaftStatus;
import io.quorate.consensus.raft.Role;
import io.quorate.consensus.store.ConsistentStore;
import io.quorate.core.Environment;
import io.quorate.core.NodeId;
import io.quorate.core.RefusedException;
import io.quorate.core.codec.Codec;
import io.quorate.core.sim.SimCluster;
import io.quorate.core.sim.Simulation;
import java.time.Duration;
import java.util.List;
import java.util.Optional;
import java.util.concurrent.CompletableFuture;
import java.util.concurrent.TimeUnit;
import java.util.concurrent.TimeoutException;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.params.ParameterizedTest;
import org.junit.jupiter.params.provider.CsvSource;
import org.junit.jupiter.params.provider.ValueSource;

class DistributedLockTest extends SimCluster<ConsistentStore<String, String>> {
  private static final List<NodeId> IDS = ids("a", "b", "c");
  private static final Duration LIMIT = Duration.ofSeconds(30);

  DistributedLockTest() {
    super(Simulation.seeded(7), LIMIT);
    startAll(IDS, DistributedLockTest::open);
  }

  @Test
  void a_holder_that_is_cut_off_is_told_before_anybody_else_can_have_the_lock() {
    for (int speed : new int[] {-40_000, 40_000}) {
      nodes.get(0).clock().driftPpm(speed);
      DistributedLock.Held held = take(0, Duration.ofSeconds(2));
      long[] toldNanos = new long[1];
      held.lost().thenRun(() -> toldNanos[0] = simulation.nowNanos());
      simulation.network().isolate(IDS.get(0));

      DistributedLock.Held next =
          simulation.await(lock(1, Duration.ofSeconds(2)).acquire(LIMIT), LIMIT).orElseThrow();

      assertThat(toldNanos[0]).isBetween(1L, simulation.nowNanos() - 1);
      assertThat(held.isHeld()).isFalse();
      assertThat(next.fencingToken()).isGreaterThan(held.fencingToken());
      next.close();
      simulation.network().heal();
      simulation.run(Duration.ofSeconds(3));
    }
  }

  @Test
  void renewals_are_repeated_for_as_long_as_the_lock_is_held() {
    DistributedLock.Held held = take(0, Duration.ofMinutes(1));
    simulation.run(Duration.ofSeconds(19));
    simulation.network().isolate(IDS.get(0));
    simulation.run(Duration.ofSeconds(8));
    simulation.network().heal();
    simulation.run(Duration.ofMinutes(3));

    assertThat(held.isHeld()).isTrue();
    assertThat(simulation.await(lock(1, Duration.ofMinutes(1)).tryAcquire(), LIMIT)).isEmpty();
    assertThat(simulation.await(lock(1, Duration.ofMinutes(1)).owner(), LIMIT)).isPresent();
    held.close();
    simulation.run(Duration.ofSeconds(1));
    assertThat(simulation.await(lock(1, Duration.ofMinutes(1)).owner(), LIMIT)).isEmpty();
  }

  @Test
  void who_gives_up_waiting_does_not_get_the_lock() {
    DistributedLock lock = lock(0, Duration.ofMinutes(1));
    CompletableFuture<Optional<DistributedLock.Held>> cancelled = lock.tryAcquire();
    cancelled.cancel(false);
    simulation.run(Duration.ofSeconds(2));
    DistributedLock.Held held =
        simulation.await(lock(1, Duration.ofMinutes(1)).tryAcquire(), LIMIT).orElseThrow();
    CompletableFuture<Optional<DistributedLock.Held>> late =
        lock.acquire(Duration.ofSeconds(20)).orTimeout(1, TimeUnit.HOURS);
    late.cancel(false);
    held.close();
    simulation.run(Duration.ofSeconds(2));

    assertThat(simulation.await(lock(2, Duration.ofMinutes(1)).tryAcquire(), LIMIT)).isPresent();
  }

  @Test
  void callers_that_have_stopped_waiting_leave_the_line_without_taking_the_lock() {
    DistributedLock.Held held = take(0, Duration.ofMinutes(1));
    DistributedLock lock = lock(1, Duration.ofMinutes(1));
    for (int i = 0; i < 100; i++) {
      CompletableFuture<?> abandoned = lock.acquire(Duration.ofHours(1));
      simulation.run(Duration.ofMillis(10));
      abandoned.completeExceptionally(new TimeoutException());
    }
    CompletableFuture<Optional<DistributedLock.Held>> next = lock.acquire(LIMIT);
    simulation.run(Duration.ofSeconds(1));

    held.close();

    // One entry deletes the key, and the next one writes it.
    assertThat(simulation.await(next, LIMIT).orElseThrow().fencingToken())
        .isLessThan(held.fencingToken() + 10);
  }

  @Test
  void who_waits_gets_the_lock_at_once_when_it_is_free_or_nothing_when_its_patience_ends() {
    DistributedLock.Held held = take(0, Duration.ofMinutes(1));
    var impatient = lock(1, Duration.ofMinutes(1)).acquire(Duration.ofSeconds(2));
    var patient = lock(2, Duration.ofMinutes(1)).acquire(Duration.ofSeconds(20));
    simulation.run(Duration.ofSeconds(3));
    boolean waited = !patient.isDone();
    held.close();
    long freedNanos = simulation.nowNanos();
    Optional<DistributedLock.Held> next = simulation.await(patient, LIMIT);

    assertThat(impatient).isCompletedWithValue(Optional.empty());
    assertThat(waited).isTrue();
    assertThat(next).isPresent();
    assertThat(simulation.nowNanos() - freedNanos).isLessThan(Duration.ofMillis(200).toNanos());
  }

  @Test
  void a_lock_expires_when_its_node_closes_under_the_holder() {
    DistributedLock.Held held = take(0, Duration.ofMinutes(1));
    CompletableFuture<Void> lost = held.lost();
    nodes.get(0).stop();
    simulation.run(Duration.ofSeconds(2));

    assertThat(lost).isDone();
    assertThat(held.isHeld()).isFalse();
    assertThat(simulation.await(lock(1, Duration.ofMinutes(1)).tryAcquire(), LIMIT)).isEmpty();
    simulation.run(Duration.ofSeconds(65));
    assertThat(simulation.await(lock(1, Duration.ofMinutes(1)).tryAcquire(), LIMIT)).isPresent();
  }

  @Test
  void a_distant_holder_that_closes_during_a_renewal_frees_the_lock() {
    simulation.run(Duration.ofSeconds(3));
    int follower = nodes.get(0).service().node().status().role() == Role.LEADER ? 1 : 0;
    simulation.network().zone("far", IDS.get(follower));
    simulation.network().zone("near", IDS.get(1 - follower), IDS.get(2));
    simulation.network().roundTrip("far", "near", Duration.ofMillis(900));
    simulation.run(Duration.ofSeconds(10));
    DistributedLock.Held held = take(follower, Duration.ofMinutes(1));
    // The first renewal has just begun, 20 s after the request for the lock.
    simulation.run(Duration.ofMillis(18_300));
    assertThat(held.isHeld()).isTrue();

    held.close();
    nodes.get(follower).service().close();
    simulation.run(Duration.ofSeconds(3));

    assertThat(simulation.await(lock(2, Duration.ofMinutes(1)).tryAcquire(), LIMIT)).isPresent();
  }

  @Test
  void a_process_gets_a_lock_again_that_it_has_just_released() {
    for (int i = 0; i < 10; i++) {
      DistributedLock.Held held = take(i % 3, Duration.ofMinutes(1));
      held.close();
      take(i % 3, Duration.ofMinutes(1)).close();
      simulation.run(Duration.ofMillis(100));
    }
  }

  @Test
  void workers_that_loop_over_a_lock_get_it_in_turn() {
    int[] turns = new int[IDS.size()];
    int[] refusals = new int[IDS.size()];
    simulation.run(Duration.ofSeconds(2));
    for (int i = 0; i < turns.length; i++) {
      work(i, turns, refusals);
    }
    simulation.run(Duration.ofSeconds(20));

    assertThat(refusals).containsOnly(0);
    assertThat(turns[0]).isGreaterThan(200);
    assertThat(turns[1]).isBetween(turns[0] - 3, turns[0] + 3);
    assertThat(turns[2]).isBetween(turns[0] - 3, turns[0] + 3);
  }

  private void work(int node, int[] turns, int[] refusals) {
    lock(node, Duration.ofSeconds(10))
        .acquire(Duration.ofSeconds(5))
        .thenAccept(held -> {
          if (held.isEmpty()) {
            refusals[node]++;
            return;
          }
          turns[node]++;
          simulation.at(
              Duration.ofMillis(20),
              () -> {
                held.get().close();
                work(node, turns, refusals);
              });
        });
  }

  @Test
  void waiting_callers_that_died_or_gave_up_delay_nobody() {
    simulation.run(Duration.ofSeconds(2));
    DistributedLock.Held held = take(0, Duration.ofMinutes(1));
    for (int i = 0; i < 20; i++) {
      // These callers die with their node; those of node 0 stop waiting.
      lock(1, Duration.ofMinutes(1)).acquire(LIMIT);
      lock(0, Duration.ofMinutes(1)).acquire(LIMIT).cancel(false);
    }
    simulation.run(Duration.ofMillis(100));
    CompletableFuture<Optional<DistributedLock.Held>> next =
        lock(2, Duration.ofMinutes(1)).acquire(LIMIT);
    simulation.run(Duration.ofMillis(100));
    nodes.get(1).crash();
    simulation.run(Duration.ofSeconds(5));
    held.close();
    long freedNanos = simulation.nowNanos();

    assertThat(simulation.await(next, LIMIT)).isPresent();
    assertThat(simulation.nowNanos() - freedNanos).isLessThan(Duration.ofMillis(200).toNanos());
  }

  @ParameterizedTest
  @CsvSource({"300, 600", "300, 1", "10, 600"})
  void a_lost_answer_does_not_block_the_lock(int ttlSeconds, int timeoutSeconds) {
    int leader = leader();
    int caller = (leader + 1) % 3;
    take(caller, LIMIT).close();
    simulation.run(Duration.ofSeconds(1));
    long index = status(leader).lastIndex();
    CompletableFuture<Optional<DistributedLock.Held>> first =
        lock(caller, Duration.ofSeconds(ttlSeconds)).acquire(Duration.ofSeconds(timeoutSeconds));
    simulation.runUntil(() -> status(leader).lastIndex() > index, LIMIT);

    simulation.network().isolate(IDS.get(caller));
    simulation.run(Duration.ofSeconds(20));
    assertThat(first.isCompletedExceptionally()).isEqualTo(timeoutSeconds == 1);
    simulation.network().heal();

    if (timeoutSeconds == 1) {
      assertThat(simulation.await(lock(leader, LIMIT).acquire(LIMIT), LIMIT)).isPresent();
    } else {
      DistributedLock.Held held = simulation.await(first, LIMIT).orElseThrow();
      simulation.run(Duration.ofSeconds(ttlSeconds));
      assertThat(held.isHeld()).isTrue();
    }
  }

  @ParameterizedTest
  @ValueSource(ints = {0, 5})
  void a_short_wait_during_an_outage_fails_with_the_reason(int outageSeconds) {
    int caller = (leader() + 1) % 3;
    simulation.network().isolate(IDS.get(caller));
    simulation.run(Duration.ofSeconds(outageSeconds));

    CompletableFuture<?> result = lock(caller, LIMIT).acquire(Duration.ofMillis(200));
    simulation.run(Duration.ofSeconds(6));

    assertThatThrownBy(() -> result.getNow(null))
        .hasCauseInstanceOf(RefusedException.class)
        .hasMessageContaining("no leader");
  }

  @Test
  void a_lock_can_be_released_after_the_answer_to_a_renewal_was_lost() {
    int leader = leader();
    int holder = (leader + 1) % 3;
    DistributedLock.Held held = take(holder, Duration.ofMinutes(1));
    simulation.run(Duration.ofSeconds(19));
    long index = status(leader).lastIndex();
    simulation.runUntil(() -> status(leader).lastIndex() > index, LIMIT);
    simulation.network().isolate(IDS.get(holder));
    simulation.run(Duration.ofSeconds(6));

    held.close();
    simulation.network().heal();

    assertThat(simulation.await(lock(leader, LIMIT).acquire(Duration.ofSeconds(20)), LIMIT))
        .isPresent();
  }

  @Test
  void a_lock_that_was_lost_in_an_outage_is_free_right_after_it() {
    DistributedLock.Held held = take(0, Duration.ofMinutes(1));
    IDS.forEach(simulation.network()::isolate);
    simulation.run(Duration.ofSeconds(70));
    assertThat(held.isHeld()).isFalse();

    simulation.network().heal();

    assertThat(simulation.await(lock(1, LIMIT).acquire(Duration.ofSeconds(20)), LIMIT)).isPresent();
  }

  private int leader() {
    simulation.await(nodes.get(0).service().ready(), LIMIT);
    simulation.run(Duration.ofSeconds(1));
    return IDS.indexOf(status(0).leader().orElseThrow());
  }

  private RaftStatus status(int node) {
    return nodes.get(node).service().node().status();
  }

  private DistributedLock.Held take(int node, Duration ttl) {
    return simulation.await(lock(node, ttl).tryAcquire(), LIMIT).orElseThrow();
  }

  private DistributedLock lock(int node, Duration ttl) {
    return new DistributedLock(nodes.get(node).service(), "job", "n" + node, ttl);
  }

  private static ConsistentStore<String, String> open(Environment environment) {
    connect(environment, IDS);
    return ConsistentStore.open(Raft.open(environment), "locks", IDS, Codec.STRING, Codec.STRING);
  }
}
