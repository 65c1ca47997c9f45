package io.quorate.core.remote;

import java.time.Duration;
import java.util.function.Function;

/**
 * The messages of one service.
 *
 * @param kinds gives each request its kind
 * @param <Q> the requests
 * @param <A> the answers
 */
public record Protocol<Q, A>(
    WireFormat<Q> requests, WireFormat<A> answers, Function<Q, RequestKind> kinds) {
  /** A protocol whose requests are all {@link Traffic#CONTROL}, and of one kind. */
  public static <Q, A> Protocol<Q, A> control(
      WireFormat<Q> requests, WireFormat<A> answers, Duration minTimeout) {
    RequestKind kind = new RequestKind("request", Traffic.CONTROL, minTimeout);
    return new Protocol<>(requests, answers, request -> kind);
  }
}
