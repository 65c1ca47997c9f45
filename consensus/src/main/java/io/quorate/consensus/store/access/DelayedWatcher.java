package io.quorate.consensus.store.access;

import java.util.function.Consumer;

/**
 * The listener of a watch that the library opens later than its user has asked for it.
 *
 * @param calledNanos the time of the user's call, from which on no write may be missed
 */
public record DelayedWatcher<E>(long calledNanos, Consumer<E> listener) implements Consumer<E> {
  @Override
  public void accept(E event) {
    listener.accept(event);
  }
}
