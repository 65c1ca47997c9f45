package io.quorate.consensus.coordination;

import static org.assertj.core.api.Assertions.assertThat;

import io.quorate.consensus.raft.Raft;
import io.quorate.consensus.store.ConsistentStore;
import io.quorate.consensus.store.Kept;
import io.quorate.core.Environment;
import io.quorate.core.NodeId;
import io.quorate.core.RefusedException;
import io.quorate.core.codec.Codec;
import io.quorate.core.sim.Simulation;
import io.quorate.core.sim.SimulationOptions;
import java.time.Duration;
import java.time.LocalTime;
import java.time.ZoneOffset;
import java.util.ArrayDeque;
import java.util.Deque;
import java.util.List;
import java.util.Optional;
import java.util.concurrent.CompletableFuture;
import org.junit.jupiter.api.AfterEach;
import org.junit.jupiter.api.Test;

/** A job that is due, and whose requests for its lock are answered by the test. */
class DailyJobLockTest {
  private static final NodeId A = NodeId.of("a");
  private static final Duration SECOND = Duration.ofSeconds(1);
  private static final Duration MINUTE = Duration.ofMinutes(1);

  private final Simulation simulation =
      Simulation.of(SimulationOptions.seeded(1).withBuggify(false));
  private final Environment environment = simulation.environment(A);
  private final Coordination shared = Coordination.open(Raft.open(environment), List.of(A));
  private final ConsistentStore<String, String> store =
      shared.store("daily", Codec.STRING, Codec.STRING);
  private final Deque<CompletableFuture<Optional<Kept>>> requests = new ArrayDeque<>();
  private final DailyJob job =
      new DailyJob(store, this::request, "index", LocalTime.NOON, ZoneOffset.UTC, this::run);
  private int runs;

  DailyJobLockTest() {
    await(store.put("index", "1960-01-01T12:00"));
    job.begin();
  }

  @AfterEach
  void close() {
    simulation.close();
  }

  private <T> T await(CompletableFuture<T> future) {
    return simulation.await(future, MINUTE);
  }

  private void run(DailyRun run) {
    runs++;
    simulation.takeTime(MINUTE);
  }

  private CompletableFuture<Optional<Kept>> request(Duration timeout) {
    requests.add(new CompletableFuture<>());
    return requests.getLast();
  }

  private CompletableFuture<Optional<Kept>> nextRequest() {
    simulation.runUntil(() -> !requests.isEmpty(), MINUTE);
    return requests.remove();
  }

  private void grant(CompletableFuture<Optional<Kept>> request) {
    request.complete(await(store.keepIfAbsent("lock", "a", Duration.ofSeconds(10), MINUTE)));
    simulation.run(SECOND);
  }

  @Test
  void a_failed_request_for_the_lock_is_repeated() {
    nextRequest().completeExceptionally(new RefusedException("no leader"));
    grant(nextRequest());
    assertThat(runs).isEqualTo(1);
  }

  @Test
  void a_job_that_closes_before_it_gets_the_lock_releases_it_without_a_run() {
    CompletableFuture<Optional<Kept>> request = nextRequest();
    job.close();
    grant(request);

    assertThat(runs).isZero();
    assertThat(await(store.get("lock"))).isEmpty();
  }

  @Test
  void a_run_asks_for_a_lost_lock_again_and_releases_a_lock_that_arrives_after_its_end() {
    grant(nextRequest());
    await(store.delete("lock"));
    nextRequest().complete(Optional.empty());
    CompletableFuture<Optional<Kept>> late = nextRequest();
    simulation.run(MINUTE);
    grant(late);

    assertThat(runs).isEqualTo(1);
    assertThat(await(store.get("lock"))).isEmpty();
  }

  @Test
  void a_run_whose_record_cannot_be_read_under_the_lock_does_not_start() {
    CompletableFuture<Optional<Kept>> request = nextRequest();
    await(store.put("index", "no date"));
    grant(request);

    assertThat(runs).isZero();
    assertThat(await(store.get("lock"))).isEmpty();
  }
}
