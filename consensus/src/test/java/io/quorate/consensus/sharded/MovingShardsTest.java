package io.quorate.consensus.sharded;

import static org.assertj.core.api.Assertions.assertThat;

import io.quorate.consensus.store.Versioned;
import io.quorate.core.NodeId;
import io.quorate.core.sim.SimNode;
import io.quorate.core.sim.Simulation;
import java.time.Duration;
import java.util.ArrayList;
import java.util.List;
import java.util.Optional;
import java.util.Random;
import java.util.TreeSet;
import java.util.concurrent.CompletableFuture;
import org.junit.jupiter.api.Tag;
import org.junit.jupiter.params.ParameterizedTest;
import org.junit.jupiter.params.provider.ValueSource;

/** Counts in a sharded store while its members change, crash and are cut off. */
@Tag("slow")
class MovingShardsTest {
  private static final Duration LIMIT = Duration.ofMinutes(5);
  private static final int COUNTERS = 24;
  private static final int STEPS = 12;
  private static final long PAUSE_NANOS = 200_000_000;

  private final long[] confirmed = new long[COUNTERS];
  private final long[] possible = new long[COUNTERS];
  private Simulation simulation;
  private List<NodeId> ids;
  private List<SimNode<ShardedStore<String, Long>>> nodes;

  @ParameterizedTest
  @ValueSource(longs = {2, 3})
  void no_acknowledged_write_is_lost_while_shards_move(long seed) {
    try (ShardCluster cluster = new ShardCluster(seed, 7).form(5, ShardOptions.forNodes(4))) {
      simulation = cluster.simulation;
      ids = cluster.ids;
      nodes = cluster.nodes;
      // The last node is never disturbed, so that its calls are answered.
      ShardedStore<String, Long> caller = nodes.get(6).service();
      for (int i = 0; i < COUNTERS; i++) {
        count(caller, i);
      }
      Random random = new Random(seed);
      TreeSet<NodeId> members = new TreeSet<>(ids.subList(0, 5));
      for (int step = 0; step < STEPS; step++) {
        disturb(random, members, caller);
      }
      simulation.run(Duration.ofSeconds(30));

      for (int i = 0; i < COUNTERS; i++) {
        // The counters keep running, and a read need not see a write that ends after it began.
        long before = confirmed[i];
        Optional<Versioned<Long>> found = simulation.await(caller.get("count-" + i), LIMIT);
        assertThat(found.orElseThrow().value()).isBetween(before, possible[i]);
        assertThat(confirmed[i]).as("writes of counter %s", i).isGreaterThan(10);
      }
    }
  }

  private void disturb(Random random, TreeSet<NodeId> members, ShardedStore<String, Long> caller) {
    SimNode<?> victim = nodes.get(random.nextInt(6));
    switch (random.nextInt(3)) {
      case 0 -> {
        victim.crash();
        simulation.run(Duration.ofMillis(random.nextInt(5_000)));
        victim.restart();
      }
      case 1 -> {
        simulation.network().isolate(victim.id());
        simulation.run(Duration.ofMillis(random.nextInt(5_000)));
        simulation.network().heal();
      }
      default -> {
        List<NodeId> others = new ArrayList<>(ids.subList(0, 6));
        others.removeAll(members);
        boolean grows = !others.isEmpty() && (members.size() < 4 || random.nextBoolean());
        NodeId changed = grows ? others.get(0) : members.first();
        CompletableFuture<Void> moved =
            grows ? caller.addMember(changed, LIMIT) : caller.removeMember(changed, LIMIT);
        if (grows) {
          members.add(changed);
        } else {
          members.remove(changed);
        }
        if (random.nextBoolean()) {
          victim.crash();
          simulation.run(Duration.ofSeconds(1));
          victim.restart();
        }
        simulation.await(moved, LIMIT);
      }
    }
    simulation.run(Duration.ofSeconds(2));
  }

  /** Increments a counter again and again, and records how far it may and must have come. */
  private void count(ShardedStore<String, Long> store, int counter) {
    String key = "count-" + counter;
    store
        .get(key)
        .thenCompose(found -> {
          long next = found.map(Versioned::value).orElse(0L) + 1;
          possible[counter] = Math.max(possible[counter], next);
          return (found.isEmpty()
                  ? store.putIfAbsent(key, next)
                  : store.compareAndSet(key, found.get().version(), next))
              .thenAccept(written ->
                  written.ifPresent(
                      version -> confirmed[counter] = Math.max(confirmed[counter], next)));
        })
        // A counter goes on after a failure: its next read shows what happened.
        .whenComplete((done, failure) ->
            nodes
                .get(6)
                .environment()
                .eventLoop("counts")
                .schedule(PAUSE_NANOS, () -> count(store, counter)));
  }
}
