package io.quorate.core.identity;

import static org.assertj.core.api.Assertions.assertThat;

import io.quorate.core.NodeId;
import io.quorate.core.codec.ByteWriter;
import io.quorate.core.sim.Simulation;
import java.time.Duration;
import java.util.List;
import org.junit.jupiter.params.ParameterizedTest;
import org.junit.jupiter.params.provider.ValueSource;

/** A node with an empty directory that meets a stranger before it meets its own cluster. */
class FirstContactTest {
  private record Joining(boolean hasLog) implements Identity.Member {
    @Override
    public boolean hasLeader() {
      return false;
    }

    @Override
    public void stop(String reason) {
      throw new AssertionError(reason);
    }
  }

  private static String refusal(Identity identity, long cluster, boolean hasLeader) {
    ByteWriter out = new ByteWriter();
    ClusterId.CODEC.write(out, new ClusterId("", cluster, 0, 0));
    return identity.refusal(
        NodeId.of("n" + cluster), out.int8(hasLeader ? 1 : 0).toByteArray(), true);
  }

  @ParameterizedTest
  @ValueSource(booleans = {true, false})
  void the_node_turns_to_a_working_cluster_unless_the_first_has_given_it_a_log(boolean hasLog) {
    try (Simulation simulation = Simulation.seeded(1)) {
      NodeId self = NodeId.of("new");
      Identity identity =
          new Identity(
              self,
              simulation.environment(self).clock(),
              new Identity.Settings("shop", List.of(), 0));
      identity.join(new Joining(hasLog));

      assertThat(refusal(identity, 1, false)).isEmpty();
      assertThat(refusal(identity, 2, true)).contains("is of cluster");
      simulation.run(Duration.ofSeconds(20));

      assertThat(refusal(identity, 2, true).isEmpty()).isNotEqualTo(hasLog);
    }
  }
}
