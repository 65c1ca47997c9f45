package io.quorate.core.remote;

import io.quorate.core.IndeterminateException;
import io.quorate.core.OperationException;
import io.quorate.core.future.FailureInspector;
import io.quorate.core.transport.failure.NoServiceException;
import io.quorate.core.transport.failure.PeerRefusedException;
import java.util.Optional;
import java.util.function.Function;

/** The outcome of a request to a peer. Only {@link Answered} is a success. */
public sealed interface Result<A> {
  /** The peer has answered. */
  record Answered<A>(A value) implements Result<A> {}

  /** The outcomes without an answer. */
  sealed interface Unanswered<A> extends Result<A> {
    /** Describes the outcome, and tells whether the request may have had an effect. */
    OperationException failure();
  }

  /** The peer runs the service, and has refused the request. The request has had no effect. */
  record Refused<A>(OperationException failure) implements Unanswered<A> {}

  /**
   * The peer runs, but does not serve such requests: it has not opened the service, or its release
   * lacks the service or the kind of request. The request has had no effect.
   */
  record NotOpen<A>(OperationException failure) implements Unanswered<A> {
    /** Returns whether the request was not sent because its kind is above the peer's level. */
    public boolean isOlder() {
      return failure instanceof LevelProbe.OlderPeerException;
    }
  }

  /**
   * No usable answer has arrived. The peer may be down, cut off or slow, or it has failed while
   * handling the request.
   *
   * @param mayBeSlow true if a repetition gets more time, and may therefore succeed
   */
  record Unreachable<A>(OperationException failure, boolean mayBeSlow) implements Unanswered<A> {}

  /** Classifies the failure of a request on a {@link PeerChannel}. */
  static <A> Unanswered<A> ofFailure(Throwable failure) {
    OperationException cause = FailureInspector.ofOperation("the request failed", failure);
    if (cause instanceof NoServiceException || cause instanceof LevelProbe.OlderPeerException) {
      return new NotOpen<>(cause);
    }
    return cause instanceof PeerRefusedException
        ? new Refused<>(cause)
        : new Unreachable<>(cause, false);
  }

  /** The answer; empty for all other outcomes. */
  default Optional<A> answer() {
    return this instanceof Answered<A> answered ? Optional.of(answered.value()) : Optional.empty();
  }

  /**
   * Returns the answer.
   *
   * @throws OperationException the failure of any other outcome
   */
  default A orThrow() {
    return switch (this) {
      case Answered<A>(A value) -> value;
      case Unanswered<A> unanswered -> throw unanswered.failure();
    };
  }

  /** Decodes or converts the answer. If {@code decoder} throws, the answer counts as malformed. */
  @SuppressWarnings("unchecked") // The other outcomes hold no answer.
  default <B> Result<B> map(Function<A, B> decoder) {
    if (!(this instanceof Answered<A> answered)) {
      return (Result<B>) this;
    }
    try {
      return new Answered<>(decoder.apply(answered.value()));
    } catch (RuntimeException e) {
      String reason = "the peer's answer is malformed: " + FailureInspector.reason(e);
      return new Unreachable<>(new IndeterminateException(reason, e), false);
    }
  }

  /** Returns whether the peer may only have needed more time. */
  default boolean mayBeSlow() {
    return false;
  }
}
