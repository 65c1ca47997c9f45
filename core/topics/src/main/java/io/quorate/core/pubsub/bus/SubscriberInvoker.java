package io.quorate.core.pubsub.bus;

import io.quorate.core.future.FailureInspector;
import java.util.Objects;
import java.util.concurrent.Callable;
import java.util.concurrent.CompletionStage;
import java.util.function.Consumer;

/**
 * Calls users' code, one call at a time. An exception affects only that subscriber. Thread-safe.
 */
final class SubscriberInvoker {
  /** A call of the subscriber's code. */
  interface Call {
    void run() throws Exception;
  }

  /** The thread that is working for the subscriber; null if none is. */
  private volatile Thread caller;

  /** The subscriber's thread: starts to check for calls. */
  void begin() {
    caller = Thread.currentThread();
  }

  /** The subscriber's thread: the call has returned, or there was none. */
  void end() {
    caller = null;
  }

  /** Any thread: whether a call is running or about to begin. */
  boolean isUnderWay() {
    return caller != null;
  }

  /** Returns whether the calling thread is the subscriber's. */
  boolean isHere() {
    return caller == Thread.currentThread();
  }

  /** Runs {@code call}, and passes its failure to {@code ended} once; null on success. */
  static void whenEnded(Callable<CompletionStage<?>> call, Consumer<Throwable> ended) {
    Throwable thrown =
        failureOf(() ->
            Objects.requireNonNull(call.call(), "the subscriber returned null")
                .whenComplete((result, failure) ->
                    ended.accept(failure == null ? null : FailureInspector.cause(failure))));
    if (thrown != null) {
      ended.accept(thrown);
    }
  }

  /** Runs {@code call}; returns any exception or error, or null. */
  static Throwable failureOf(Call call) {
    try {
      call.run();
      return null;
    } catch (Throwable e) {
      return e;
    }
  }
}
