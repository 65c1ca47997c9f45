package io.quorate.core;

import io.quorate.core.callback.ResourceClaim;
import io.quorate.core.future.AwaitedFailure;
import java.util.Objects;
import java.util.concurrent.CancellationException;
import java.util.concurrent.CompletableFuture;
import java.util.concurrent.CompletionStage;
import java.util.concurrent.ExecutionException;

/**
 * Lets blocking code wait for any call of the library.
 *
 * <pre>{@code
 * import static io.quorate.core.Blocking.await;
 *
 * await(prices.put("tea", 450L));
 * }</pre>
 *
 * @since 0.5.0
 */
public final class Blocking {
  private Blocking() {}

  /**
   * Waits for {@code call}, and returns its result or throws its failure without a wrapper.
   *
   * <p>An {@link OperationException} or a {@code GuardException} has the stack of the calling
   * thread. Any other unchecked exception keeps its own, and has the caller's as a suppressed
   * exception. An {@code IOException} arrives as the cause of an {@code UncheckedIOException}, and
   * another checked exception as the cause of a {@code CompletionException}.
   *
   * <p>An interrupt ends the wait, and stays set. It withdraws a request for a lock, for permits,
   * for a kept value or for a subscription, and a transaction over shards begins no further
   * attempt. Other calls continue, and other threads may still wait for them.
   *
   * @throws IndeterminateException if the thread is interrupted before the call has ended; its
   *     cause is the {@code InterruptedException}
   * @throws IllegalStateException on an event loop or in a simulation, where the wait cannot end
   */
  public static <T> T await(CompletionStage<T> call) {
    CompletableFuture<T> future = Objects.requireNonNull(call, "call").toCompletableFuture();
    try {
      return future.get();
    } catch (ExecutionException e) {
      throw AwaitedFailure.of(e.getCause());
    } catch (InterruptedException e) {
      Thread.currentThread().interrupt();
      return afterInterrupt(future, e);
    }
  }

  private static <T> T afterInterrupt(CompletableFuture<T> future, InterruptedException interrupt) {
    ResourceClaim.withdraw(future);
    if (!future.isDone()) {
      throw interrupted(interrupt);
    }
    try {
      // A result that has just arrived may be a subscription, which only the caller can close.
      return await(future);
    } catch (CancellationException withdrawn) {
      throw interrupted(interrupt);
    }
  }

  private static IndeterminateException interrupted(InterruptedException interrupt) {
    return new IndeterminateException(
        "the thread was interrupted while it waited for a call, which may still take effect",
        interrupt);
  }
}
