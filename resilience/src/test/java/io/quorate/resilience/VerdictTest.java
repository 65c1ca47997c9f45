package io.quorate.resilience;

import static org.assertj.core.api.Assertions.assertThat;
import static org.assertj.core.api.Assertions.assertThatThrownBy;

import io.quorate.resilience.balance.LoadBalancer;
import io.quorate.resilience.balance.Policy;
import io.quorate.resilience.balance.Replica;
import java.io.IOException;
import java.net.ConnectException;
import java.net.http.HttpConnectTimeoutException;
import java.time.Duration;
import java.util.ArrayList;
import java.util.List;
import java.util.concurrent.CompletableFuture;
import java.util.concurrent.atomic.AtomicBoolean;
import java.util.concurrent.atomic.AtomicInteger;
import org.junit.jupiter.api.Test;

/** Tests refusals by a target, discarded results, and guards within guards. */
class VerdictTest {
  private final FakeClock clock = new FakeClock();
  private final List<Response> responses = new ArrayList<>();

  private final class Response implements AutoCloseable {
    final int status;
    int closes;

    Response(int status) {
      assertThat(responses).as("closed before the next attempt").allMatch(r -> r.closes == 1);
      this.status = status;
      responses.add(this);
    }

    @Override
    public void close() {
      closes++;
    }
  }

  private Guard.Builder guard() {
    return Guard.named("ranker")
        .time(clock, clock)
        .retry(Retry.idempotent(3).withBackoff((attempt, unit) -> 0))
        .classify((result, error) ->
            result instanceof Response response && response.status >= 500
                ? Outcome.FAILURE
                : Outcome.Classifier.standard().of(result, error));
  }

  @Test
  void an_ignored_result_reaches_the_caller_and_frees_its_replica() {
    Guard guard = guard().classify((result, error) -> Outcome.IGNORED).build();
    LoadBalancer<String> replicas = LoadBalancer.of(List.of("a", "b"));
    Guard.TargetWork<String, Integer, RuntimeException> lookup = replica -> 404;
    CompletableFuture<Integer> answer = new CompletableFuture<>();

    assertThat(guard.call(replicas, lookup)).isEqualTo(404);
    CompletableFuture<Integer> call = guard.callAsync(replicas, (replica, attempt) -> answer);
    answer.complete(404);

    assertThat(call).isCompletedWithValue(404);
    assertThat(replicas.stats().inFlight()).isZero();
  }

  @Test
  void only_the_response_that_the_caller_receives_stays_open() {
    Guard guard = guard().build();
    assertThat(guard.call(() -> new Response(503)).closes).isZero();
    assertThat(responses).hasSize(3);

    responses.clear();
    CompletableFuture<Response> call =
        guard.callAsync(attempt -> CompletableFuture.completedFuture(new Response(503)));
    assertThat(call.join().closes).isZero();
    assertThat(responses).hasSize(3);
    assertThat(Verdict.of(call)).isEqualTo(Verdict.FAILED);

    responses.clear();
    assertThat(guard.<Object, RuntimeException>call(() -> new Response(503), failure -> "cached"))
        .isEqualTo("cached");
    assertThat(responses).hasSize(3).allMatch(response -> response.closes == 1);
  }

  @Test
  void an_invalid_request_is_not_retried() {
    Guard guard = Guard.named("ranker").time(clock, clock).retry(Retry.idempotent(3)).build();
    CompletableFuture<String> call =
        guard.callAsync(
            attempt -> CompletableFuture.failedFuture(new IllegalArgumentException("shape")));
    assertThat(guard.stats().retries()).isZero();
    assertThat(Verdict.of(call)).isEqualTo(Verdict.INVALID);
  }

  @Test
  void a_closed_response_is_never_returned() {
    Guard guard = guard().build();
    assertThatThrownBy(() ->
            guard.call(attempt -> {
              if (attempt.number() > 1) {
                throw new ConnectException();
              }
              return new Response(503);
            }))
        .isInstanceOf(BadResultException.class);
  }

