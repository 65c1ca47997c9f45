package io.quorate.resilience.serving;

import io.quorate.resilience.Bulkhead;
import io.quorate.resilience.Outcome;
import io.quorate.resilience.RealTime;
import io.quorate.resilience.RejectedException;
import java.time.Duration;
import java.util.List;
import java.util.Map;
import java.util.Objects;
import java.util.Optional;
import java.util.SplittableRandom;
import java.util.TreeMap;
import java.util.TreeSet;
import java.util.concurrent.CancellationException;
import java.util.concurrent.CompletableFuture;
import java.util.concurrent.CompletionStage;
import java.util.concurrent.ConcurrentSkipListMap;
import java.util.concurrent.Executor;
import java.util.concurrent.atomic.AtomicLong;
import java.util.concurrent.locks.ReentrantLock;
import java.util.function.Consumer;
import java.util.function.Function;
import java.util.function.LongSupplier;
import org.slf4j.Logger;
import org.slf4j.LoggerFactory;

/**
 * Sends each user's calls to the version that a {@link Split} assigns, and rolls a version back if
 * it fails more often than the main one. Thread-safe.
 *
 * <p>If a call to a version on trial fails, the main version answers, so users do not notice a bad
 * version. If the main version fails too, the request is to blame. A call that its caller ends with
 * a time-out, {@code orTimeout} for example, has failed. Copies of calls go to shadow versions
 * after the caller has been answered, a few at a time; copies beyond that are dropped.
 */
public final class SplitRouter {
  private static final Logger log = LoggerFactory.getLogger(SplitRouter.class);

  /**
   * Receives events about calls. Runs on the thread that has ended the call and should be quick.
   * Exceptions are logged.
   */
  public interface Listener {
    /** A user's call was assigned to a version. Useful to log which user got which version. */
    default void onAssigned(String user, String version) {}

    /** A shadow version has answered, or failed. */
    default void onShadow(String version, Object answer, Object shadowAnswer, Throwable failure) {}
  }

  private static final int MAX_SHADOWS = 16;

  private final LongSupplier clock;
  private final Executor executor;
  private final Optional<Duration> slow;
  private final Listener listener;

  /** The copies in flight, by version. */
  private final Map<String, Bulkhead> copies = new ConcurrentSkipListMap<>();

  private final ReentrantLock lock = new ReentrantLock();
  // Guarded by the lock.
  private final TreeMap<String, FailureComparison> comparisons = new TreeMap<>();
  private final SplittableRandom random;
  private final AtomicLong anonymous = new AtomicLong();

  /** Written under the lock. */
  private volatile Split split;

  /** Versions that this router rolled back before the shared split did. Immutable. */
  private volatile TreeSet<String> worse = new TreeSet<>();

  private volatile Consumer<Split> onWorse = without -> {};

  private SplitRouter(Builder builder) {
    split = builder.split;
    slow = builder.slow;
    listener = builder.listener;
    clock = builder.clock;
    executor = builder.executor;
    random = new SplittableRandom(builder.seed);
  }

  /** Creates a router that begins with {@code split}, with defaults for all else. */
  public static SplitRouter of(Split split) {
    return builder(split).build();
  }

  public static Builder builder(Split split) {
    return new Builder(split);
  }

  /**
   * The shared split. A version that this router has rolled back gets no calls, though it stays in
   * this split until the routers have agreed on one without it.
   */
  public Split split() {
    return split;
  }

  /**
   * Switches to {@code next}, unless the present split has the same or a higher number. Derive each
   * split from the one before, for example {@code split().with("v8", 5)}.
   */
  public void adopt(Split next) {
    Optional<Split> without = Optional.empty();
    lock.lock();
    try {
      if (next.number() > split.number()) {
        comparisons.keySet().retainAll(next.trials());
        comparisons.forEach((trial, comparison) -> comparison.expect(share(next, trial)));
        copies.keySet().removeIf(version -> !next.isShadow(version));
        split = next;
        TreeSet<String> still = new TreeSet<>(worse);
        still.retainAll(next.trials());
        worse = still;
        without = still.isEmpty() ? without : Optional.of(withoutWorse());
      } else if (!next.equals(split)) {
        log.warn(
            "split ignored, since it is not derived from the present one: {}, {}", next, split);
      }
    } finally {
      lock.unlock();
    }
    without.ifPresent(this::propose);
  }

  /** The split without the versions that this router has rolled back. Called under the lock. */
  private Split withoutWorse() {
    Split without = split;
    for (String version : worse) {
      without = without.without(version);
    }
    return without;
  }

