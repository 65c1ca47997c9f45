package io.quorate.replication;

import static org.assertj.core.api.Assertions.assertThat;

import io.quorate.core.Environment;
import io.quorate.core.MemoryBudget;
import io.quorate.core.NodeId;
import io.quorate.core.RefusedException;
import io.quorate.core.codec.Codec;
import io.quorate.core.sim.SimNode;
import io.quorate.core.sim.Simulation;
import io.quorate.replication.eventual.EventualOptions;
import io.quorate.replication.eventual.EventualStore;
import io.quorate.replication.quorum.KeyValue;
import io.quorate.replication.quorum.Placement;
import io.quorate.replication.quorum.QuorumOptions;
import io.quorate.replication.quorum.QuorumStore;
import java.time.Duration;
import java.util.ArrayList;
import java.util.List;
import java.util.concurrent.CompletableFuture;
import java.util.function.Function;
import org.junit.jupiter.api.AfterEach;
import org.junit.jupiter.api.Test;

/** Stores whose keys fill the memory of all nodes. */
class FullMemoryTest {
  private static final List<NodeId> IDS = List.of(NodeId.of("a"), NodeId.of("b"), NodeId.of("c"));
  private static final Duration LIMIT = Duration.ofSeconds(30);

  private final Simulation simulation = Simulation.seeded(5);

  @AfterEach
  void close() {
    simulation.close();
  }

  private <T> T await(CompletableFuture<T> future) {
    return simulation.await(future, LIMIT);
  }

  private <S> S open(Function<Environment, CompletableFuture<S>> opening) {
    return open(opening, 100_000);
  }

  /** Opens a store on three nodes, of which the last one has memory of {@code lastBytes}. */
  private <S> S open(Function<Environment, CompletableFuture<S>> opening, long lastBytes) {
    List<SimNode<CompletableFuture<S>>> nodes = new ArrayList<>();
    for (NodeId id : IDS) {
      nodes.add(
          simulation.node(
              id,
              environment -> {
                MemoryBudget.limit(environment, id.equals(IDS.get(2)) ? lastBytes : 100_000);
                return opening.apply(environment);
              }));
    }
    return await(nodes.get(0).service());
  }

  /** Puts new keys until one is refused; returns the failure. */
  private Throwable fill(KeyValue<String, String> store) {
    for (int i = 0; i < 1_000; i++) {
      CompletableFuture<?> put = store.put("k" + i, "v");
      simulation.runUntil(put::isDone, LIMIT);
      if (put.isCompletedExceptionally()) {
        assertThat(i).isGreaterThan(100);
        return put.handle((tag, failure) -> failure).join();
      }
    }
    throw new AssertionError("1,000 keys fit into 100,000 bytes");
  }

  private void check(KeyValue<String, String> store) {
    assertThat(fill(store)).hasMessageContaining("memory");

    await(store.put("k0", "new"));
    assertThat(await(store.get("k0")).value()).contains("new");
    for (int i = 0; i < 50; i++) {
      assertThat(await(store.delete("k" + i))).isPresent();
    }
    // Deletions are forgotten once no clock can be wrong by so much.
    simulation.run(Duration.ofMinutes(3));
    await(store.put("another", "v"));
  }

  private static CompletableFuture<QuorumStore<String, String>> quorum(Environment environment) {
    return QuorumStore.open(
        environment,
        Placement.everywhere(1, IDS),
        Codec.STRING,
        Codec.STRING,
        QuorumOptions.in("users"));
  }

  @Test
  void a_quorum_store_refuses_new_keys_and_takes_all_other_operations() {
    check(open(FullMemoryTest::quorum));
  }

  @Test
  void a_key_that_fits_on_one_replica_only_is_refused_and_reads_as_absent() {
    QuorumStore<String, String> store = open(FullMemoryTest::quorum, 1_000_000);

    assertThat(fill(store)).isInstanceOf(RefusedException.class);

    for (int i = 0; i < 50; i++) {
      CompletableFuture<?> put = store.put("more" + i, "v");
      simulation.runUntil(put::isDone, LIMIT);
      assertThat(put.handle((tag, failure) -> failure).join()).isInstanceOf(RefusedException.class);
      assertThat(await(store.get("more" + i)).value()).isEmpty();
    }
  }

  @Test
  void an_eventual_store_refuses_new_keys_and_takes_all_other_operations() {
    check(
        open(environment ->
            EventualStore.open(
                environment, IDS, Codec.STRING, Codec.STRING, EventualOptions.in("users"))));
  }
}
