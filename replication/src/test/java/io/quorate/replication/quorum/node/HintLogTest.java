package io.quorate.replication.quorum.node;

import static org.assertj.core.api.Assertions.assertThat;

import io.quorate.core.Environment;
import io.quorate.core.EventLoop;
import io.quorate.core.NodeId;
import io.quorate.core.sim.SimNode;
import io.quorate.core.sim.Simulation;
import io.quorate.replication.Tag;
import io.quorate.replication.local.LocalOptions;
import io.quorate.replication.local.store.Cell;
import io.quorate.replication.local.store.Key;
import io.quorate.replication.local.store.LocalStore;
import java.time.Duration;
import org.junit.jupiter.api.Test;

class HintLogTest {
  private static final Duration SECOND = Duration.ofSeconds(1);

  @Test
  void a_hint_that_the_disk_cannot_delete_may_be_acknowledged_twice() {
    try (Simulation simulation = Simulation.seeded(1)) {
      NodeId target = NodeId.of("b");
      Key key = new Key(new byte[1]);
      Tag tag = new Tag(1, target, 1);
      SimNode<Environment> node = simulation.node(NodeId.of("a"), environment -> environment);
      EventLoop loop = node.environment().eventLoop("hints");
      LocalStore store =
          simulation.await(
              LocalStore.open(node.environment(), loop, LocalOptions.in("hints")), SECOND);
      HintLog hints = new HintLog(store, 10, () -> true);
      node.disk().failNextSync();
      loop.execute(() -> hints.keep(target, key, Cell.tombstone(tag)));
      simulation.run(SECOND);

      loop.execute(() -> hints.delivered(target, key, tag));
      loop.execute(() -> hints.delivered(target, key, tag));
      simulation.run(SECOND);

      assertThat(store.size()).isOne();
      assertThat(hints.count()).isZero();
      assertThat(hints.targets()).isEmpty();
    }
  }
}
