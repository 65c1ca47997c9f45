package io.quorate.resilience;

import io.quorate.resilience.CircuitBreaker.State;
import java.util.Objects;
import java.util.function.BiConsumer;

/** Passes the former and the new state of a breaker to a function, and ignores other events. */
record StateChangeListener(BiConsumer<State, State> changes) implements Listener {
  StateChangeListener {
    Objects.requireNonNull(changes, "changes");
  }

  @Override
  public void onTransition(String breaker, State from, State to, long nowNanos) {
    changes.accept(from, to);
  }
}
