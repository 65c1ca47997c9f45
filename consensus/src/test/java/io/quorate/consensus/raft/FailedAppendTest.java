package io.quorate.consensus.raft;

import static io.quorate.consensus.raft.CounterCluster.LIMIT;
import static org.assertj.core.api.Assertions.assertThat;

import io.quorate.core.IndeterminateException;
import io.quorate.core.sim.Simulation;
import java.time.Duration;
import java.util.concurrent.CompletableFuture;
import java.util.concurrent.atomic.AtomicInteger;
import org.junit.jupiter.api.Test;

/** A leader sends entries before it writes them, so followers can commit a failed append. */
class FailedAppendTest {
  private static final long AMOUNT = 100;

  @Test
  void a_command_that_was_sent_before_its_append_failed_is_not_refused() {
    int committedAfterFailedAppend = 0;
    for (int seed = 1; seed <= 3; seed++) {
      for (int events = 0; events < 15; events++) {
        committedAfterFailedAppend += commitsFailedAppend(seed, events) ? 1 : 0;
      }
    }
    assertThat(committedAfterFailedAppend).isPositive();
  }

  /** Submits a second command so many events after the command whose sync will fail. */
  private static boolean commitsFailedAppend(long seed, int events) {
    try (CounterCluster cluster =
        new CounterCluster(Simulation.seeded(seed), 3, RaftOptions.defaults())) {
      int leader = cluster.nodes.indexOf(cluster.awaitLeader());
      cluster.add(leader, 1);
      cluster.simulation.run(Duration.ofMillis(20));
      cluster.nodes.get(leader).disk().failNextSync();
      CompletableFuture<Long> first = cluster.counter(leader).submit(1L);
      AtomicInteger left = new AtomicInteger(events);
      cluster.simulation.runUntil(() -> left.getAndDecrement() <= 0, LIMIT);
      CompletableFuture<Long> second = cluster.counter(leader).submit(AMOUNT);
      cluster.simulation.runUntil(() -> first.isDone() && second.isDone(), LIMIT);

      Throwable failure = second.handle((value, error) -> error).join();
      if (failure == null || cluster.add((leader + 1) % 3, 0) < AMOUNT) {
        return false;
      }
      assertThat(failure).isInstanceOf(IndeterminateException.class);
      return failure.getMessage().contains("cannot append to the log");
    }
  }
}
