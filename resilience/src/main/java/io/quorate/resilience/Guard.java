package io.quorate.resilience;

import java.nio.channels.ClosedByInterruptException;
import java.time.Duration;
import java.util.ArrayList;
import java.util.List;
import java.util.Objects;
import java.util.Optional;
import java.util.concurrent.Callable;
import java.util.concurrent.CancellationException;
import java.util.concurrent.CompletableFuture;
import java.util.concurrent.CompletionStage;
import java.util.concurrent.Executor;
import java.util.function.BiConsumer;
import java.util.function.LongSupplier;
import java.util.function.Predicate;
import java.util.function.Supplier;
import kotlin.internal.LowPriorityInOverloadResolution;

/**
 * Protects calls of one service: the parts of this package, composed in the order that works.
 *
 * <pre>{@code
 * Guard guard =
 *     Guard.named("r").deadline(ofMillis(80)).retry(Retry.idempotent(3)).breaker().build();
 * Prediction p = guard.call(() -> client.predict(x));
 * CompletionStage<Prediction> f = guard.callAsync(attempt -> client.predictAsync(x));
 * }</pre>
 *
 * <p>From the outside in: <b>fallback, deadline, retry and hedge, pick, breaker, limit, attempt
 * timeout</b>. So the deadline covers all attempts and the waits between them; each attempt picks a
 * target of its own, passes the breaker, and holds a permit only while it is out; refusals by
 * breaker and limit end the call at once. For another order, nest guards with {@link #around}.
 *
 * <p>Safe for use by many threads. Without {@link Builder#runOn}, synchronous calls run
 * on the caller's thread, are bounded by interrupting it, and cannot be hedged. Asynchronous calls
 * run their first attempt on the caller's thread, retries and hedges on the thread of the timer or
 * of the attempt that failed, and complete on the thread that completed the attempt or, when time
 * is up, on the timer's. What the work throws is what the caller catches.
 *
 * <p>An {@link AutoCloseable} result that no caller receives is closed before the next attempt,
 * even inside an {@code Optional}. The same holds if all stages that depend on the call have timed
 * out or were cancelled. If no later attempt is sent, the caller gets a {@link BadResultException}
 * instead of the closed result. A failure that an inner guard has retried is not retried again,
 * even as the cause of another exception.
 *
 * <p>A guard cannot know the owner of a result, so it closes even a shared one that no caller
 * receives. Return a shared resource inside another object.
 *
 * <p>Listeners, fallbacks and continuations do not delay the timeouts of other calls. One caller's
 * timeout does not cancel a result that other callers wait for. An interrupt from outside stays
 * set.
 *
 * <p>A breaker counts a retried call once, by its last attempt. The permit of a limit is held until
 * the work has ended, even after a timeout or a cancellation. Timers run on shared daemon threads.
 */
public final class Guard implements Measured {
  /** Work without a target. */
  @FunctionalInterface
  public interface Work<R, X extends Exception> extends Callable<R> {
    @Override
    R call() throws X;
  }

  /** Work that looks at its attempt: time that remains, number, whether it is cancelled. */
  @FunctionalInterface
  public interface AttemptWork<R, X extends Exception> {
    R call(Attempt attempt) throws X;
  }

  /** Work at a target. */
  @FunctionalInterface
  public interface TargetWork<T, R, X extends Exception> extends TargetCallable<T, R> {
    @Override
    R call(T target) throws X;
  }

  /** Work at a target that looks at its attempt. */
  @FunctionalInterface
  public interface TargetAttemptWork<T, R, X extends Exception> {
    R call(T target, Attempt attempt) throws X;
  }

  /**
   * Work that may be interrupted, and may throw one other checked exception.
   *
   * @since 0.5.0
   */
  @FunctionalInterface
  public interface InterruptibleWork<R, X extends Exception> {
    R call() throws X, InterruptedException;
  }

  /**
   * An {@link InterruptibleWork} at a target.
   *
   * @since 0.5.0
   */
  @FunctionalInterface
  public interface InterruptibleTargetWork<T, R, X extends Exception> {
    R call(T target) throws X, InterruptedException;
  }

