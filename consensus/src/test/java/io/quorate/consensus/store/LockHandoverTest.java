package io.quorate.consensus.store;

import static io.quorate.consensus.store.ContendedStore.CLIENT;
import static io.quorate.consensus.store.ContendedStore.LIMIT;
import static io.quorate.consensus.store.ContendedStore.repeat;
import static org.assertj.core.api.Assertions.assertThat;

import io.quorate.consensus.store.access.StoreAccess;
import io.quorate.consensus.store.state.KeyFilter;
import io.quorate.consensus.store.state.ReleasedValue;
import io.quorate.consensus.store.state.TurnReply;
import io.quorate.consensus.store.state.TurnRequest;
import java.time.Duration;
import java.util.ArrayList;
import java.util.List;
import java.util.Optional;
import java.util.concurrent.CompletableFuture;
import java.util.stream.IntStream;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.params.ParameterizedTest;
import org.junit.jupiter.params.provider.ValueSource;

class LockHandoverTest {
  private static final Duration TTL = Duration.ofMinutes(10);
  private static final Duration STEP = Duration.ofMillis(50);
  private static final Duration SOON = Duration.ofSeconds(3);

  /** A holder that knows of a waiting successor, and the request of that successor. */
  private record Line(Kept held, CompletableFuture<Optional<Kept>> next) {}

  @Test
  void each_holder_in_a_line_takes_one_command_and_watchers_see_each_release() {
    contending(1);
  }

  static void contending(long seed) {
    try (ContendedStore store = new ContendedStore(seed)) {
      List<StoreEvent<String, Long>> events = new ArrayList<>();
      store.await(store.on(CLIENT).watch(WatchOptions.key("lock"), events::add).ready());
      List<Long> tokens = new ArrayList<>();
      long before = store.entries();

      IntStream.range(0, 8)
          .mapToObj(caller -> repeat(25, () -> holdOnce(store, caller % 4, tokens)))
          .toList()
          .forEach(store::await);

      long entries = store.entries() - before;
      assertThat(tokens).hasSize(200).isSorted().doesNotHaveDuplicates();
      assertThat(events).as("writes and deletions").hasSize(400);
      // The last holders have no successor.
      assertThat(entries).isBetween(200L, 210L);
      assertThat(store.await(store.on(0).get("lock"))).isEmpty();
    }
  }

  private static CompletableFuture<?> holdOnce(ContendedStore store, int node, List<Long> tokens) {
    return request(store, node)
        .thenAccept(held -> {
          tokens.add(held.orElseThrow().fencingToken());
          held.orElseThrow().close();
        });
  }

  @ParameterizedTest
  @ValueSource(ints = {0, 1, 2, CLIENT})
  void a_lock_is_free_at_once_if_the_successor_has_stopped_waiting(int holder) {
    try (ContendedStore store = new ContendedStore(1)) {
      Line line = line(store, holder, store.leader());
      line.next().cancel(false);
      store.simulation.run(STEP);

      line.held().close();

      assertThat(store.await(store.on(holder).keepIfAbsent("lock", 1L, TTL, Duration.ZERO)))
          .isPresent();
    }
  }

  @Test
  void the_holder_deletes_a_lock_that_its_successor_does_not_take() {
    withoutSuccessor(1);
  }

  static void withoutSuccessor(long seed) {
    try (ContendedStore store = new ContendedStore(seed)) {
      Line line = line(store, store.follower(), CLIENT);
      store.simulation.network().isolate(store.node(CLIENT).id());

      line.held().close();
      store.simulation.run(Duration.ofMillis(400));

      assertThat(store.await(store.on(0).get("lock"))).as("released lock").isEmpty();
    }
  }

  @Test
  void a_single_try_gets_a_lock_that_the_successor_does_not_take() {
    try (ContendedStore store = new ContendedStore(1)) {
      Line line = line(store, store.follower(), CLIENT);
      store.simulation.network().isolate(store.node(CLIENT).id());
      line.held().close();
      store.simulation.run(STEP);

      assertThat(store.await(store.on(store.leader()).keepIfAbsent("lock", 1L, TTL, Duration.ZERO)))
          .isPresent();
    }
  }

