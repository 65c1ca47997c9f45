package io.quorate.replication.eventual;

import static org.assertj.core.api.Assertions.assertThatThrownBy;

import io.quorate.core.RefusedException;
import io.quorate.core.sim.SimNode;
import java.time.Duration;
import org.junit.jupiter.api.Test;

/** A handoff that no replica takes names the cause, instead of listing the possible ones. */
class HandoffFailureTest {
  @Test
  void a_replica_that_has_closed_the_store_is_named() {
    try (var cluster = EventualCluster.ofTexts(1, 2, 2)) {
      SimNode<?> peer = cluster.nodes.get(1);
      cluster.simulation.run(Duration.ofSeconds(10));
      cluster.await(cluster.store(0).put("key", "value"));
      cluster.store(1).close();
      cluster.simulation.run(Duration.ofSeconds(2));

      MemberStore<?, ?> store = (MemberStore<?, ?>) cluster.store(0);

      assertThatThrownBy(() -> cluster.await(store.handOffWrites()))
          .hasCauseInstanceOf(RefusedException.class)
          .hasMessageContaining("replica " + peer.id() + " has not opened the store");
    }
  }
}
