package io.quorate.core.wal;

import static org.assertj.core.api.Assertions.assertThat;

import io.quorate.core.Environment;
import io.quorate.core.EventLoop;
import io.quorate.core.NodeId;
import io.quorate.core.sim.SimNode;
import io.quorate.core.sim.Simulation;
import io.quorate.core.storage.Storage;
import io.quorate.core.storage.StorageFile;
import java.nio.ByteBuffer;
import java.time.Duration;
import java.util.concurrent.atomic.AtomicLong;
import org.junit.jupiter.api.Test;

/** A killed process leaves files that its successor can read, but that are not durable yet. */
class UnsyncedFilesTest {
  private static final Duration SECOND = Duration.ofSeconds(1);
  private static final WalOptions OPTIONS = WalOptions.of("n1").withSegmentBytes(16 << 10);

  @Test
  void a_power_failure_loses_nothing_after_a_kill_during_the_preparation_of_a_segment() {
    for (int run = 0; run < 120; run++) {
      try (Simulation simulation = Simulation.seeded(run)) {
        SimNode<Environment> node = simulation.node(NodeId.of("n1"), own -> own);
        append(simulation, node, open(simulation, node), 10);
        node.kill();
        node.restart();
        leaveUnsynced(node, Segment.path("wal", 1));

        LogicalLog log = open(simulation, node);
        node.disk().crashAfter(1 + run % 30);
        long acknowledged = append(simulation, node, log, 30);
        assertThat(node.isRunning()).isFalse();

        node.restart();
        LogicalLog recovered = open(simulation, node);
        assertThat(recovered.nextIndex() - recovered.firstIndex())
            .isGreaterThanOrEqualTo(10 + acknowledged);
      }
    }
  }

  /** Creates a segment again, and stops before the syncs of its header and its name. */
  private static void leaveUnsynced(SimNode<Environment> node, String path) {
    byte[] bytes = node.disk().visible(path);
    Storage storage = node.environment().storage();
    storage.delete(path);
    storage.syncDirectory("wal");
    try (StorageFile file = storage.create(path)) {
      file.write(0, ByteBuffer.allocate(bytes.length));
      file.force(true);
      file.write(0, ByteBuffer.wrap(bytes, 0, SegmentHeader.BYTES));
    }
  }

  private static LogicalLog open(Simulation simulation, SimNode<Environment> node) {
    Environment environment = node.environment();
    return simulation.await(
        WriteAheadLog.open(environment, "wal", environment.eventLoop("log"), OPTIONS)
            .thenApply(wal -> wal.log(1)),
        SECOND.multipliedBy(60));
  }

  /** Appends entries one by one, and returns the number of acknowledged ones. */
  private static long append(
      Simulation simulation, SimNode<Environment> node, LogicalLog log, int count) {
    AtomicLong acknowledged = new AtomicLong();
    EventLoop loop = node.environment().eventLoop("log");
    for (int i = 0; i < count && node.isRunning(); i++) {
      loop.execute(
          () -> log.durable(log.append(new byte[1_000])).thenRun(acknowledged::incrementAndGet));
      simulation.run(SECOND);
    }
    return acknowledged.get();
  }
}
