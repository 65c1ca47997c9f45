package io.quorate.core.remote;

import static org.assertj.core.api.Assertions.assertThat;

import io.quorate.core.Clock;
import io.quorate.core.IndeterminateException;
import io.quorate.core.NodeId;
import io.quorate.core.OperationException;
import io.quorate.core.RefusedException;
import io.quorate.core.transport.failure.PeerRefusedException;
import java.time.Duration;
import java.util.ArrayList;
import java.util.List;
import java.util.concurrent.CompletableFuture;
import org.junit.jupiter.api.Test;

class RequestTimeoutsTest {
  private static final NodeId PEER = NodeId.of("b");
  private static final OperationException LOST = new IndeterminateException("no answer");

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

  private final RequestTimeouts timeouts = new RequestTimeouts(clock, Duration.ofSeconds(2));

  /** Sends {@code count} requests together, which all fail after {@code seconds}. */
  private void fail(int count, int seconds, OperationException failure) {
    CompletableFuture<byte[]> open = new CompletableFuture<>();
    for (int i = 0; i < count; i++) {
      timeouts.ask(
          PEER,
          timeout -> {
            timeoutsSeconds.add(timeout.toSeconds());
            return open;
          });
    }
    nowNanos += seconds * 1_000_000_000L;
    open.completeExceptionally(failure);
  }

  @Test
  void the_time_out_doubles_once_for_each_wait_and_starts_again_after_a_broken_connection() {
    fail(2, 2, LOST);
    fail(1, 4, LOST);
    fail(1, 1, LOST);
    fail(1, 1, LOST);

    assertThat(timeoutsSeconds).containsExactly(2L, 2L, 4L, 8L, 2L);
  }

  @Test
  void a_request_that_never_left_does_not_lengthen_the_time_out() {
    fail(1, 2, new RefusedException("not connected yet"));

    assertThat(timeouts.timeoutNanos(PEER)).isEqualTo(2_000_000_000L);
  }

  @Test
  void a_slow_refusal_measures_the_round_trip_and_does_not_count_as_slow() {
    fail(1, 2, LOST);
    fail(1, 3, new PeerRefusedException("no such store"));

    assertThat(timeouts.timeoutNanos(PEER)).isGreaterThan(3_000_000_000L);
    assertThat(timeouts.mayBeSlow(PEER)).isFalse();
  }

  @Test
  void the_shortest_round_trip_is_kept_until_the_connection_breaks() {
    fail(1, 1, new PeerRefusedException("busy"));
    fail(1, 2, new PeerRefusedException("busy"));
    assertThat(timeouts.shortestNanos(PEER)).isEqualTo(1_000_000_000L);

    fail(1, 0, LOST);
    assertThat(timeouts.shortestNanos(PEER)).isZero();
  }
}