  /** Work without a result. */
  @FunctionalInterface
  public interface Action<X extends Exception> extends Task {
    @Override
    void run() throws X;
  }

  /** Work without a result at a target. */
  @FunctionalInterface
  public interface TargetAction<T, X extends Exception> extends TargetTask<T> {
    @Override
    void run(T target) throws X;
  }

  /** A {@link TargetWork} without an exception type, which Kotlin cannot infer. */
  @FunctionalInterface
  public interface TargetCallable<T, R> {
    R call(T target) throws Exception;
  }

  /** An {@link Action} without an exception type. */
  @FunctionalInterface
  public interface Task {
    void run() throws Exception;
  }

  /** A {@link TargetAction} without an exception type. */
  @FunctionalInterface
  public interface TargetTask<T> {
    void run(T target) throws Exception;
  }

  /**
   * Asynchronous work. Abandoned stages are cancelled, if that stops them: one that others wait for
   * as well is left to them, and a plain {@code CompletableFuture} that holds a permit is left to
   * say when its work has ended (see {@link Builder#grace}). Use {@link Attempt#onCancel} to stop
   * what is behind it.
   */
  @FunctionalInterface
  public interface AsyncWork<R> {
    CompletionStage<R> call(Attempt attempt);
  }

  /** Asynchronous work at a target. */
  @FunctionalInterface
  public interface AsyncTargetWork<T, R> {
    CompletionStage<R> call(T target, Attempt attempt);
  }

  /**
   * A guard so far.
   *
   * @param calls made, one for each however many attempts it took
   * @param failures calls that have failed, refusals apart
   * @param rejections refusals, by whichever part
   * @param retries attempts after a failed one
   * @param hedges attempts beside one that was still out
   * @param timeouts attempts whose time was up
   * @param fallbacks calls answered by, or at least passed to, a fallback
   * @param retriesRefused retries that the budget did not allow
   */
  public record Stats(
      long calls,
      long failures,
      long rejections,
      long retries,
      long hedges,
      long timeouts,
      long fallbacks,
      long retriesRefused) {
  }

  private final Pipeline pipeline;
  private final Deadline within;
  /** Null if this guard is not around another. */
  private final Guard inner;

  private Guard(Pipeline pipeline, Deadline within, Guard inner) {
    this.pipeline = pipeline;
    this.within = within;
    this.inner = inner;
  }

  /** Begins a guard called {@code name}; without further parts it only counts. */
  public static Builder named(String name) {
    return new Builder(name);
  }

  @LowPriorityInOverloadResolution
  public <R, X extends Exception> R call(Work<R, X> work) throws X {
    return answer(null, work);
  }

  @LowPriorityInOverloadResolution
  public <R, X extends Exception> R call(AttemptWork<R, X> work) throws X {
    return answer(null, work);
  }

  /** Runs work that has no result. */
  @LowPriorityInOverloadResolution
  public <X extends Exception> void run(Action<X> action) throws X {
    Objects.requireNonNull(action, "action");
    Work<Void, X> work =
        () -> {
          action.run();
          return null;
        };
    answer(null, work);
  }

  /** Runs work that has no result at a target of {@code picker}. */
  @LowPriorityInOverloadResolution
  public <T, X extends Exception> void runAt(Picker<T> picker, TargetAction<T, X> action)
      throws X {
    Objects.requireNonNull(action, "action");
    TargetWork<T, Void, X> work =
        target -> {
          action.run(target);
          return null;
        };
    answer(Objects.requireNonNull(picker, "picker"), work);
  }

  /** Calls a target of {@code picker}; further attempts go to other targets while there are any. */
  @LowPriorityInOverloadResolution
  public <T, R, X extends Exception> R call(Picker<T> picker, TargetWork<T, R, X> work) throws X {
    return answer(Objects.requireNonNull(picker, "picker"), work);
  }

