package io.quorate.resilience.balance;

import io.quorate.resilience.RealTime;
import io.quorate.resilience.Timer;
import java.util.concurrent.Executor;
import java.util.function.LongSupplier;

/** Chooses the executor and the timer for probes, listeners, resolvers and redeployments. */
final class CallbackExecutorSelector {
  private CallbackExecutorSelector() {}

  /**
   * Returns the user's timer if given; else the clock if it is a timer too, as in tests; else the
   * machine's timer.
   *
   * @param timer null if not given
   */
  static Timer timer(Timer timer, LongSupplier clock) {
    if (timer != null) {
      return timer;
    }
    return clock instanceof Timer own ? own : RealTime.timer();
  }

  /**
   * Returns the user's executor if given; else the one of the user's timer. Without either, uses
   * separate threads if the machine's clock is used. With a user's clock, which may be virtual,
   * runs the code on the calling thread.
   *
   * @param executor null if not given
   * @param timer null if not given
   */
  static Executor executor(Executor executor, Timer timer, LongSupplier clock) {
    if (executor != null) {
      return executor;
    }
    if (timer != null) {
      return timer.executor();
    }
    return clock == RealTime.clock() ? RealTime.timer().executor() : Runnable::run;
  }
}
