package io.quorate.core.sim;

import static java.time.Duration.ofMillis;
import static java.time.Duration.ofSeconds;
import static org.assertj.core.api.Assertions.assertThat;
import static org.assertj.core.api.Assertions.assertThatIllegalArgumentException;

import io.quorate.core.Environment;
import io.quorate.core.NodeId;
import io.quorate.core.transport.Endpoint;
import io.quorate.core.transport.Handler;
import io.quorate.core.transport.Request;
import java.util.List;
import java.util.Map;
import java.util.TreeMap;
import java.util.concurrent.CompletableFuture;
import org.junit.jupiter.api.Test;

class GeographyTest {
  private static final NodeId A = NodeId.of("a");
  private static final NodeId B = NodeId.of("b");
  private static final NodeId C = NodeId.of("c");
  private static final NodeId D = NodeId.of("d");
  private static final int MEGABYTE = 1_000_000;

  private final Simulation simulation = Simulation.seeded(1);
  private final SimNetwork network = simulation.network().zone("us", A, B).zone("eu", C, D);
  private final Map<NodeId, Endpoint> endpoints = new TreeMap<>();

  GeographyTest() {
    for (NodeId id : List.of(A, B, C, D)) {
      Environment node = simulation.environment(id);
      Handler handler =
          new Handler() {
            @Override
            public void onRequest(Request request) {
              request.respond(new byte[0]);
            }
          };
      endpoints.put(id, node.transport().open("test", node.eventLoop("test"), handler));
    }
    for (NodeId from : endpoints.keySet()) {
      endpoints.keySet().stream().filter(to -> to != from).forEach(to -> millis(send(from, to, 0)));
    }
  }

  private CompletableFuture<byte[]> send(NodeId from, NodeId to, int bytes) {
    return endpoints.get(from).request(to, new byte[bytes], ofSeconds(30));
  }

  private long millis(CompletableFuture<?>... answers) {
    long beganNanos = simulation.nowNanos();
    simulation.await(CompletableFuture.allOf(answers), ofSeconds(30));
    return (simulation.nowNanos() - beganNanos) / 1_000_000;
  }

  @Test
  void a_node_knows_its_zone() {
    assertThat(simulation.node(C).environment().zone()).contains("eu");
    assertThat(simulation.environment(NodeId.of("elsewhere")).zone()).isEmpty();
  }

  @Test
  void only_requests_between_zones_take_the_round_trip() {
    network.roundTrip("us", "eu", ofMillis(80));

    assertThat(millis(send(A, C, 0))).isBetween(80L, 81L);
    assertThat(millis(send(D, B, 0))).isBetween(80L, 81L);
    assertThat(millis(send(A, B, 0))).isLessThan(2);
  }

  @Test
  void the_connections_of_a_node_share_its_bandwidth_in_each_direction() {
    network.bandwidth(A, 100_000_000);

    assertThat(millis(send(A, B, MEGABYTE), send(A, C, MEGABYTE))).isBetween(160L, 162L);
    assertThat(millis(send(B, A, MEGABYTE), send(C, A, MEGABYTE))).isBetween(160L, 162L);
    assertThat(millis(send(A, B, MEGABYTE), send(C, A, MEGABYTE))).isBetween(80L, 82L);
    assertThat(millis(send(B, C, MEGABYTE))).isBetween(8L, 10L);
  }

  @Test
  void the_connections_between_two_zones_share_their_line() {
    network.bandwidth("us", "eu", 100_000_000);

    assertThat(millis(send(A, C, MEGABYTE), send(B, D, MEGABYTE))).isBetween(160L, 162L);
    assertThat(millis(send(A, B, MEGABYTE))).isBetween(8L, 10L);
  }

  @Test
  void one_link_can_be_narrower_than_the_others() {
    network.bandwidth(A, B, 10_000_000);
    long before = network.sentBytes();

    assertThat(millis(send(B, A, MEGABYTE))).isBetween(800L, 802L);
    assertThat(millis(send(A, C, MEGABYTE))).isBetween(8L, 10L);
    assertThat(network.sentBytes() - before).isBetween(2L * MEGABYTE, 2L * MEGABYTE + 200);
  }

  @Test
  void a_packet_waits_for_its_own_connection_but_not_for_others() {
    network.bandwidth(100_000_000);
    CompletableFuture<byte[]> bulk = send(A, B, MEGABYTE);

    assertThat(millis(send(A, C, 100))).isLessThan(2);
    assertThat(millis(send(A, B, 100))).isGreaterThan(75);
    assertThat(bulk).isDone();
  }

  @Test
  void a_bandwidth_of_zero_is_refused_by_name() {
    assertThatIllegalArgumentException()
        .isThrownBy(() -> network.bandwidth(0))
        .withMessage("bitsPerSecond must be positive, was 0");
  }
}
