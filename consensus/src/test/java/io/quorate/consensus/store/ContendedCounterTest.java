package io.quorate.consensus.store;

import static io.quorate.consensus.store.ContendedStore.CLIENT;
import static io.quorate.consensus.store.ContendedStore.repeat;
import static org.assertj.core.api.Assertions.assertThat;
import static org.assertj.core.api.Assertions.assertThatThrownBy;

import io.quorate.consensus.raft.Read;
import io.quorate.consensus.store.state.StoreMachine;
import io.quorate.core.RefusedException;
import io.quorate.core.codec.Codec;
import java.util.ArrayList;
import java.util.List;
import java.util.concurrent.CompletableFuture;
import java.util.function.IntFunction;
import java.util.stream.IntStream;
import java.util.stream.LongStream;
import org.junit.jupiter.api.Test;

class ContendedCounterTest {
  private static final int ROUNDS = 25;
  private static final int ADDITIONS = 4 * ROUNDS;

  @Test
  void each_addition_of_members_and_clients_takes_one_command() {
    try (ContendedStore store = new ContendedStore(1)) {
      List<SharedCounter> counters = counters(store);
      contend(store, counters);
      long before = store.entries();

      contend(store, counters);

      assertThat(store.entries() - before).isEqualTo(ADDITIONS);
    }
  }

  @Test
  void the_first_addition_to_a_further_counter_takes_no_turn() {
    withManyCounters(1);
  }

  static void withManyCounters(long seed) {
    try (ContendedStore store = new ContendedStore(seed)) {
      contend(store, counters(store));
      ConsistentStore<String, Long> client = store.on(CLIENT);

      long puts = store.bytesToClient(() -> callAll(store, key -> client.put("p" + key, 1L)));
      long additions =
          store.bytesToClient(
              () -> callAll(store, key -> SharedCounter.of(client, "n" + key).add(1)));

      // Each result has the 8 bytes of a value.
      assertThat(additions).as("answers to additions").isBetween(puts, puts + 12 * ADDITIONS);
    }
  }

  private static void callAll(ContendedStore store, IntFunction<CompletableFuture<Long>> call) {
    IntStream.range(0, ADDITIONS).mapToObj(call).toList().forEach(store::await);
  }

  @Test
  void the_first_addition_needs_no_member_that_is_down() {
    try (ContendedStore store = new ContendedStore(1)) {
      store.node(store.follower()).crash();

      assertThat(store.await(SharedCounter.of(store.on(CLIENT), "n").add(1))).isEqualTo(1);
      assertThat(store.on(store.leader()).access().allowsAdditions()).isTrue();
    }
  }

  @Test
  void the_level_outlasts_a_snapshot_and_needs_no_member_that_is_down_later() {
    try (ContendedStore store = new ContendedStore(1)) {
      contend(store, counters(store));
      IntStream.range(0, CLIENT).forEach(member -> store.await(store.on(member).node().snapshot()));
      IntStream.range(0, CLIENT).forEach(member -> store.node(member).crash());
      store.node(0).restart();
      store.node(1).restart();

      assertThat(store.await(SharedCounter.of(store.on(0), "n").add(1))).isEqualTo(ADDITIONS + 1);
      assertThat(allowsAdditions(store)).isTrue();
    }
  }

  @Test
  void an_addition_that_is_sent_again_counts_once() {
    try (ContendedStore store = new ContendedStore(1)) {
      List<SharedCounter> counters = counters(store);
      contend(store, counters);
      int leader = store.leader();
      CompletableFuture<Long> sum = counters.get(CLIENT).add(1);
      long before = store.on(leader).node().status().appliedIndex();
      store.simulation.runUntil(
          () -> store.on(leader).node().status().appliedIndex() > before, ContendedStore.LIMIT);
      assertThat(sum).isNotDone();
      store.simulation.network().isolate(store.node(leader).id());

      assertThat(store.await(sum)).isEqualTo(ADDITIONS + 1);
      assertThat(store.await(counters.get(CLIENT).get())).isEqualTo(ADDITIONS + 1);
    }
  }

  @Test
  void an_outage_refuses_all_additions_after_the_first() {
    try (ContendedStore store = new ContendedStore(1)) {
      List<SharedCounter> counters = counters(store);
      contend(store, counters);
      store.simulation.network().isolate(store.node(CLIENT).id());
      store.await(counters.get(CLIENT).add(1).exceptionally(failure -> 0L));

      CompletableFuture<Long> second = counters.get(CLIENT).add(1);
      store.simulation.runUntil(second::isDone, ContendedStore.LIMIT);

      assertThatThrownBy(second::join).hasCauseInstanceOf(RefusedException.class);
    }
  }

  @Test
  void only_the_addition_that_would_overflow_fails() {
    overflowing(1);
  }

  static void overflowing(long seed) {
    try (ContendedStore store = new ContendedStore(seed)) {
      List<SharedCounter> counters = counters(store);
      contend(store, counters);
      store.await(store.on(0).put("n", Long.MAX_VALUE - 3));
      SharedCounter counter = counters.get(CLIENT);

      CompletableFuture<Long> first = counter.add(4);
      CompletableFuture<Long> fitting = counter.add(2);
      CompletableFuture<Long> second = counter.add(2);
      CompletableFuture<Long> last = counter.add(-1);

      assertThat(store.await(last)).as("sum at the limit").isEqualTo(Long.MAX_VALUE - 2);
      assertThat(store.await(fitting)).isEqualTo(Long.MAX_VALUE - 1);
      assertThatThrownBy(first::join).hasCauseInstanceOf(ArithmeticException.class);
      assertThatThrownBy(second::join).hasCauseInstanceOf(ArithmeticException.class);
    }
  }

  @Test
  void a_value_that_is_no_number_stays_unchanged() {
    try (ContendedStore store = new ContendedStore(1)) {
      contend(store, counters(store));
      ConsistentStore<String, String> texts = store.on(0).view("v/", Codec.STRING, Codec.STRING);
      store.await(texts.put("n", "text"));

      CompletableFuture<Long> sum =
          SharedCounter.of(store.on(0).view("v/", Codec.STRING, Codec.LONG), "n").add(1);
      store.simulation.runUntil(sum::isDone, ContendedStore.LIMIT);

      assertThatThrownBy(sum::join).hasMessageContaining("fewer than 8 bytes");
      assertThat(store.await(texts.get("n")).orElseThrow().value()).isEqualTo("text");
    }
  }

  private static List<SharedCounter> counters(ContendedStore store) {
    return IntStream.rangeClosed(0, CLIENT)
        .mapToObj(node -> SharedCounter.of(store.on(node), "n"))
        .toList();
  }

  /** All processes add at the same time, and must see each sum once. */
  private static void contend(ContendedStore store, List<SharedCounter> counters) {
    long before = store.await(counters.get(0).get());
    List<Long> sums = new ArrayList<>();
    counters.stream()
        .map(counter -> repeat(ROUNDS, () -> counter.add(1).thenAccept(sums::add)))
        .toList()
        .forEach(store::await);
    assertThat(sums)
        .containsExactlyInAnyOrderElementsOf(
            LongStream.rangeClosed(before + 1, before + ADDITIONS).boxed().toList());
  }

  private static boolean allowsAdditions(ContendedStore store) {
    return store.await(
        store
            .on(0)
            .node()
            .read(machine -> ((StoreMachine) machine).allowsAdditions(), Read.LINEARIZABLE));
  }
}
