package io.quorate.resilience;

import static org.assertj.core.api.Assertions.assertThat;

import java.io.IOException;
import java.util.Optional;
import java.util.concurrent.CompletableFuture;
import java.util.concurrent.TimeUnit;
import java.util.concurrent.TimeoutException;
import java.util.concurrent.atomic.AtomicInteger;
import java.util.concurrent.atomic.AtomicReference;
import org.junit.jupiter.api.Test;

class LaterStagesTest {
  private final Guard guard = Guard.named("locks").build();
  private final AtomicInteger closed = new AtomicInteger();
  private final Optional<AutoCloseable> lock = Optional.of(closed::incrementAndGet);
  private final CompletableFuture<Optional<AutoCloseable>> work = new CompletableFuture<>();

  @Test
  void a_resource_is_closed_if_its_last_stage_has_timed_out() {
    guard
        .callAsync(attempt -> work)
        .orTimeout(1, TimeUnit.HOURS)
        .completeOnTimeout(Optional.empty(), 1, TimeUnit.HOURS)
        .thenApply(Optional::orElseThrow)
        .thenAccept(held -> {})
        .completeExceptionally(new TimeoutException());
    work.complete(lock);
    assertThat(closed).hasValue(1);
  }

  @Test
  void a_stage_that_still_waits_gets_the_resource() {
    CompletableFuture<Optional<AutoCloseable>> call = guard.callAsync(attempt -> work);
    call.copy().cancel(false);
    CompletableFuture<Optional<AutoCloseable>> other = call.copy();
    work.complete(lock);
    assertThat(other).isCompletedWithValue(lock);
    assertThat(closed).hasValue(0);
  }

  @Test
  void a_retry_has_the_class_loader_of_its_caller() {
    Guard retrying = Guard.named("classes").retry(Retry.idempotent(2)).build();
    ClassLoader application = new ClassLoader(getClass().getClassLoader()) {};
    CompletableFuture<ClassLoader> first = new CompletableFuture<>();
    Guard.AsyncWork<ClassLoader> asking =
        attempt ->
            attempt.number() == 1
                ? first
                : CompletableFuture.completedFuture(RealTime.contextClasses());
    AtomicReference<CompletableFuture<ClassLoader>> call = new AtomicReference<>();
    RealTime.runWith(application, () -> call.set(retrying.callAsync(asking)));
    first.completeExceptionally(new IOException("reset"));
    assertThat(call.get().join()).isSameAs(application);
  }
}
