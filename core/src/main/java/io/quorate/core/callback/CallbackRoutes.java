package io.quorate.core.callback;

import io.quorate.core.Environment;
import java.util.concurrent.Executor;
import java.util.function.Supplier;

/**
 * The executors for tasks that must run even if blocked callbacks occupy all callback threads. An
 * environment without such threads uses its callback executor for all tasks. Thread-safe.
 */
public interface CallbackRoutes {
  /** The routes of {@code environment}. */
  static CallbackRoutes of(Environment environment) {
    return OpenReplyRegistry.of(environment).routes();
  }

  /** Runs the library's own steps. The results of calls that a step makes are steps too. */
  Executor steps();

  /** Runs {@code call} on this thread as if it were a step. */
  default <T> T asStep(Supplier<T> call) {
    return call.get();
  }

  /** Runs listeners, codecs and other user code that an operation needs in order to complete. */
  default Executor extensions() {
    return steps();
  }

  /** Runs the callbacks of a call that the current thread is making. */
  default Executor ofCaller() {
    return steps();
  }
}
