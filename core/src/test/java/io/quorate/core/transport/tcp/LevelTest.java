package io.quorate.core.transport.tcp;

import static org.assertj.core.api.Assertions.assertThat;
import static org.assertj.core.api.Assertions.assertThatThrownBy;

import io.quorate.core.Clock;
import io.quorate.core.EventLoop;
import io.quorate.core.MetricsRegistry;
import io.quorate.core.NodeId;
import io.quorate.core.RefusedException;
import io.quorate.core.transport.Address;
import io.quorate.core.transport.Endpoint;
import io.quorate.core.transport.Handler;
import io.quorate.core.transport.Request;
import io.quorate.core.transport.TransportOptions;
import io.quorate.core.transport.rpc.EndpointCarrier;
import io.quorate.core.transport.rpc.NetworkNode;
import io.quorate.core.transport.rpc.PeerGate;
import java.net.ServerSocket;
import java.net.Socket;
import java.nio.charset.StandardCharsets;
import java.time.Duration;
import java.util.ArrayList;
import java.util.List;
import java.util.Random;
import java.util.concurrent.CompletableFuture;
import java.util.concurrent.TimeUnit;
import org.junit.jupiter.api.AfterEach;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.params.ParameterizedTest;
import org.junit.jupiter.params.provider.ValueSource;

/** Tests that two nodes use the newest protocol version that both speak. */
class LevelTest {
  private static final NodeId A = NodeId.of("a");
  private static final NodeId B = NodeId.of("b");
  private static final String STEP =
      ". From 0.3.0 or earlier, upgrade all nodes to 0.4.0 first, or stop all nodes";
  private static final Duration LONG = Duration.ofMinutes(1);
  private static final byte[] HELLO = "hello".getBytes(StandardCharsets.US_ASCII);
  private static final Clock CLOCK =
      new Clock() {
        @Override
        public long monotonicNanos() {
          return System.nanoTime();
        }

        @Override
        public long wallMillis() {
          return System.currentTimeMillis();
        }
      };

  private final List<Node> nodes = new ArrayList<>();

  /** A node that speaks all versions up to its own, with a service that echoes. */
  private final class Node {
    private final NettyLoops loops;
    private final TransportBackgroundExecutor background;
    private final TcpTransport transport;
    private final Endpoint endpoint;

    private Node(NodeId id, int version, Address listen) {
      loops = new NettyLoops("level-" + id + "-", 1, System::nanoTime);
      background = new TransportBackgroundExecutor("level-" + id + "-background");
      transport =
          new TcpTransport(
              new NetworkNode(
                  id, "test", 1, CLOCK, new MetricsRegistry(), new Random(1), new PeerGate() {}),
              TransportOptions.defaults().withListen(listen),
              loops,
              background,
              version);
      EventLoop loop = loops.named("svc");
      endpoint =
          transport.open(
              "svc",
              loop,
              new Handler() {
                @Override
                public void onRequest(Request request) {
                  request.respond(request.payload());
                }
              });
      nodes.add(this);
    }

    private void close() {
      transport.close();
      background.close();
      loops.close();
    }
  }

  @AfterEach
  void close() {
    nodes.forEach(Node::close);
  }

  @Test
  void it_is_the_lower_of_the_newest_that_each_speaks_and_follows_who_answers() throws Exception {
    Node a = new Node(A, 6, new Address("127.0.0.1", 0));
    Node b = new Node(B, 5, new Address("127.0.0.1", 0));
    a.transport.setPeer(B, b.transport.address());
    assertThat(a.endpoint.level(B)).as("nobody has answered yet").isEqualTo(4);

    assertThat(ask(a, B)).isEqualTo(HELLO);
    assertThat(a.endpoint.level(B)).isEqualTo(5);

    Address address = b.transport.address();
    b.close();
    new Node(B, 4, address);
    // Requests are refused until the older node has been found.
    CompletableFuture<byte[]> answer = a.endpoint.request(B, HELLO, LONG);
    while (answer.handle((bytes, failure) -> failure != null).get(1, TimeUnit.MINUTES)) {
      answer = a.endpoint.request(B, HELLO, LONG);
    }
    assertThat(a.endpoint.level(B)).isEqualTo(4);
  }

  @Test
  void a_released_node_is_greeted_in_its_own_version() throws Exception {
    try (ServerSocket server = RawPeer.listen()) {
      Node a = new Node(A, 5, new Address("127.0.0.1", 0));
      a.transport.setPeer(B, new Address("127.0.0.1", server.getLocalPort()));
      CompletableFuture<byte[]> answer = a.endpoint.request(B, HELLO, LONG);

      try (RawPeer released = RawPeer.accept(server, "b")) {
        long id = released.read(Frame.REQUEST).id();
        assertThat(a.endpoint.level(B)).isEqualTo(4);
        released.send(Wire.about(Frame.RESPONSE, id, HELLO));
        assertThat(answer.get(1, TimeUnit.MINUTES)).isEqualTo(HELLO);
      }
    }
  }

  @ParameterizedTest
  @ValueSource(ints = {1, 2, 3})
  void an_old_node_that_dials_is_refused_with_the_upgrade_step(int newest) throws Exception {
    Node a = new Node(A, EndpointCarrier.NEWEST_LEVEL, new Address("127.0.0.1", 0));
    try (Socket socket = new Socket("127.0.0.1", a.transport.address().port())) {
      socket.getOutputStream().write(Wire.MAGIC);
      socket.getOutputStream().write(Wire.hello(1, newest, 0, "test", "b", 1, 1 << 20, 7, 0));

      assertThat(new String(socket.getInputStream().readAllBytes(), StandardCharsets.ISO_8859_1))
          .contains("versions 1 to " + newest + " are not supported; this node speaks 4 to ")
          .endsWith(STEP);
    }
  }

  @Test
  void a_call_to_an_old_node_is_refused_with_the_upgrade_step() throws Exception {
    try (ServerSocket server = RawPeer.listen()) {
      Node a = new Node(A, EndpointCarrier.NEWEST_LEVEL, new Address("127.0.0.1", 0));
      a.transport.setPeer(B, new Address("127.0.0.1", server.getLocalPort()));
      CompletableFuture<byte[]> answer = a.endpoint.request(B, HELLO, LONG);
      try (Socket old = server.accept()) {
        String refusal = "protocol versions 4 to 4 are not supported; this node speaks 1 to 3";
        old.getOutputStream().write(Wire.MAGIC);
        old.getOutputStream()
            .write(Wire.frame(((char) Frame.REFUSED + refusal).getBytes(StandardCharsets.UTF_8)));

        assertThatThrownBy(() -> answer.get(1, TimeUnit.MINUTES))
            .hasCauseInstanceOf(RefusedException.class)
            .hasMessageContaining(refusal + STEP);
      }
    }
  }

  private static byte[] ask(Node from, NodeId to) throws Exception {
    return from.endpoint.request(to, HELLO, LONG).get(1, TimeUnit.MINUTES);
  }
}
