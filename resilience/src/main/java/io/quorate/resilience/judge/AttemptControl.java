package io.quorate.resilience.judge;

import java.util.concurrent.Callable;
import java.util.concurrent.CompletionStage;

/**
 * Lets work that commits, such as a transaction, agree with its guard on the outcome of an attempt.
 * Each attempt of a guard implements this interface. All methods cover the guards around it too.
 */
public interface AttemptControl {
  /** Returns whether the guard has abandoned this attempt, so that it discards any result. */
  boolean isAbandoned();

  /**
   * Ends the time limit, so that the work can commit without an interrupt.
   *
   * @return false if the attempt is abandoned already
   */
  boolean tryEndTimeLimit();

  /** Returns whether the guard counts this end as a failure; {@code thrown} may be null. */
  boolean isFailure(Object result, Throwable thrown);

  /** Makes this attempt the last one of its call. */
  void forbidRetry();

  /** Makes this attempt the last one, and keeps its exception from counting against the service. */
  void countAsAnswered();

  /**
   * Starts asynchronous work that may block before it returns its stage. The time limit interrupts
   * the calling thread, and a stage that is complete by then counts as timed out.
   */
  <R> CompletionStage<R> startBlocking(Callable<CompletionStage<R>> start) throws Exception;
}