  /** Like {@link #call(Picker, TargetWork)}, for work that looks at its attempt. */
  public <T, R, X extends Exception> R call(Picker<T> picker, TargetAttemptWork<T, R, X> work)
      throws X {
    return answer(Objects.requireNonNull(picker, "picker"), work);
  }

  /**
   * Asks {@code fallback} if all else has failed. Not asked about {@code Error}s, and not if the
   * caller was interrupted.
   */
  @LowPriorityInOverloadResolution
  public <R, X extends Exception> R call(Work<R, X> work, Fallback<R> fallback) throws X {
    return recovering(null, work, fallback);
  }

  /**
   * Like {@link #call(Work, Fallback)}, for work that looks at its attempt.
   *
   * @since 0.4.0
   */
  public <R, X extends Exception> R callOrRecover(AttemptWork<R, X> work, Fallback<R> fallback)
      throws X {
    return recovering(null, work, fallback);
  }

  /** Like {@link #call(Work, Fallback)}, at a target of {@code picker}. */
  @LowPriorityInOverloadResolution
  public <T, R, X extends Exception> R call(
      Picker<T> picker, TargetWork<T, R, X> work, Fallback<R> fallback) throws X {
    return recovering(Objects.requireNonNull(picker, "picker"), work, fallback);
  }

  /**
   * Like {@link #call(Work)}, for work such as {@code HttpClient.send}, which throws {@code
   * InterruptedException} and another checked exception. For {@code call}, Java infers {@code
   * Exception} from these two.
   *
   * @since 0.5.0
   */
  public <R, X extends Exception> R callInterruptibly(InterruptibleWork<R, X> work)
      throws X, InterruptedException {
    Work<R, Exception> untyped = Objects.requireNonNull(work, "work")::call;
    return answer(null, untyped);
  }

  /**
   * Like {@link #callInterruptibly(InterruptibleWork)}, at a target of {@code picker}.
   *
   * @since 0.5.0
   */
  public <T, R, X extends Exception> R callInterruptibly(
      Picker<T> picker, InterruptibleTargetWork<T, R, X> work) throws X, InterruptedException {
    TargetWork<T, R, Exception> untyped = Objects.requireNonNull(work, "work")::call;
    return answer(Objects.requireNonNull(picker, "picker"), untyped);
  }

  /**
   * Like {@link #call(Work)}, without an exception type. Kotlin lambdas select this and the other
   * forms without one; Java lambdas select the forms that keep their exception type.
   */
  public <R> R call(Callable<R> work) throws Exception {
    Work<R, Exception> typed = Objects.requireNonNull(work, "work")::call;
    return call(typed);
  }

  /** Like {@link #call(Picker, TargetWork)}, without an exception type. */
  public <T, R> R call(Picker<T> picker, TargetCallable<T, R> work) throws Exception {
    TargetWork<T, R, Exception> typed = Objects.requireNonNull(work, "work")::call;
    return call(picker, typed);
  }

  /** Like {@link #call(Work, Fallback)}, without an exception type. */
  public <R> R call(Callable<R> work, Fallback<R> fallback) throws Exception {
    Work<R, Exception> typed = Objects.requireNonNull(work, "work")::call;
    return call(typed, fallback);
  }

  /** Like {@link #call(Picker, TargetWork, Fallback)}, without an exception type. */
  public <T, R> R call(Picker<T> picker, TargetCallable<T, R> work, Fallback<R> fallback)
      throws Exception {
    TargetWork<T, R, Exception> typed = Objects.requireNonNull(work, "work")::call;
    return call(picker, typed, fallback);
  }

  /** Like {@link #run(Action)}, without an exception type. */
  public void run(Task action) throws Exception {
    Action<Exception> typed = Objects.requireNonNull(action, "action")::run;
    run(typed);
  }

  /** Like {@link #runAt(Picker, TargetAction)}, without an exception type. */
  public <T> void runAt(Picker<T> picker, TargetTask<T> action) throws Exception {
    TargetAction<T, Exception> typed = Objects.requireNonNull(action, "action")::run;
    runAt(picker, typed);
  }