  @Test
  void a_holder_that_stops_during_a_handover_deletes_the_lock() {
    try (ContendedStore store = new ContendedStore(1)) {
      int leader = store.leader();
      Line line = line(store, CLIENT, store.follower());
      store.simulation.network().isolate(store.node(store.follower()).id());
      line.held().close();
      store.simulation.run(STEP);

      store.node(CLIENT).stop();
      store.simulation.run(STEP);

      assertThat(store.await(store.on(leader).get("lock"))).isEmpty();
    }
  }

  @Test
  void a_release_outlasts_the_leader() {
    try (ContendedStore store = new ContendedStore(1)) {
      Line line = line(store, store.follower(), CLIENT);
      store.simulation.network().isolate(store.node(store.leader()).id());

      line.held().close();

      assertThat(store.await(line.next()).orElseThrow().fencingToken())
          .isGreaterThan(line.held().fencingToken());
    }
  }

  @Test
  void the_next_holder_follows_all_earlier_writes_of_the_last_one() {
    afterWrites(1);
  }

  static void afterWrites(long seed) {
    try (ContendedStore store = new ContendedStore(seed)) {
      Line line = line(store, CLIENT, store.leader());
      // So many writes leave the client in several batches.
      List<CompletableFuture<Long>> writes =
          IntStream.range(0, 5_000).mapToObj(i -> store.on(CLIENT).put("k" + i, 1L)).toList();

      line.held().close();

      assertThat(store.await(line.next()).orElseThrow().version())
          .as("version after the guarded writes")
          .isGreaterThan(store.await(writes.get(writes.size() - 1)));
    }
  }

  @Test
  void a_late_successor_cannot_replace_a_later_holder() {
    withLateSuccessor(1);
  }

  static void withLateSuccessor(long seed) {
    try (ContendedStore store = new ContendedStore(seed)) {
      Line line = line(store, store.leader(), CLIENT);
      store.node(CLIENT).pause(Duration.ofSeconds(1));
      line.held().close();
      Kept later = store.await(request(store, store.leader())).orElseThrow();

      store.simulation.run(SOON);

      assertThat(line.next().isDone()).as("second holder").isFalse();
      later.close();
      assertThat(store.await(line.next())).isPresent();
    }
  }

  @Test
  void a_caller_of_an_older_release_gets_its_turn_after_a_deletion() {
    try (ContendedStore store = new ContendedStore(1)) {
      Kept held = store.await(request(store, 0)).orElseThrow();
      byte[] key = store.on(0).encode("lock");
      CompletableFuture<TurnReply> older =
          store.on(1).access().turn(new TurnRequest(new KeyFilter(key, true), 1, 1, 7, 0, true));
      store.simulation.run(STEP);
      ReleasedValue released =
          new ReleasedValue(held.version(), store.await(store.on(0).access().logId()));

      assertThat(store.await(store.on(0).access().handOver(key, released))).isFalse();
      assertThat(older).isNotDone();
      held.close();

      assertThat(store.await(older).encode()).containsExactly(0);
    }
  }

  @Test
  void a_client_asks_for_the_log_only_with_its_first_lock() {
    try (ContendedStore store = new ContendedStore(1)) {
      StoreAccess access = store.on(CLIENT).access();
      store.await(request(store, CLIENT)).orElseThrow().close();

      assertThat(access.lastLogId())
          .isCompletedWithValue(store.await(store.on(0).access().logId()));
    }
  }

  private static Line line(ContendedStore store, int holder, int successor) {
    Kept first = store.await(request(store, 0)).orElseThrow();
    CompletableFuture<Optional<Kept>> second = request(store, holder);
    store.simulation.run(STEP);
    CompletableFuture<Optional<Kept>> third = request(store, successor);
    store.simulation.run(STEP);
    first.close();
    return new Line(store.await(second).orElseThrow(), third);
  }

  private static CompletableFuture<Optional<Kept>> request(ContendedStore store, int node) {
    return store.on(node).keepIfAbsent("lock", (long) node, TTL, LIMIT);
  }
}
