package io.quorate.examples;

import static io.quorate.core.OperationException.hadNoEffect;
import static org.assertj.core.api.Assertions.assertThat;
import static org.assertj.core.api.Assertions.catchThrowable;

import io.quorate.core.IndeterminateException;
import io.quorate.core.OperationException;
import io.quorate.core.RefusedException;
import io.quorate.core.codec.MalformedException;
import io.quorate.core.storage.StorageException;
import io.quorate.replication.training.TrainingException;
import io.quorate.resilience.Backoff;
import io.quorate.resilience.Guard;
import io.quorate.resilience.RejectedException;
import io.quorate.resilience.Retry;
import io.quorate.resilience.TimedOutException;
import java.time.Duration;
import java.util.List;
import java.util.concurrent.CompletableFuture;
import java.util.concurrent.CompletionException;
import java.util.concurrent.atomic.AtomicInteger;
import org.junit.jupiter.api.Test;

/** One question tells for the failures of all modules whether a retry is safe. */
class FailureConventionTest {
  /** The failure as it is, and as the methods of a future report it. */
  private static List<Throwable> formsOf(Throwable failure) {
    CompletableFuture<Void> future = CompletableFuture.<Void>failedFuture(failure).copy();
    return List.of(failure, catchThrowable(future::join), catchThrowable(future::get));
  }

  @Test
  void refusals_of_stores_and_guards_had_no_effect() {
    assertThat(formsOf(new RefusedException("no leader")))
        .allMatch(OperationException::hadNoEffect);
    assertThat(formsOf(RejectedException.limitExceeded("queue")))
        .allMatch(OperationException::hadNoEffect);
  }

  @Test
  void all_other_failures_may_have_had_an_effect() {
    Guard guard = Guard.named("slow").timeout(Duration.ofMillis(1)).build();
    Throwable timedOut =
        catchThrowable(guard.callAsync(attempt -> new CompletableFuture<>())::join).getCause();
    assertThat(timedOut).isInstanceOf(TimedOutException.class);

    RefusedException refusal = new RefusedException("no leader");
    for (Throwable failure :
        List.of(
            timedOut,
            new IndeterminateException("no answer", refusal),
            new IllegalStateException("second step failed", refusal),
            new StorageException("device failed"),
            new MalformedException("too short"),
            new TrainingException("worker failed"),
            new CompletionException("no cause", null))) {
      assertThat(formsOf(failure)).noneMatch(OperationException::hadNoEffect);
    }
  }

  @Test
  void one_indeterminate_attempt_among_refusals_decides_the_failure_of_a_guarded_call() {
    int attempts = 12;
    Retry retry = Retry.idempotent(attempts).withBackoff(Backoff.fixed(Duration.ofNanos(1)));
    for (int i = 0; i <= attempts; i++) {
      int sent = i; // 0: all attempts are refused
      AtomicInteger made = new AtomicInteger();
      Guard guard = Guard.named("store").retry(retry).build();

      Throwable blocking =
          catchThrowable(() ->
              guard.call(() -> {
                throw failure(made.incrementAndGet() == sent);
              }));
      assertThat(made.getAndSet(0)).isEqualTo(attempts);
      CompletableFuture<Object> future =
          guard.callAsync(
              attempt -> CompletableFuture.failedFuture(failure(made.incrementAndGet() == sent)));

      assertThat(hadNoEffect(blocking)).as("call, attempt %d", sent).isEqualTo(sent == 0);
      assertThat(hadNoEffect(catchThrowable(future::join)))
          .as("callAsync, attempt %d", sent)
          .isEqualTo(sent == 0);
    }
  }

  private static RuntimeException failure(boolean sent) {
    return sent ? new IndeterminateException("no answer") : new RefusedException("no leader");
  }
}