  /**
   * The future of the work's stage. It never throws; refusals fail it. Cancelling it cancels the
   * attempts that are out and the timers, and says nothing against the callee. If {@code orTimeout}
   * or {@code completeOnTimeout} of this future end it, the attempts that are out have failed.
   */
  public <R> CompletableFuture<R> callAsync(AsyncWork<R> work) {
    return runAsync(null, work, null);
  }

  /** Like {@link #callAsync(AsyncWork)}, at a target of {@code picker}. */
  public <T, R> CompletableFuture<R> callAsync(Picker<T> picker, AsyncTargetWork<T, R> work) {
    return runAsync(Objects.requireNonNull(picker, "picker"), work, null);
  }

  /** Asks {@code fallback} if all else has failed, unless the caller has cancelled the call. */
  public <R> CompletableFuture<R> callAsync(AsyncWork<R> work, Fallback<R> fallback) {
    return runAsync(null, work, Objects.requireNonNull(fallback, "fallback"));
  }

  /** Like {@link #callAsync(AsyncWork, Fallback)}, at a target of {@code picker}. */
  public <T, R> CompletableFuture<R> callAsync(
      Picker<T> picker, AsyncTargetWork<T, R> work, Fallback<R> fallback) {
    return runAsync(
        Objects.requireNonNull(picker, "picker"),
        work,
        Objects.requireNonNull(fallback, "fallback"));
  }

  /**
   * This guard for calls that must also end by {@code deadline}: one that has come with a request.
   */
  public Guard within(Deadline deadline) {
    return deadline == Deadline.none()
        ? this
        : new Guard(pipeline, within.earlier(deadline), inner);
  }

  /**
   * This guard outside of {@code inner}: every attempt that this one makes is a call of that one.
   * For an order of one's own, give each guard one part and nest them.
   */
  public Guard around(Guard inner) {
    Objects.requireNonNull(inner, "inner");
    Guard nested =
        new Guard(pipeline, within, this.inner == null ? inner : this.inner.around(inner));
    if (nested.anyPart(part -> part.hedge != null)
        && nested.anyPart(part -> part.retry != null && !part.retry.idempotent())) {
      throw hedgeRepeats(name() + " around " + inner.name());
    }
    return nested;
  }

  private boolean anyPart(Predicate<Pipeline> test) {
    return test.test(pipeline) || inner != null && inner.anyPart(test);
  }

  private static IllegalArgumentException hedgeRepeats(String name) {
    return new IllegalArgumentException(
        "guard "
            + name
            + " has a hedge, which sends a call twice, and Retry.ifNotSent, which forbids that;"
            + " remove the hedge, or use Retry.idempotent");
  }

  /** Called through a method handle by {@code framework.GuardListeners}. */
  void addListener(Listener listener) {
    pipeline.addListener(listener);
    if (inner != null) {
      inner.addListener(listener);
    }
  }

  public String name() {
    return pipeline.name;
  }

  public Stats stats() {
    return new Stats(
        pipeline.calls.sum(),
        pipeline.failures.sum(),
        pipeline.rejections.sum(),
        pipeline.retries.sum(),
        pipeline.hedges.sum(),
        pipeline.timeouts.sum(),
        pipeline.fallbacks.sum(),
        pipeline.retriesRefused.sum());
  }

  /** The circuit breaker of this guard, its own or a shared one; empty if it has none. */
  public Optional<CircuitBreaker> breaker() {
    return Optional.ofNullable(pipeline.breaker);
  }

  /**
   * The figures of this guard, of its breaker and limits, and of the guards that it is around. What
   * several guards share is in the figures of each.
   */
  @Override
  public List<Figure> figures() {
    List<Figure> figures = pipeline.figures();
    if (inner != null) {
      figures.addAll(inner.figures());
    }
    return List.copyOf(figures);
  }

  @SuppressWarnings("unchecked") // a result that the work has returned
  private <T, R> R answer(Picker<T> picker, Object work) {
    try {
      return judged(picker, work);
    } catch (BadResultException bad) {
      if (bad.isClosed()) {
        throw bad;
      }
      return (R) bad.result();
    }
  }