  private void propose(Split next) {
    log.warn("version rolled back, it fails more often than {} split={}", next.main(), next);
    tell(() -> executor.execute(() -> tell(() -> onWorse.accept(next))));
  }

  /**
   * Sets a callback for a version that is worse than the main one. It receives the split without
   * that version, to be proposed to the other routers by compare-and-set. This router stops sending
   * calls to the version at once, and repeats the proposal for each new split in which the version
   * is still on trial. A single router passes {@code router::adopt}.
   */
  public void onWorse(Consumer<Split> propose) {
    this.onWorse = Objects.requireNonNull(propose, "propose");
  }

  /**
   * The version for a user. Each call without a user, with an empty text, counts as another user:
   * otherwise one version would get all of these calls.
   */
  public String versionOf(String user) {
    Split current = split;
    String version =
        current.versionOf(user.isEmpty() ? "anonymous " + anonymous.getAndIncrement() : user);
    return worse.contains(version) ? current.main() : version;
  }

  /**
   * Calls the version of {@code user}.
   *
   * @param call calls the given version; its deadline should leave time for the main version after
   *     a failed trial
   */
  public <R> CompletableFuture<R> call(
      String user, Function<String, ? extends CompletionStage<R>> call) {
    Split current = split;
    String version = versionOf(user);
    tell(() -> listener.onAssigned(user, version));
    CompletableFuture<R> answer = new CompletableFuture<>();
    attempt(current, version, call, answer);
    for (String shadow : shadows(current)) {
      if (!shadow.equals(version)) {
        answer.thenAccept(value -> copy(shadow, value, call));
      }
    }
    return answer;
  }

  private static void tell(Runnable event) {
    try {
      event.run();
    } catch (RuntimeException | Error e) {
      log.warn("listener failed", e);
    }
  }

  /** Completes {@code answer}; the main version answers if a version on trial fails. */
  private <R> void attempt(
      Split current,
      String version,
      Function<String, ? extends CompletionStage<R>> call,
      CompletableFuture<R> answer) {
    long beganNanos = clock.getAsLong();
    CompletableFuture<R> attempt = begin(version, call);
    answer.whenComplete(
        (value, failure) -> {
          if (!attempt.isDone()) {
            // Ended by the caller. A cancellation is no evidence, unless the call was slow.
            if (!(failure instanceof CancellationException) || isSlow(beganNanos)) {
              judge(current, version, true);
            }
            attempt.cancel(true);
          }
        });
    attempt.whenComplete(
        (value, failure) -> {
          if (answer.isDone()) {
            return;
          }
          if (failure != null && !version.equals(current.main())) {
            fallBack(current, version, call, answer);
          } else {
            judge(current, version, failure != null || isSlow(beganNanos));
            complete(answer, value, failure);
          }
        });
  }

  /** Lets the main version answer a call that {@code trial} has failed. */
  private <R> void fallBack(
      Split current,
      String trial,
      Function<String, ? extends CompletionStage<R>> call,
      CompletableFuture<R> answer) {
    Consumer<Boolean> verdict = suspect(current, trial);
    CompletableFuture<R> attempt = begin(current.main(), call);
    attempt.whenComplete(
        (value, failure) -> {
          // A main version that had no time left does not excuse the trial.
          boolean failedToo =
              failure != null
                  && !answer.isDone()
                  && !(ModelServer.unwrapped(failure)
                      instanceof RejectedException.DeadlineExceeded);
          boolean hasOtherCalls = current.percentOf(current.main()) > 0;
          if (!hasOtherCalls) {
            judge(current, current.main(), failure != null);
          }
          verdict.accept(!failedToo || !hasOtherCalls);
          complete(answer, value, failure);
        });
    answer.whenComplete((value, failure) -> attempt.cancel(true));
  }

  private static <R> void complete(CompletableFuture<R> answer, R value, Throwable failure) {
    if (failure == null) {
      answer.complete(value);
    } else {
      answer.completeExceptionally(ModelServer.unwrapped(failure));
    }
  }

  private boolean isSlow(long beganNanos) {
    return slow.isPresent() && clock.getAsLong() - beganNanos > slow.get().toNanos();
  }

  private static <R> CompletableFuture<R> begin(
      String version, Function<String, ? extends CompletionStage<R>> call) {
    try {
      return Objects.requireNonNull(call.apply(version), "stage").toCompletableFuture();
    } catch (RuntimeException | Error e) {
      return CompletableFuture.failedFuture(e);
    }
  }

