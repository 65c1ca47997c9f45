package io.quorate.core.transport.tcp;

import static org.assertj.core.api.Assertions.assertThat;

import io.quorate.core.NodeId;
import io.quorate.core.sim.Simulation;
import java.time.Duration;
import java.util.stream.IntStream;
import org.junit.jupiter.api.Test;

class TransportWarningLogTest {
  @Test
  void the_loss_of_many_peers_is_logged_for_a_few_of_them_each_minute() {
    try (Simulation simulation = Simulation.seeded(1)) {
      TransportWarningLog warnings =
          new TransportWarningLog(simulation.environment(NodeId.of("a")).clock());

      assertThat(IntStream.range(0, 2_000).filter(i -> warnings.isDue("unreachable", "n" + i)))
          .hasSize(TransportWarningLog.MAX_PER_CAUSE);
      assertThat(warnings.isDue("another cause", "n1")).isTrue();
      simulation.run(Duration.ofMinutes(1));
      assertThat(warnings.isDue("unreachable", "n1999")).isTrue();
    }
  }
}
