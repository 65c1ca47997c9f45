package io.quorate.core.pubsub;

import java.util.Objects;
import java.util.concurrent.CompletionStage;
import java.util.concurrent.ExecutionException;

/**
 * A subscriber whose work ends with a future. A delivery counts as running until then: for its key,
 * for {@link SubscribeOptions#concurrency} and for {@link SubscribeOptions#handlingLimit}. Extend
 * this class to receive gaps and assignments too.
 *
 * @since 0.4.0
 */
public abstract class AsyncSubscriber implements Subscriber {
  /** The work of an {@link AsyncSubscriber}. */
  @FunctionalInterface
  public interface Handler {
    /** As {@link AsyncSubscriber#start}. */
    CompletionStage<?> start(Delivery delivery) throws Exception;
  }

  /** For subclasses. */
  protected AsyncSubscriber() {}

  /** A subscriber that passes each delivery to {@code handler}. */
  public static AsyncSubscriber of(Handler handler) {
    Objects.requireNonNull(handler, "handler");
    return new AsyncSubscriber() {
      @Override
      public CompletionStage<?> start(Delivery delivery) throws Exception {
        return handler.start(delivery);
      }
    };
  }

  /** Starts to handle {@code delivery}. A failure of the result counts as an exception. */
  public abstract CompletionStage<?> start(Delivery delivery) throws Exception;

  /** Waits for the result of {@link #start}. A bus that supports futures does not call this. */
  @Override
  public final void onDelivery(Delivery delivery) throws Exception {
    try {
      start(delivery).toCompletableFuture().get();
    } catch (ExecutionException e) {
      throw e.getCause() instanceof Exception cause ? cause : e;
    }
  }
}
