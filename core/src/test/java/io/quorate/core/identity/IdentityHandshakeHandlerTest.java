package io.quorate.core.identity;

import static org.assertj.core.api.Assertions.assertThat;

import io.quorate.core.Environment;
import io.quorate.core.NodeId;
import io.quorate.core.sim.SimNode;
import io.quorate.core.sim.Simulation;
import io.quorate.core.transport.Endpoint;
import io.quorate.core.transport.Handler;
import java.time.Duration;
import java.util.HexFormat;
import java.util.SplittableRandom;
import org.junit.jupiter.api.AfterEach;
import org.junit.jupiter.api.Test;

/** The format of the handshake above a user's transport. */
class IdentityHandshakeHandlerTest {
  private static final NodeId SERVER = NodeId.of("server");
  private static final String HELLO_OF_SHOP = "010473686f70";

  private final Simulation simulation = Simulation.seeded(1);
  private final Endpoint client;

  IdentityHandshakeHandlerTest() {
    simulation.node(SERVER, node -> new IdentityHandshakeHandler(node, node.transport(), "shop"));
    Environment caller = simulation.environment(NodeId.of("client"));
    caller.transport().setPeer(SERVER, SimNode.addressOf(SERVER));
    client =
        caller
            .transport()
            .open(IdentityHandshakeHandler.SERVICE, caller.eventLoop("test"), new Handler() {});
  }

  @AfterEach
  void close() {
    simulation.close();
  }

  private String answerTo(String hex) {
    return simulation.await(
        client
            .request(SERVER, HexFormat.of().parseHex(hex), Duration.ofSeconds(5))
            .handle((answer, failure) ->
                failure == null ? HexFormat.of().formatHex(answer) : failure.getMessage()),
        Duration.ofMinutes(1));
  }

  @Test
  void the_first_version_is_answered_and_other_versions_and_clusters_are_named() {
    assertThat(answerTo(HELLO_OF_SHOP)).isEqualTo(HELLO_OF_SHOP);
    assertThat(answerTo("020473686f70")).contains("version 2 is not supported");
    assertThat(answerTo("010462616e6b")).contains("another cluster", "bank");
  }

  @Test
  void damaged_requests_get_a_reason_and_leave_the_service_running() {
    SplittableRandom random = new SplittableRandom(1);
    for (int i = 0; i < 300; i++) {
      byte[] rest = new byte[random.nextInt(8)];
      random.nextBytes(rest);
      String request =
          HELLO_OF_SHOP.substring(0, 2 * random.nextInt(7)) + HexFormat.of().formatHex(rest);
      if (!request.equals(HELLO_OF_SHOP)) {
        assertThat(answerTo(request))
            .as(request)
            .containsAnyOf("not supported", "another cluster", "malformed handshake");
      }
    }
    assertThat(answerTo(HELLO_OF_SHOP)).isEqualTo(HELLO_OF_SHOP);
  }
}
