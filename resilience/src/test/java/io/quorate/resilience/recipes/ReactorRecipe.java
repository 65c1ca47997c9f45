package io.quorate.resilience.recipes;

import io.quorate.resilience.Guard;
import java.util.function.Function;
import reactor.core.publisher.Mono;

/** Calls a reactive client. */
final class ReactorRecipe {
  private final Guard guard;
  private final Function<String, Mono<String>> client;

  ReactorRecipe(Guard guard, Function<String, Mono<String>> client) {
    this.guard = guard;
    this.client = client;
  }

  /** Each subscription is a call with its own context. Cancelling it cancels the request. */
  Mono<String> rank(String request) {
    return Mono.deferContextual(context ->
        Mono.fromFuture(() ->
            guard.callAsync(attempt -> client.apply(request).contextWrite(context).toFuture())));
  }
}
