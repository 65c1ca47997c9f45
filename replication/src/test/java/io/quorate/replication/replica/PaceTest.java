package io.quorate.replication.replica;

import static org.assertj.core.api.Assertions.assertThat;

import io.quorate.core.Environment;
import io.quorate.core.EventLoop;
import io.quorate.core.NodeId;
import io.quorate.core.sim.Simulation;
import io.quorate.core.sim.SimulationOptions;
import java.time.Duration;
import org.junit.jupiter.api.AfterEach;
import org.junit.jupiter.params.ParameterizedTest;
import org.junit.jupiter.params.provider.CsvSource;

class PaceTest {
  private static final int RATE = 1_000_000;
  private static final int PIECE_BYTES = 5_000;

  private final Simulation sim = Simulation.of(SimulationOptions.seeded(1).withBuggify(false));
  private final Environment node = sim.environment(NodeId.of("a"));
  private final EventLoop loop = node.eventLoop("move");
  private final Pace pace = new Pace(loop, node.clock(), RATE);
  private int bytes;

  @AfterEach
  void close() {
    sim.close();
  }

  @ParameterizedTest
  @CsvSource({"1,0,0", "1,4,0", "3,4,0", "1,0,60"})
  void transfers_share_the_rate_despite_their_own_work_and_earlier_rest(
      int transfers, int workMillis, int restSeconds) {
    sim.run(Duration.ofSeconds(restSeconds));

    for (int i = 0; i < transfers; i++) {
      loop.execute(() -> transfer(Duration.ofMillis(workMillis)));
    }
    sim.run(Duration.ofSeconds(1));

    assertThat(bytes).isBetween(RATE * 97 / 100, RATE * 103 / 100);
  }

  private void transfer(Duration work) {
    pace.spend(
        PIECE_BYTES,
        () -> {
          bytes += PIECE_BYTES;
          loop.schedule(work.toNanos(), () -> transfer(work));
        });
  }
}
