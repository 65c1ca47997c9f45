package io.quorate.replication.calls;

import static org.assertj.core.api.Assertions.assertThat;

import io.quorate.core.Clock;
import io.quorate.core.IndeterminateException;
import io.quorate.core.NodeId;
import io.quorate.core.transport.Endpoint;
import java.time.Duration;
import java.util.ArrayList;
import java.util.List;
import java.util.concurrent.CompletableFuture;
import org.junit.jupiter.api.Test;

class RequestsTest {
  private static final NodeId PEER = NodeId.of("b");

  private final List<Long> timeoutsSeconds = new ArrayList<>();
  private long nowNanos;

  private final Clock clock =
      new Clock() {
        @Override
        public long monotonicNanos() {
          return nowNanos;
        }

        @Override
        public long wallMillis() {
          throw new AssertionError("round trips do not depend on the wall clock");
        }
      };

  private final Endpoint endpoint =
      new Endpoint() {
        @Override
        public boolean send(NodeId to, byte[] payload) {
          throw new AssertionError("only requests are sent");
        }

        @Override
        public CompletableFuture<byte[]> request(NodeId to, byte[] payload, Duration timeout) {
          timeoutsSeconds.add(timeout.toSeconds());
          return new CompletableFuture<>();
        }

        @Override
        public boolean isWritable(NodeId to) {
          return true;
        }

        @Override
        public void close() {}
      };

  private final Requests requests = new Requests(endpoint, clock, Duration.ofSeconds(2));

  private CompletableFuture<byte[]> send() {
    return requests.send(PEER, new byte[0]);
  }

  private void failAfter(int seconds, List<CompletableFuture<byte[]>> open) {
    nowNanos += seconds * 1_000_000_000L;
    open.forEach(its -> its.completeExceptionally(new IndeterminateException("no answer")));
  }

  @Test
  void the_time_out_doubles_once_for_each_wait_and_starts_again_after_a_broken_connection() {
    failAfter(2, List.of(send(), send()));
    failAfter(4, List.of(send()));
    failAfter(1, List.of(send()));
    send();

    assertThat(timeoutsSeconds).containsExactly(2L, 2L, 4L, 8L, 2L);
  }
}