  /** The answer of {@code work}; a {@link BadResultException} in place of one that is no good. */
  private <T, R> R judged(Picker<T> picker, Object work) {
    Objects.requireNonNull(work, "work");
    if (executor() != null) {
      return await(runAsync(picker, onExecutor(picker, work), null));
    }
    if (pipeline.hedge != null) {
      throw new UnsupportedOperationException(
          "guard " + pipeline.name + " uses hedging, which needs callAsync or runOn");
    }
    if (pipeline.breaker != null && pipeline.breaker.isSurelyOpen()) {
      // Thrown here, where it can be inlined: unwinding costs more than everything else in it.
      pipeline.calls.increment();
      throw pipeline.rejected(pipeline.breaker.refusal());
    }
    if (inner == null) {
      return SyncCall.run(pipeline, within, picker, work);
    }
    AttemptWork<R, RuntimeException> nested =
        attempt -> {
          Object linked = picker == null ? ControlledAttempt.blockingWithin(attempt, work) : work;
          return inner.within(attempt.deadline()).answer(picker, linked);
        };
    return SyncCall.run(pipeline, within, null, nested);
  }

  private <T, R> R recovering(Picker<T> picker, Object work, Fallback<R> fallback) {
    Objects.requireNonNull(fallback, "fallback");
    if (executor() != null) {
      Objects.requireNonNull(work, "work");
      return await(runAsync(picker, onExecutor(picker, work), fallback));
    }
    try {
      return judged(picker, work);
    } catch (Throwable thrown) {
      return recovered(thrown, fallback);
    }
  }

  @SuppressWarnings("unchecked") // a result that the work has returned
  private <R> R recovered(Throwable thrown, Fallback<R> fallback) {
    Throwable failure = Failures.unwrapped(thrown);
    if (!asksFallback(failure) || Interrupter.isInterrupted()) {
      if (failure instanceof BadResultException bad && !bad.isClosed()) {
        return (R) bad.result();
      }
      throw Failures.<RuntimeException>sneak(thrown);
    }
    pipeline.fallbacks.increment();
    pipeline.listener.onFallback(pipeline.name, failure);
    Throwable none;
    try {
      R answer = fallback.recover(failure);
      BadResultException.discardUnless(failure, answer);
      return answer;
    } catch (Throwable e) {
      none = Failures.unwrapped(e);
    }
    if (none instanceof BadResultException bad && !bad.isClosed()) {
      // Without a better answer, this is the answer.
      return (R) bad.result();
    }
    BadResultException.discard(failure);
    Failures.keep(none, failure);
    throw Failures.<RuntimeException>sneak(none == failure ? thrown : none);
  }

  /** Returns whether a caller still waits for the answer, and there was no bug. */
  static boolean asksFallback(Throwable failure) {
    return !(failure instanceof Error) && !isNobodyWaiting(failure);
  }

  /**
   * Returns whether the calling thread was interrupted. Clients throw cancellations for other
   * reasons.
   *
   * @param failure null if the attempt has returned
   */
  static boolean isNobodyWaiting(Throwable failure) {
    if (failure == null) {
      return false;
    }
    return failure instanceof InterruptedException
        || (failure instanceof CancellationException
                || failure instanceof ClosedByInterruptException
                || failure.getCause() instanceof InterruptedException)
            && Interrupter.isInterrupted();
  }

  /** Where synchronous work runs: as the innermost guard says that says so; null: here. */
  private Executor executor() {
    Executor further = inner == null ? null : inner.executor();
    return further == null ? pipeline.executor : further;
  }

  private <T, R> Object onExecutor(Picker<T> picker, Object work) {
    Executor executor = executor();
    Executor context = pipeline.context == null ? null : pipeline.context.get();
    if (picker == null) {
      AsyncWork<R> plain =
          attempt -> BlockingWork.start(executor, context, work, false, null, attempt);
      return plain;
    }
    AsyncTargetWork<T, R> targeted =
        (target, attempt) ->
            BlockingWork.start(executor, context, work, true, target, attempt);
    return targeted;
  }

