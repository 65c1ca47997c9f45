package io.quorate.core.transport;

import static org.assertj.core.api.Assertions.assertThat;
import static org.assertj.core.api.Assertions.assertThatThrownBy;

import io.quorate.core.Environment;
import io.quorate.core.EnvironmentOptions;
import io.quorate.core.NodeId;
import java.nio.channels.ByteChannel;
import java.util.concurrent.CompletableFuture;
import java.util.concurrent.CountDownLatch;
import org.junit.jupiter.api.Tag;
import org.junit.jupiter.api.Test;

/** The whole contract of a transport, with TLS, on a user's wire. */
@Tag("slow")
class WireTransportTest extends TlsTransportTest {
  @Override
  protected Environment start(NodeId node, String cluster, TransportOptions options) {
    return super.start(node, cluster, options.withWire(new LoopbackWire()));
  }

  @Test
  void a_wire_that_is_not_local_needs_tls() {
    EnvironmentOptions plain = EnvironmentOptions.of(A, "test").withWire(new LoopbackWire());
    assertThatThrownBy(() -> Environment.real(plain))
        .hasMessageContaining("LoopbackWire is not local");
  }

  @Test
  void a_wire_that_hangs_while_it_connects_is_interrupted() {
    CompletableFuture<Void> interrupted = new CompletableFuture<>();
    Wire hanging =
        new LoopbackWire() {
          @Override
          public ByteChannel connect(Address address) {
            assertThatThrownBy(new CountDownLatch(1)::await)
                .isInstanceOf(InterruptedException.class);
            interrupted.complete(null);
            return null;
          }
        };
    try (Environment node = super.start(A, "test", options().withWire(hanging))) {
      assertThat(await(node.transport().meet(new Address("b", 1)))).isEmpty();
      assertThat(node.transport().failedVisits()).contains("b:1", "timed out");
      await(interrupted);
    }
  }
}
