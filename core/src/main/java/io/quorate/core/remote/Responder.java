package io.quorate.core.remote;

import io.quorate.core.NodeId;
import io.quorate.core.RefusedException;
import io.quorate.core.future.FailureInspector;
import io.quorate.core.future.FutureCombinators;
import io.quorate.core.transport.Handler;
import java.util.concurrent.CompletableFuture;
import java.util.function.BiFunction;
import java.util.function.Supplier;

/** Answers the requests to a {@link PeerService}. Called on its event loop; must not block. */
@FunctionalInterface
public interface Responder<Q, A> {
  /**
   * Answers a request. Throw or fail with a {@link RefusedException} if the request has had no
   * effect. Any other failure tells the sender that it may have had one.
   *
   * @param from the sender, which may be this node
   */
  CompletableFuture<A> answer(NodeId from, Q request);

  /** See {@link Handler#onConnected}. */
  default void onConnected(NodeId peer) {}

  /** See {@link Handler#onDisconnected}. */
  default void onDisconnected(NodeId peer) {}

  /** Turns each failure of {@code answer} into a refusal, for a request that is safe to repeat. */
  static <A> CompletableFuture<A> refusingOnFailure(Supplier<CompletableFuture<A>> answer) {
    return FutureCombinators.begun(answer)
        .exceptionally(failure -> {
          throw new RefusedException(
              FailureInspector.reason(failure), FailureInspector.cause(failure));
        });
  }

  /** A responder that has each answer at once. */
  static <Q, A> Responder<Q, A> immediate(BiFunction<NodeId, Q, A> answers) {
    return (from, request) -> CompletableFuture.completedFuture(answers.apply(from, request));
  }
}