  private <R> R await(CompletableFuture<R> call) {
    try {
      pipeline.timer.await(call);
    } catch (InterruptedException e) {
      call.cancel(true);
      throw SyncCall.interrupted("a call of guard " + pipeline.name);
    }
    if (call.isCompletedExceptionally()) {
      throw Failures.<RuntimeException>sneak(Failures.of(call));
    }
    return call.join();
  }

  private <T, R> CompletableFuture<R> runAsync(
      Picker<T> picker, Object work, Fallback<R> fallback) {
    Objects.requireNonNull(work, "work");
    if (inner == null) {
      return AsyncCall.start(pipeline, within, picker, work, fallback);
    }
    AsyncWork<R> nested =
        attempt -> {
          Object linked = picker == null ? ControlledAttempt.asyncWithin(attempt, work) : work;
          return inner.within(attempt.deadline()).runAsync(picker, linked, null);
        };
    return AsyncCall.start(pipeline, within, null, nested, fallback);
  }

  /** The parts of a guard. What is not named is not there. Not safe for use by many threads. */
  public static final class Builder {
    final String name;
    final List<Limiter> limiters = new ArrayList<>();
    long deadlineNanos;
    long timeoutNanos;
    long patienceNanos;
    long graceNanos = Duration.ofMinutes(1).toNanos();
    Executor executor;
    boolean interrupts = true;
    Retry retry;
    RetryBudget budget;
    Hedge hedge;
    Outcome.Classifier classifier;
    Supplier<Executor> context;
    Listener listener = Listener.none();
    private Listener changes = Listener.none();
    LongSupplier clock = RealTime.clock();
    Timer timer = RealTime.timer();
    long seed = RealTime.seed();

    private CircuitBreaker breaker;
    private CircuitBreakerOptions breakerOptions;

    private Builder(String name) {
      this.name = Checks.name(name);
    }

    /** The whole call, retries and waits included, takes no longer. */
    public Builder deadline(Duration deadline) {
      deadlineNanos = Checks.positive("deadline", deadline);
      return this;
    }

    /** One attempt takes no longer; what takes longer is cancelled and counts as failed. */
    public Builder timeout(Duration timeout) {
      timeoutNanos = Checks.positive("timeout", timeout);
      return this;
    }

    /** Tries again, within a budget of its own: {@link RetryBudget#defaults}. */
    public Builder retry(Retry retry) {
      this.retry = Objects.requireNonNull(retry, "retry");
      return this;
    }

    /** The budget of the retries; share it among the guards of one service. */
    public Builder budget(RetryBudget budget) {
      this.budget = Objects.requireNonNull(budget, "budget");
      return this;
    }

    /**
     * Sends a second attempt when the first is slow. Synchronous calls need {@link #runOn}. A guard
     * cannot have both a hedge and {@link Retry#ifNotSent}.
     */
    public Builder hedge(Hedge hedge) {
      this.hedge = Objects.requireNonNull(hedge, "hedge");
      return this;
    }

    /** A circuit breaker of this guard's own, with default options. */
    public Builder breaker() {
      return breaker(CircuitBreakerOptions.defaults());
    }

    /** A circuit breaker of this guard's own. */
    public Builder breaker(CircuitBreakerOptions options) {
      this.breakerOptions = Objects.requireNonNull(options, "options");
      this.breaker = null;
      return this;
    }

    /** A circuit breaker that others may use as well; it must be on this guard's clock. */
    public Builder breaker(CircuitBreaker breaker) {
      this.breaker = Objects.requireNonNull(breaker, "breaker");
      this.breakerOptions = null;
      return this;
    }

    /**
     * A limit. May be given several times; all must agree. At most one may be a limit on
     * concurrency ({@link Bulkhead}, {@link AdaptiveLimit} or one of your own).
     */
    public Builder limit(Limiter limiter) {
      limiters.add(Objects.requireNonNull(limiter, "limiter"));
      return this;
    }