  @Test
  void a_response_that_comes_too_late_is_closed() {
    Guard guard = guard().deadline(Duration.ofSeconds(1)).build();
    assertThatThrownBy(() ->
            guard.call(() -> {
              clock.advance(Duration.ofSeconds(2));
              return new Response(200);
            }))
        .isInstanceOf(TimedOutException.class);
    assertThat(responses).singleElement().matches(response -> response.closes == 1);
  }

  @Test
  void a_refusal_by_one_replica_sends_the_call_to_another_and_lowers_its_share() {
    for (boolean isAsync : new boolean[] {false, true}) {
      LoadBalancer<String> balancer =
          LoadBalancer.<String>builder()
              .clock(clock)
              .policy(Policy.roundRobin())
              .build(List.of(Replica.of("full"), Replica.of("b"), Replica.of("c")));
      Guard guard = guard().retry(Retry.ifNotSent(2).withBackoff((attempt, unit) -> 0)).build();
      AtomicInteger refusals = new AtomicInteger();
      Guard.TargetWork<String, String, RuntimeException> work =
          replica -> {
            if (replica.equals("full")) {
              refusals.incrementAndGet();
              throw RejectedException.limitExceeded("queue");
            }
            return "answer";
          };
      for (int i = 0; i < 300; i++) {
        assertThat(
                isAsync
                    ? guard
                        .callAsync(
                            balancer,
                            (replica, attempt) ->
                                CompletableFuture.completedFuture(work.call(replica)))
                        .join()
                    : guard.call(balancer, work))
            .isEqualTo("answer");
      }
      assertThat(refusals).hasValue(5);
    }
  }

  @Test
  void an_outer_time_out_stays_in_force_after_an_inner_one_in_either_order() {
    for (int innerSeconds : new int[] {1, 3}) {
      Guard outer = Guard.named("outer").time(clock, clock).timeout(Duration.ofSeconds(2)).build();
      Guard inner =
          Guard.named("inner").time(clock, clock).timeout(Duration.ofSeconds(innerSeconds)).build();
      AtomicBoolean stillInterrupted = new AtomicBoolean();
      assertThatThrownBy(() ->
              outer.run(() -> {
                assertThatThrownBy(() ->
                        inner.run(() -> {
                          for (int i = 0; i < 4; i++) {
                            clock.advance(Duration.ofSeconds(1));
                            if (innerSeconds == 3) {
                              Thread.interrupted();
                            }
                          }
                        }))
                    .isInstanceOf(TimedOutException.class);
                stillInterrupted.set(Thread.currentThread().isInterrupted());
              }))
          .isInstanceOf(TimedOutException.class);

      assertThat(Thread.interrupted()).isFalse();
      assertThat(stillInterrupted).isTrue();
    }
  }

  @Test
  void an_interrupt_during_the_pause_before_a_retry_skips_the_fallback() {
    Guard guard =
        guard()
            .retry(
                Retry.idempotent(3)
                    .withBackoff((attempt, unit) -> {
                      Thread.currentThread().interrupt();
                      return 1_000_000;
                    }))
            .build();
    Guard.Work<String, IOException> failing =
        () -> {
          throw new IOException("reset");
        };
    try {
      assertThatThrownBy(() -> guard.call(failing, failure -> "fallback")).hasMessage("reset");
    } finally {
      assertThat(Thread.interrupted()).isTrue();
    }
  }

  @Test
  void exhausted_retries_are_not_retried_inside_a_wrapper() {
    Guard outer = guard().build();
    Guard inner = guard().build();
    AtomicInteger attempts = new AtomicInteger();
    Guard.Action<IOException> failing =
        () -> {
          throw new IOException("attempt " + attempts.incrementAndGet());
        };
    assertThatThrownBy(() ->
            outer.run(() -> {
              try {
                inner.run(failing);
              } catch (IOException e) {
                throw new IllegalStateException("no ranking", e);
              }
            }))
        .hasMessage("no ranking");
    assertThat(attempts).hasValue(3);
  }

  @Test
  void a_time_out_while_an_http_client_connects_is_a_time_out() {
    assertThat(Verdict.of(Outcome.FAILURE, new HttpConnectTimeoutException("late")))
        .isEqualTo(Verdict.TIMED_OUT);
  }
}