  /** Compares each version on trial with the main one. */
  private void judge(Split current, String version, boolean failed) {
    boolean onTrial = !version.equals(current.main());
    Optional<Split> without = Optional.empty();
    lock.lock();
    try {
      if (current != split || worse.contains(version)) {
        return;
      }
      for (String trial : current.trials()) {
        if (!worse.contains(trial) && (!onTrial || trial.equals(version))) {
          if (comparison(current, trial).add(onTrial, failed)) {
            without = Optional.of(rollBack(trial));
          }
        }
      }
    } finally {
      lock.unlock();
    }
    without.ifPresent(this::propose);
  }

  /** Records a failure of {@code trial}. The result takes true if the version is to blame. */
  private Consumer<Boolean> suspect(Split current, String trial) {
    lock.lock();
    try {
      if (current != split || !current.trials().contains(trial) || worse.contains(trial)) {
        return isConfirmed -> {};
      }
      FailureComparison comparison = comparison(current, trial);
      FailureComparison.Suspicion suspicion = comparison.suspect();
      return isConfirmed -> {
        Optional<Split> without = Optional.empty();
        lock.lock();
        try {
          if (suspicion.end(isConfirmed)
              && comparisons.get(trial) == comparison
              && !worse.contains(trial)) {
            without = Optional.of(rollBack(trial));
          }
        } finally {
          lock.unlock();
        }
        without.ifPresent(this::propose);
      };
    } finally {
      lock.unlock();
    }
  }

  /** Stops the calls to {@code trial} and returns the split to propose. Called under the lock. */
  private Split rollBack(String trial) {
    TreeSet<String> more = new TreeSet<>(worse);
    more.add(trial);
    worse = more;
    return withoutWorse();
  }

  private FailureComparison comparison(Split current, String trial) {
    return comparisons.computeIfAbsent(
        trial, version -> new FailureComparison(share(current, version)));
  }

  /** The share that a version has of its own calls and those of the main version, 0 to 1. */
  private static double share(Split current, String trial) {
    double own = current.percentOf(trial);
    return own / (own + current.percentOf(current.main()));
  }

  private List<String> shadows(Split current) {
    if (!current.hasShadows()) {
      return List.of();
    }
    lock.lock();
    try {
      return current.shadowsOf(random::nextDouble);
    } finally {
      lock.unlock();
    }
  }

  private <R> void copy(
      String version, R answer, Function<String, ? extends CompletionStage<R>> call) {
    // A copy that is never answered occupies its place for a minute.
    Bulkhead shadows =
        copies.computeIfAbsent(
            version, any -> Bulkhead.of("shadows", MAX_SHADOWS, Duration.ofMinutes(1)));
    long place = shadows.tryAcquire(clock.getAsLong());
    if (place == 0) {
      return;
    }
    try {
      executor.execute(
          () ->
              begin(version, call)
                  .whenComplete(
                      (shadowAnswer, failure) -> {
                        shadows.release(place, Outcome.IGNORED, clock.getAsLong());
                        tell(() -> listener.onShadow(version, answer, shadowAnswer, failure));
                      }));
    } catch (RuntimeException e) {
      shadows.release(place, Outcome.IGNORED, clock.getAsLong());
      log.debug("copy of a call not sent version={}", version, e);
    }
  }

  /** Configures a router; everything but the split has a default. */
  public static final class Builder {
    private final Split split;
    private Optional<Duration> slow = Optional.empty();
    private Listener listener = new Listener() {};
    private LongSupplier clock = RealTime.clock();
    private Executor executor = RealTime.timer().executor();
    private long seed = RealTime.seed();

    private Builder(Split split) {
      this.split = Objects.requireNonNull(split, "split");
    }

    /** Sets the latency above which calls count as failures when versions are compared. */
    public Builder slow(Duration limit) {
      this.slow = Optional.of(limit);
      return this;
    }

    public Builder listener(Listener listener) {
      this.listener = Objects.requireNonNull(listener, "listener");
      return this;
    }

    /** Replaces the machine's clock; monotonic nanoseconds. */
    public Builder clock(LongSupplier clock) {
      this.clock = Objects.requireNonNull(clock, "clock");
      return this;
    }

    /** Sets the executor that sends copies of calls and proposes splits. */
    public Builder executor(Executor executor) {
      this.executor = Objects.requireNonNull(executor, "executor");
      return this;
    }

    /** Sets the seed for the choice of shadow calls, to make it repeatable. */
    public Builder seed(long seed) {
      this.seed = seed;
      return this;
    }

    public SplitRouter build() {
      return new SplitRouter(this);
    }
  }
}