    /**
     * Lets calls wait for a permit of the limits, each at most {@code longest}, in the order of
     * arrival; without this they are refused at once. The wait ends three usual latencies before
     * the call's deadline, but may always use a quarter of the remaining time. It is over before a
     * target is picked and the attempt's time begins. At most 10,000 calls wait for one limit. Own
     * limiters and a {@link Throttle} are asked once.
     */
    public Builder waitForPermit(Duration longest) {
      patienceNanos = Checks.positive("longest", longest);
      return this;
    }

    /**
     * Runs synchronous work on {@code executor} while the caller waits: a timeout then ends the
     * call even if the work ignores interrupts, as reads of plain sockets do. The work holds its
     * permit until it has ended. An executor that refuses it refuses the call.
     */
    public Builder runOn(Executor executor) {
      this.executor = Objects.requireNonNull(executor, "executor");
      return this;
    }

    /**
     * Neither interrupts nor cancels abandoned work: for work that others share, or that uses a
     * {@code FileChannel}, which an interrupt would close for all.
     */
    public Builder leaveRunning() {
      interrupts = false;
      return this;
    }

    /**
     * Sets the time for which an abandoned attempt keeps its permit if its stage does not say that
     * the work has ended; 1 minute if not given. Then the stage is cancelled.
     */
    public Builder grace(Duration grace) {
      graceNanos = Checks.positive("grace", grace);
      return this;
    }

    /**
     * Decides which attempts count as failed. If not given, {@link Outcome.Classifier#standard}
     * decides. Pass the attempts that your own rule does not cover on to that classifier.
     */
    public Builder classify(Outcome.Classifier classifier) {
      this.classifier = Objects.requireNonNull(classifier, "classifier");
      return this;
    }

    /** Is told of what happens. */
    public Builder listener(Listener listener) {
      this.listener = Objects.requireNonNull(listener, "listener");
      return this;
    }

    /**
     * Sets a function that receives the former and the new state when the breaker changes. It does
     * not replace the {@link Listener}.
     *
     * @since 0.4.0
     */
    public Builder listener(BiConsumer<CircuitBreaker.State, CircuitBreaker.State> changes) {
      this.changes = new StateChangeListener(changes);
      return this;
    }

    /**
     * Carries the caller's context (logging, tracing, security) to retries, hedges and fallbacks
     * that run on other threads: captured once for each asynchronous call, on the caller's thread.
     *
     * @param context returns what runs a task within the captured context, on the thread it is
     *     given it on, before it returns
     */
    public Builder context(Supplier<Executor> context) {
      this.context = Objects.requireNonNull(context, "context");
      return this;
    }

    /** Another clock than the machine's; the timer stays. For tests that set the time by hand. */
    public Builder clock(LongSupplier clock) {
      this.clock = Objects.requireNonNull(clock, "clock");
      return this;
    }

    /** Another clock and timer than the machine's. */
    public Builder time(LongSupplier clock, Timer timer) {
      this.clock = Objects.requireNonNull(clock, "clock");
      this.timer = Objects.requireNonNull(timer, "timer");
      return this;
    }

    /** Makes randomness (jitter) come out the same each time. */
    public Builder seed(long seed) {
      this.seed = seed;
      return this;
    }

    public Guard build() {
      if (budget != null && retry == null) {
        throw new IllegalArgumentException("guard " + name + " has a budget but no retry");
      }
      if (hedge != null && retry != null && !retry.idempotent()) {
        throw hedgeRepeats(name);
      }
      if (patienceNanos > 0 && limiters.isEmpty()) {
        throw new IllegalArgumentException(
            "guard " + name + " has a waiting time for permits but no limit");
      }
      return new Guard(new Pipeline(this), Deadline.none(), null);
    }

    CircuitBreaker builtBreaker() {
      return breakerOptions == null
          ? breaker
          : new CircuitBreaker(name, breakerOptions, clock, timer, seed, ContainedListener.plus(listener, changes));
    }
  }
}
