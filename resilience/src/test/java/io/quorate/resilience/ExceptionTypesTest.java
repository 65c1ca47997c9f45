package io.quorate.resilience;

import static org.assertj.core.api.Assertions.assertThat;
import static org.assertj.core.api.Assertions.assertThatThrownBy;

import io.quorate.resilience.balance.LoadBalancer;
import java.io.IOException;
import java.time.Duration;
import java.util.List;
import org.junit.jupiter.api.Test;

/** These tests compile only if the signatures keep the types of exceptions. */
class ExceptionTypesTest {
  private final Guard guard = Guard.named("ranker").build();

  private static String send(String url) throws IOException, InterruptedException {
    if (url.isEmpty()) {
      throw new InterruptedException();
    }
    throw new IOException(url);
  }

  private String read() throws IOException {
    return guard.call(() -> {
      throw new IOException("reset");
    });
  }

  private String guardedSend(String url) throws IOException, InterruptedException {
    return guard.callInterruptibly(() -> send(url));
  }

  private String balancedSend(String url) throws IOException, InterruptedException {
    try (LoadBalancer<String> replicas = LoadBalancer.of(List.of(url))) {
      return guard.callInterruptibly(replicas, target -> send(target));
    }
  }

  @Test
  void a_rejection_records_no_stack() {
    assertThatThrownBy(() -> guard.within(Deadline.after(Duration.ZERO)).call(() -> 1))
        .isInstanceOfSatisfying(
            GuardException.class,
            failure -> assertThat(failure.fillInStackTrace().getStackTrace()).isEmpty());
  }

  @Test
  void a_call_keeps_the_types_of_its_checked_exceptions() {
    assertThatThrownBy(this::read).isInstanceOf(IOException.class);
    assertThatThrownBy(() -> guardedSend("a")).isInstanceOf(IOException.class);
    assertThatThrownBy(() -> guardedSend("")).isInstanceOf(InterruptedException.class);
    assertThatThrownBy(() -> balancedSend("a")).isInstanceOf(IOException.class);
  }

  private static boolean wasSent(GuardException failure) {
    return switch (failure) {
      case RejectedException.CircuitOpen _,
          RejectedException.LimitExceeded _,
          RejectedException.DeadlineExceeded _,
          RejectedException.NoTarget _ ->
          false;
      case TimedOutException _, BadResultException _ -> true;
    };
  }

  @Test
  void a_switch_over_the_failures_of_a_guard_is_exhaustive() {
    assertThat(
            List.of(
                RejectedException.limitExceeded("memory"),
                new TimedOutException("ranker", false, 1),
                new BadResultException("ranker", 503)))
        .allMatch(failure -> wasSent(failure) == Retry.mayHaveBeenSent(failure))
        .allMatch(failure -> failure.getStackTrace().length == 0);
  }
}
