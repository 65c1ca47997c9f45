package io.quorate.consensus.store;

import static io.quorate.consensus.store.ContendedStore.CLIENT;
import static org.assertj.core.api.Assertions.assertThat;

import io.quorate.core.OperationException;
import io.quorate.core.RefusedException;
import io.quorate.core.codec.Codec;
import java.time.Duration;
import java.util.ArrayList;
import java.util.List;
import java.util.Optional;
import java.util.concurrent.CompletableFuture;
import java.util.stream.IntStream;
import java.util.stream.Stream;
import org.junit.jupiter.api.AfterEach;
import org.junit.jupiter.api.Test;

/** More callers of one process wait for a lock than may ask its leader at once. */
class ManyWaitersTest {
  private static final int MAX_ASKING = 1_024;
  private static final int MAX_STARTING = 4_096;
  private static final Duration TTL = Duration.ofMinutes(10);
  private static final Duration TIMEOUT = Duration.ofSeconds(5);
  private static final Duration STEP = Duration.ofMillis(200);

  private final ContendedStore store = new ContendedStore(1);
  private final Kept held = store.await(request(0, "lock", TIMEOUT)).orElseThrow();

  @AfterEach
  void close() {
    store.close();
  }

  private CompletableFuture<Optional<Kept>> request(int node, String lock, Duration timeout) {
    return store.on(node).keepIfAbsent(lock, 1L, TTL, timeout);
  }

  private List<CompletableFuture<Optional<Kept>>> crowd(int callers, Duration timeout) {
    return Stream.generate(() -> request(CLIENT, "lock", timeout)).limit(callers).toList();
  }

  private void moveClientFarAway() {
    store.simulation.network().zone("client", store.node(CLIENT).id());
    IntStream.range(0, CLIENT)
        .forEach(member -> store.simulation.network().zone("members", store.node(member).id()));
    store.simulation.network().roundTrip("client", "members", STEP);
  }

  private long bytesUntilTimeout(int callers) {
    long before = store.simulation.network().sentBytes();
    List<CompletableFuture<Optional<Kept>>> crowd = crowd(callers, TIMEOUT);
    store.simulation.run(TIMEOUT.plus(STEP));
    assertThat(crowd).allMatch(call -> call.isDone() && call.join().isEmpty());
    return store.simulation.network().sentBytes() - before;
  }

  @Test
  void further_callers_end_at_their_timeout_without_messages_or_commands() {
    long entries = store.entries();

    long few = bytesUntilTimeout(MAX_ASKING);
    long many = bytesUntilTimeout(5 * MAX_ASKING);

    assertThat(many).isLessThan(2 * few);
    assertThat(store.entries() - entries).isLessThan(10);
  }

  @Test
  void callers_that_have_waited_in_their_process_keep_their_places() {
    List<CompletableFuture<Optional<Kept>>> first = crowd(MAX_ASKING, TTL);
    List<Integer> order = new ArrayList<>();
    for (int caller = 0; caller < 6; caller++) {
      int own = caller;
      store.simulation.run(STEP);
      request(caller % 2 == 0 ? CLIENT : 1, "lock", TTL)
          .thenAccept(kept -> {
            order.add(own);
            kept.orElseThrow().close();
          });
    }
    first.forEach(call -> call.cancel(false));
    store.simulation.run(STEP);

    held.close();
    store.simulation.run(TIMEOUT);

    assertThat(order).isEqualTo(IntStream.range(0, 6).boxed().toList());
  }

  @Test
  void single_tries_share_a_refusal_but_a_later_one_gets_the_released_lock() {
    long entries = store.entries();

    List<CompletableFuture<Optional<Kept>>> crowd = crowd(5 * MAX_ASKING, Duration.ZERO);

    assertThat(crowd).allMatch(call -> store.await(call).isEmpty());
    assertThat(store.entries() - entries).isLessThan(2 * MAX_ASKING);
    held.close();
    store.simulation.run(STEP);
    assertThat(store.await(request(CLIENT, "lock", Duration.ZERO))).isPresent();
  }

  @Test
  void callers_on_a_follower_leave_the_line_when_their_time_is_up() {
    int follower = store.follower();
    IntStream.range(0, 1_000).forEach(_ -> request(follower, "lock", STEP));
    CompletableFuture<Optional<Kept>> last = request(follower, "lock", TTL);
    store.simulation.run(TIMEOUT);
    long before = store.simulation.network().sentBytes();

    held.close();

    assertThat(store.await(last)).isPresent();
    assertThat(store.simulation.network().sentBytes() - before).isLessThan(10_000);
  }

  @Test
  void a_burst_for_different_locks_is_paced_and_a_caller_is_refused_after_a_long_delay() {
    store.simulation.network().isolate(store.node(CLIENT).id());
    IntStream.range(0, 6 * MAX_STARTING).forEach(i -> request(CLIENT, "lock" + i, TTL));

    Throwable failure = store.await(request(CLIENT, "hasty", STEP).handle((_, thrown) -> thrown));

    assertThat(failure).isInstanceOf(RefusedException.class).hasMessageContaining("overloaded");
  }

  @Test
  void a_short_timeout_does_not_count_the_delay_behind_a_burst() {
    assertThat(store.await(request(CLIENT, "first", TIMEOUT))).isPresent();
    moveClientFarAway();
    IntStream.range(0, MAX_STARTING).forEach(i -> request(CLIENT, "lock" + i, TTL));

    assertThat(store.await(request(CLIENT, "hasty", STEP.dividedBy(2)))).isPresent();
  }

  @Test
  void a_crowd_holds_up_neither_another_lock_nor_a_single_try() {
    crowd(MAX_ASKING + 10, TTL);

    assertThat(store.await(request(CLIENT, "other", TIMEOUT))).isPresent();
    assertThat(store.await(request(CLIENT, "lock", Duration.ZERO))).isEmpty();
  }

  @Test
  void distant_callers_get_free_permits_although_their_timeouts_are_below_the_round_trip() {
    SharedSemaphore permits =
        SharedSemaphore.of(
            store.on(CLIENT).view("permits/", Codec.LONG, Codec.STRING), 100, "owner", TTL);
    assertThat(store.await(permits.acquire(1, TIMEOUT))).isPresent();
    moveClientFarAway();

    CompletableFuture<Optional<Kept>> first = permits.acquire(1, Duration.ofMillis(75));
    store.simulation.run(Duration.ofMillis(150));
    CompletableFuture<Optional<Kept>> second = permits.acquire(1, Duration.ofMillis(75));

    assertThat(store.await(first)).isPresent();
    assertThat(store.await(second)).isPresent();
  }

  @Test
  void callers_that_wait_in_their_process_learn_of_an_outage() {
    CompletableFuture<Optional<Kept>> last = crowd(MAX_ASKING + 10, STEP).getLast();
    store.simulation.network().isolate(store.node(CLIENT).id());

    Throwable failure = store.await(last.handle((_, thrown) -> thrown));

    assertThat(failure).isInstanceOf(OperationException.class);
  }
}
