package io.quorate.examples.distance;

import static org.assertj.core.api.Assertions.assertThat;

import io.quorate.consensus.raft.Raft;
import io.quorate.consensus.store.ConsistentStore;
import io.quorate.core.Environment;
import io.quorate.core.codec.Codec;
import io.quorate.core.scale.Scale;
import io.quorate.core.sim.SimNode;
import io.quorate.core.sim.Simulation;
import io.quorate.core.sim.SimulationOptions;
import java.time.Duration;
import java.util.List;
import java.util.random.RandomGenerator;
import org.junit.jupiter.api.Tag;
import org.junit.jupiter.api.Test;

/** A group in three regions needs no tuning. */
@Tag("campaign")
class QuietDayTest {
  private static final Duration LIMIT = Duration.ofMinutes(1);
  private static final Duration LENGTH = Duration.ofHours(Scale.of(2, 24));

  private static ConsistentStore<String, byte[]> open(Environment node) {
    return ConsistentStore.open(Raft.open(node), "store", Layout.NODES, Codec.STRING, Codec.BYTES);
  }

  @Test
  void hours_of_work_and_rest_pass_without_an_election() {
    SimulationOptions options =
        SimulationOptions.seeded(1).withBuggify(false).withMaxEvents(200_000_000);
    try (Simulation sim = Simulation.of(options)) {
      SimulatedWorld.arrange(sim, Layout.threeRegions());
      List<ConsistentStore<String, byte[]>> stores =
          Layout.NODES.stream()
              .map(id -> sim.node(id, QuietDayTest::open))
              .map(SimNode::service)
              .toList();
      sim.await(stores.get(0).put("key", new byte[1]), LIMIT);
      long term = stores.get(0).node().status().term();

      RandomGenerator random = sim.random("work");
      while (sim.nowNanos() < LENGTH.toNanos()) {
        int bytes = random.nextInt(100) == 0 ? 500_000 : 100;
        sim.await(stores.get(random.nextInt(3)).put("key", new byte[bytes]), LIMIT);
        sim.await(stores.get(random.nextInt(3)).get("key"), LIMIT);
        sim.run(Duration.ofMillis(random.nextInt(random.nextBoolean() ? 600 : 60_000)));
      }

      assertThat(stores).allMatch(store -> store.node().status().term() == term);
    }
  }
}
