package io.quorate.examples.distance;

import static org.assertj.core.api.Assertions.assertThat;

import java.io.IOException;
import java.io.UncheckedIOException;
import java.net.InetAddress;
import java.net.ServerSocket;
import java.net.Socket;
import java.time.Duration;
import java.util.SplittableRandom;
import java.util.concurrent.CompletableFuture;
import org.junit.jupiter.api.Test;

class DelayProxyTest {
  @Test
  void a_line_delays_by_half_a_round_trip_and_by_the_bytes_that_wait() {
    DelayLine line = DelayLine.of(Duration.ofMillis(100), 8_000_000);
    long nowNanos = System.nanoTime();

    assertThat(line.pass(nowNanos, 1_000) - nowNanos).isEqualTo(51_000_000);
    assertThat(line.pass(nowNanos, 600_000) - nowNanos).isEqualTo(651_000_000);
    assertThat(line.busyNanos(nowNanos)).isPositive();
  }

  @Test
  void a_short_narrow_line_delivers_a_burst_in_small_chunks() {
    assertThat(DelayLine.of(Duration.ofMillis(1), 100_000_000).chunkBytes())
        .isBetween(1_500, 3_000);
    assertThat(DelayLine.of(Duration.ofMillis(1)).chunkBytes()).isEqualTo(Integer.MAX_VALUE);
  }

  @Test
  void all_bytes_arrive_in_order_before_the_end_of_the_connection() throws IOException {
    byte[] bytes = new byte[1 << 20];
    new SplittableRandom(1).nextBytes(bytes);
    InetAddress loopback = InetAddress.getByName("127.0.0.1");
    DelayLine there = DelayLine.of(Duration.ofMillis(10), 1_000_000_000);
    try (DelayProxy proxy = new DelayProxy();
        ServerSocket server = new ServerSocket(0, 1, loopback)) {
      int port =
          proxy.open(server.getLocalPort(), there, DelayLine.of(Duration.ZERO)).address().port();
      CompletableFuture<Void> sent = CompletableFuture.runAsync(() -> send(loopback, port, bytes));

      try (Socket accepted = server.accept()) {
        assertThat(accepted.getInputStream().readAllBytes()).isEqualTo(bytes);
      }
      sent.join();
      assertThat(there.bytes()).isEqualTo(bytes.length);
    }
  }

  private static void send(InetAddress host, int port, byte[] bytes) {
    try (Socket socket = new Socket(host, port)) {
      socket.getOutputStream().write(bytes);
    } catch (IOException e) {
      throw new UncheckedIOException(e);
    }
  }
}
