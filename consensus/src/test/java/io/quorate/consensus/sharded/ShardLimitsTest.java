package io.quorate.consensus.sharded;

import static org.assertj.core.api.Assertions.assertThat;
import static org.assertj.core.api.Assertions.assertThatThrownBy;

import io.quorate.consensus.raft.RaftOptions;
import io.quorate.consensus.store.ConsistentStore;
import io.quorate.core.MemoryBudget;
import io.quorate.core.NodeId;
import io.quorate.core.OperationException;
import io.quorate.core.RefusedException;
import io.quorate.core.codec.Codec;
import io.quorate.core.sim.Simulation;
import java.time.Duration;
import java.util.ArrayDeque;
import java.util.Optional;
import java.util.Queue;
import java.util.concurrent.CompletableFuture;
import java.util.stream.IntStream;
import org.junit.jupiter.api.Test;

/** Tests the options of a sharded store, and its bounds on keys, reads and events. */
class ShardLimitsTest {
  private static final ShardOptions OPTIONS = new ShardOptions(4, 3, Optional.empty());

  private static ShardCluster cluster(RaftOptions options) {
    return new ShardCluster(Simulation.seeded(2), 3, options).form(3, OPTIONS);
  }

  @Test
  void operations_have_the_time_out_of_the_nodes_raft() {
    try (ShardCluster cluster =
        cluster(RaftOptions.defaults().withOperationTimeout(Duration.ofSeconds(20)))) {
      cluster.simulation.network().isolate(cluster.ids.get(0));
      CompletableFuture<?> both =
          CompletableFuture.allOf(cluster.store(0).put("a", 1L), cluster.store(0).get("b"));

      cluster.simulation.run(Duration.ofSeconds(8));
      cluster.simulation.network().heal();

      cluster.await(both);
    }
  }

  @Test
  void every_key_that_can_be_written_can_be_deleted_and_larger_ones_are_refused_at_once() {
    try (ShardCluster cluster = cluster(RaftOptions.defaults().withMaxCommandBytes(30_048))) {
      ShardedStore<String, Long> store = cluster.store(0);
      String largest = "k".repeat(10_000);

      cluster.await(store.put(largest, 1L));

      assertThat(cluster.await(store.delete(largest))).isPresent();
      assertThatThrownBy(() -> store.put(largest + "k", 1L))
          .hasMessageContainingAll("key must have at most 10000", "10001");
      assertThatThrownBy(() -> store.get("k".repeat(2 << 20)))
          .isInstanceOf(IllegalArgumentException.class);
    }
  }

  @Test
  void a_transaction_with_too_many_keys_for_its_verdict_is_refused_before_it_locks_any() {
    try (ShardCluster cluster =
        new ShardCluster(
                Simulation.seeded(2), 3, RaftOptions.defaults().withMaxCommandBytes(30_000))
            .form(3, new ShardOptions(16, 3, Optional.empty()))) {
      CompletableFuture<?> large =
          cluster
              .store(0)
              .transact(tx -> {
                IntStream.range(0, 400).forEach(i -> tx.put(i + "k".repeat(100), 1L));
                return CompletableFuture.completedFuture(true);
              });

      assertThatThrownBy(() -> cluster.await(large)).hasMessageContaining("in all shards");
    }
  }

  @Test
  void reads_that_exceed_their_share_of_the_memory_fail_their_transaction_alone() {
    try (ShardCluster cluster = cluster(RaftOptions.defaults())) {
      ShardedStore<String, Long> store =
          cluster
              .simulation
              .node(
                  NodeId.of("small"),
                  environment -> {
                    MemoryBudget.limit(environment, 4 << 20);
                    return ShardedStore.remote(
                        environment,
                        "accounts",
                        ConsistentStore.remote(
                                environment, "agreed", cluster.ids, Codec.STRING, Codec.BYTES)
                            .item("accounts"),
                        Codec.STRING,
                        Codec.LONG);
                  })
              .service();

      assertThatThrownBy(() -> cluster.await(readAndWrite(store, 5_000)))
          .hasCauseInstanceOf(RefusedException.class)
          .hasMessageContaining("the reads of open transactions exceed 1 MiB");
      assertThat(cluster.await(store.get("written"))).isEmpty();

      cluster.await(readAndWrite(store, 1_000));
      assertThat(cluster.await(store.get("written"))).isPresent();
    }
  }

  @Test
  void a_cancelled_transaction_releases_its_reads_although_its_function_never_ends() {
    try (ShardCluster cluster = cluster(RaftOptions.defaults())) {
      MemoryBudget.Account reads =
          MemoryBudget.of(cluster.nodes.get(0).environment()).account("reads of transactions");
      CompletableFuture<?> endless =
          cluster
              .store(0)
              .transact(tx -> tx.get("key").thenCompose(found -> new CompletableFuture<>()));
      cluster.simulation.run(Duration.ofSeconds(1));
      assertThat(reads.useBytes()).isPositive();

      endless.cancel(false);

      assertThat(reads.useBytes()).isZero();
    }
  }

  /** Ignores failed reads, as a careless function would. */
  private static CompletableFuture<?> readAndWrite(ShardedStore<String, Long> store, int keys) {
    return store.transact(tx -> {
      tx.put("written", 1L);
      return CompletableFuture.allOf(
              IntStream.range(0, keys)
                  .mapToObj(i -> tx.get("key-" + i))
                  .toArray(CompletableFuture[]::new))
          .exceptionally(ignored -> null);
    });
  }

  @Test
  void a_window_has_few_reads_in_flight_once_values_are_large() {
    ReadWindow window = new ReadWindow();
    Queue<CompletableFuture<Long>> inFlight = new ArrayDeque<>();
    for (int i = 0; i < 5_000; i++) {
      window.read(
          () -> {
            CompletableFuture<Long> read = new CompletableFuture<>();
            inFlight.add(read);
            return read;
          },
          Long::longValue);
    }
    assertThat(inFlight).hasSize(16);

    IntStream.range(0, 1_000).forEach(i -> inFlight.remove().complete(10L));
    assertThat(inFlight).hasSize(1_024);

    IntStream.range(0, 1_100).forEach(i -> inFlight.remove().complete(1L << 20));
    assertThat(inFlight).hasSize(4);
  }

  @Test
  void a_store_may_be_closed_after_its_environment() {
    try (ShardCluster cluster = cluster(RaftOptions.defaults())) {
      ShardedStore<String, Long> store = cluster.store(0);
      cluster.nodes.get(0).environment().close();
      cluster.simulation.run(Duration.ofSeconds(5));

      store.close();

      assertThat(store.get("key"))
          .failsWithin(Duration.ZERO)
          .withThrowableThat()
          .withCauseInstanceOf(OperationException.class);
    }
  }
}
