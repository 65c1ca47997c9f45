package io.quorate.core.transport.tcp;

import static org.assertj.core.api.Assertions.assertThat;

import io.quorate.core.Clock;
import io.quorate.core.transport.Address;
import java.io.IOException;
import java.nio.channels.ByteChannel;
import java.util.Random;
import java.util.concurrent.CompletableFuture;
import java.util.concurrent.atomic.AtomicBoolean;
import java.util.concurrent.atomic.AtomicLong;
import org.junit.jupiter.api.Test;

class WireListenerTest {
  private final AtomicLong nanos = new AtomicLong();
  private final AtomicBoolean down = new AtomicBoolean();
  private final CompletableFuture<Void> closed = new CompletableFuture<>();

  private final Clock clock =
      new Clock() {
        @Override
        public long monotonicNanos() {
          return nanos.get();
        }

        @Override
        public long wallMillis() {
          return 0;
        }
      };

  /** Its only server fails at once. */
  private final class Tunnel implements io.quorate.core.transport.Wire {
    @Override
    public Server listen(Address at) throws IOException {
      if (down.getAndSet(true)) {
        throw new IOException("no tunnel");
      }
      return new Server() {
        @Override
        public Address address() {
          return at;
        }

        @Override
        public ByteChannel accept() throws IOException {
          throw new IOException("the tunnel has dropped");
        }

        @Override
        public void close() {
          closed.complete(null);
        }
      };
    }

    @Override
    public ByteChannel connect(Address to) throws IOException {
      throw new IOException("no tunnel");
    }
  }

  @Test
  void a_server_that_cannot_be_replaced_is_reported_after_a_while() {
    WireListener listener =
        new WireListener(new Tunnel(), new Address("a", 1), clock, new Random(1));
    new Thread(() -> listener.run(connection -> {})).start();
    closed.join();
    assertThat(listener.whyNotListening()).isEmpty();
    nanos.addAndGet(11_000_000_000L);
    assertThat(listener.whyNotListening().orElseThrow()).contains("a:1", "the tunnel has dropped");
    listener.stop();
  }

  @Test
  void a_client_starts_on_a_wire_that_cannot_listen() {
    down.set(true);
    WireListener listener =
        new WireListener(new Tunnel(), new Address("a", 0), clock, new Random(1));
    listener.run(connection -> {});
    assertThat(listener.whyNotListening()).isEmpty();
  }
}
