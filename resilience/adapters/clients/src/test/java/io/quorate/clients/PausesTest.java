package io.quorate.clients;

import static org.assertj.core.api.Assertions.assertThat;

import io.quorate.resilience.Guard;
import io.quorate.resilience.Retry;
import io.quorate.resilience.Timer;
import io.quorate.resilience.balance.LoadBalancer;
import io.quorate.resilience.balance.Replica;
import java.net.URI;
import java.util.ArrayList;
import java.util.List;
import java.util.Optional;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.params.ParameterizedTest;
import org.junit.jupiter.params.provider.CsvSource;
import org.junit.jupiter.params.provider.ValueSource;

/** The pauses that servers ask for, and the errors that blame a request. */
class PausesTest {
  private static final URI A = URI.create("http://a");
  private static final URI B = URI.create("http://b");

  private final List<Long> delays = new ArrayList<>();
  private final Timer timer =
      new Timer() {
        @Override
        public Runnable schedule(long delayNanos, Runnable task) {
          return () -> {};
        }

        @Override
        public void sleep(long nanos) {
          delays.add(nanos);
        }
      };

  /** Calls {@code replicas}, which all answer alike; returns the number of attempts. */
  private int call(LoadBalancer<URI> replicas, int status, String retryAfter) {
    Guard guard = Guard.named("mail").time(() -> 0, timer).retry(Retry.idempotent(2)).build();
    CallPicker<URI> picker = new CallPicker<>(replicas);
    OpenResponseTracker<String> responses = new OpenResponseTracker<>(picker);
    List<URI> asked = new ArrayList<>();
    Guard.TargetWork<URI, String, FailedResponse> work =
        replica -> {
          asked.add(replica);
          return responses.add(replica, "", status, Optional.of(retryAfter), () -> {});
        };
    try {
      guard.call(picker, work);
    } catch (FailedResponse failed) {
      assertThat(failed.status()).isEqualTo(status);
    }
    return asked.size();
  }

  @Test
  void the_only_replica_is_left_alone_for_as_long_as_it_asks() {
    assertThat(call(LoadBalancer.of(List.of(A)), 429, " 2")).isEqualTo(2);
    assertThat(delays).containsExactly(2_000_000_000L);
  }

  @ParameterizedTest
  @ValueSource(strings = {"11", "Tue, 31 Dec 2999 23:59:59 GMT"})
  void a_pause_beyond_the_cap_ends_the_call(String pause) {
    assertThat(call(LoadBalancer.of(List.of(A)), 429, pause)).isEqualTo(1);
  }

  @Test
  void another_replica_is_asked_at_once_and_other_text_is_ignored() {
    assertThat(call(LoadBalancer.of(List.of(A, B)), 503, "60")).isEqualTo(2);
    assertThat(call(LoadBalancer.of(List.of(A)), 503, "soon")).isEqualTo(2);
    assertThat(delays).allMatch(nanos -> nanos < 100_000_000);
  }

  @ParameterizedTest
  @CsvSource({"200, true", "404, false"})
  void only_a_real_answer_teaches_the_balancer_a_latency(int status, boolean learned) {
    LoadBalancer<URI> replicas =
        LoadBalancer.<URI>builder().time(() -> 0, timer).build(List.of(Replica.of(A)));

    call(replicas, status, "");

    assertThat(replicas.stats().replicas().get(0).latencyNanos() > 0).isEqualTo(learned);
  }
}
