package io.quorate.core;

import static io.quorate.core.Blocking.await;
import static org.assertj.core.api.Assertions.assertThat;
import static org.assertj.core.api.Assertions.assertThatThrownBy;
import static org.assertj.core.api.Assertions.catchThrowable;

import io.quorate.core.storage.StorageException;
import java.io.IOException;
import java.io.UncheckedIOException;
import java.util.List;
import java.util.concurrent.CompletableFuture;
import java.util.concurrent.CompletionException;
import java.util.concurrent.TimeoutException;
import org.junit.jupiter.api.Test;

class BlockingTest {
  private static final class OwnRefusal extends RefusedException {
    final int code;

    OwnRefusal(int code) {
      super("code " + code, new IOException("reset"));
      this.code = code;
    }
  }

  private static Throwable awaitFailure(Throwable failure) {
    return catchThrowable(() -> await(CompletableFuture.failedStage(failure).thenApply(_ -> 1)));
  }

  private static boolean hasCallersStack(Throwable thrown) {
    return List.of(thrown.getStackTrace()).toString().contains("awaitFailure");
  }

  @Test
  void a_refusal_keeps_its_type_and_gets_the_stack_of_each_caller() {
    OwnRefusal shared = new OwnRefusal(7);

    assertThat(awaitFailure(shared))
        .isInstanceOfSatisfying(OwnRefusal.class, own -> assertThat(own.code).isEqualTo(7))
        .hasMessage("code 7")
        .hasCause(shared.getCause())
        .matches(BlockingTest::hasCallersStack);
    assertThat(hasCallersStack(shared)).isFalse();
  }

  @Test
  void another_exception_is_thrown_itself_and_keeps_few_stacks_of_callers() {
    StorageException shared = new StorageException("damaged", null);
    for (int i = 0; i < 20; i++) {
      assertThat(awaitFailure(shared)).isSameAs(shared);
    }

    assertThat(shared.getSuppressed()).hasSize(8).allMatch(BlockingTest::hasCallersStack);
  }

  @Test
  void only_checked_exceptions_are_wrapped() {
    assertThat(awaitFailure(new IOException())).isInstanceOf(UncheckedIOException.class);
    assertThat(awaitFailure(new TimeoutException()))
        .isInstanceOf(CompletionException.class)
        .hasCauseInstanceOf(TimeoutException.class);
    assertThat(awaitFailure(new StackOverflowError())).isInstanceOf(StackOverflowError.class);
  }

  @Test
  void an_interrupt_ends_the_wait_and_leaves_the_call_to_other_threads() {
    CompletableFuture<String> write = new CompletableFuture<>();
    Thread.currentThread().interrupt();

    assertThatThrownBy(() -> await(write))
        .isInstanceOf(IndeterminateException.class)
        .hasCauseInstanceOf(InterruptedException.class);
    assertThat(Thread.interrupted()).isTrue();
    write.complete("written");
    assertThat(await(write)).isEqualTo("written");
  }

  @Test
  void a_switch_over_the_two_failures_is_exhaustive() {
    OperationException failure = new OwnRefusal(1);
    boolean mayRetry =
        switch (failure) {
          case RefusedException _ -> true;
          case IndeterminateException _ -> false;
        };

    assertThat(mayRetry).isEqualTo(OperationException.hadNoEffect(failure));
  }
}
