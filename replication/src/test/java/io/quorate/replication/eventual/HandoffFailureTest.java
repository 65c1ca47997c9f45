package io.quorate.replication.eventual;

import static org.assertj.core.api.Assertions.assertThatThrownBy;

import io.quorate.core.Environment;
import io.quorate.core.RefusedException;
import io.quorate.core.sim.SimNode;
import io.quorate.core.transport.Handler;
import java.time.Duration;
import org.junit.jupiter.params.ParameterizedTest;
import org.junit.jupiter.params.provider.CsvSource;

/** A handoff that no replica takes names the cause, instead of listing the possible ones. */
class HandoffFailureTest {
  @ParameterizedTest
  @CsvSource({
    "2, false, has not opened the store",
    "1, false, has not opened the store",
    "1, true, runs an older release"
  })
  void a_closed_store_differs_from_an_older_release(int level, boolean isOpen, String cause) {
    try (var cluster = EventualCluster.ofTexts(1, 2, 2)) {
      SimNode<?> peer = cluster.nodes.get(1);
      peer.kill();
      peer.speaks(1, level);
      peer.restart();
      cluster.simulation.run(Duration.ofSeconds(10));
      cluster.await(cluster.store(0).put("key", "value"));
      cluster.store(1).close();
      cluster.simulation.run(Duration.ofSeconds(2));
      if (isOpen) {
        // Older releases have the repair service alone.
        Environment node = peer.environment();
        node.transport().open("eventual-repair", node.eventLoop("test"), Handler.NONE);
      }

      MemberStore<?, ?> store = (MemberStore<?, ?>) cluster.store(0);

      assertThatThrownBy(() -> cluster.await(store.handOffWrites()))
          .hasCauseInstanceOf(RefusedException.class)
          .hasMessageContaining("replica " + peer.id() + " " + cause);
    }
  }
}
