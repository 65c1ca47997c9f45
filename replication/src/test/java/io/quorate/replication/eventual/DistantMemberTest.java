package io.quorate.replication.eventual;

import static org.assertj.core.api.Assertions.assertThat;

import io.quorate.core.sim.SimNode;
import java.time.Duration;
import java.util.Map;
import java.util.TreeMap;
import org.junit.jupiter.api.Test;

/** A member with a new disk receives its data over a long link. */
class DistantMemberTest {
  private static final int KEYS = 10_000;

  @Test
  void batches_of_keys_share_their_round_trips() {
    try (var cluster = EventualCluster.ofTexts(1, 2, 2)) {
      Map<String, String> entries = new TreeMap<>();
      for (int i = 0; i < KEYS; i++) {
        entries.put("k" + i, "v");
      }
      cluster.await(cluster.store(0).putAll(entries));
      SimNode<?> far = cluster.nodes.get(1);
      far.stop();
      far.wipe();
      cluster
          .simulation
          .network()
          .zone("near", cluster.ids.get(0))
          .zone("far", far.id())
          .roundTrip("near", "far", Duration.ofMillis(300))
          .bandwidth(100_000_000);
      far.restart();

      // One after the other, about 145 batches of two round trips each would take 87 s.
      cluster.simulation.run(Duration.ofSeconds(25));

      assertThat(cluster.await(cluster.store(1).count())).isEqualTo(KEYS);
    }
  }
}
