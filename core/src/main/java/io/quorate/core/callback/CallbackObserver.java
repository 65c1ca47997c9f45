package io.quorate.core.callback;

import io.quorate.core.Environment;
import java.util.function.Consumer;

/**
 * Observes the application's code on one node. The library contains the failures of callbacks, so a
 * simulation could not otherwise tell a callback that works from one that never runs.
 *
 * <p>A simulation {@linkplain Environment#shared shares} its observer before it opens a component.
 */
public interface CallbackObserver {
  /** Ignores all events. */
  CallbackObserver NONE = new CallbackObserver() {};

  /** The kinds of callbacks that are observed. */
  enum Kind {
    SUBSCRIBER,
    DAILY_JOB,
    LISTENER
  }

  /** The observer of {@code environment}. */
  static CallbackObserver of(Environment environment) {
    return environment.shared(CallbackObserver.class, () -> NONE);
  }

  /** Reports that a callback has been registered. */
  default void supplied(Kind kind, String name) {}

  /** Reports that a call of a callback has ended normally. */
  default void returned(Kind kind, String name) {}

  /** Reports that a call of a callback has failed. */
  default void threw(Kind kind, String name, String reason) {}

  /** Returns the listener to call in place of {@code listener}. */
  default <E> Consumer<E> observe(String name, Consumer<E> listener) {
    return listener;
  }

  /** Reports that a thread was not allowed to wait for a future. */
  default void waitRefused(IllegalStateException refusal) {}

  /** Reports that the node has acquired a lock, a permit or a leadership. */
  default void leaseAcquired() {}
}
