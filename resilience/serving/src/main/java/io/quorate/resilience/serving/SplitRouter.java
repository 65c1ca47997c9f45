package io.quorate.resilience.serving;

import io.quorate.resilience.Bulkhead;
import io.quorate.resilience.Figure;
import io.quorate.resilience.Measured;
import io.quorate.resilience.Outcome;
import io.quorate.resilience.RealTime;
import io.quorate.resilience.RejectedException;
import io.quorate.resilience.Verdict;
import io.quorate.resilience.judge.DiscardedResultCloser;
import io.quorate.resilience.judge.JudgedCall;
import java.time.Duration;
import java.util.List;
import java.util.Map;
import java.util.Objects;
import java.util.Optional;
import java.util.SplittableRandom;
import java.util.concurrent.CancellationException;
import java.util.concurrent.CompletableFuture;
import java.util.concurrent.CompletionStage;
import java.util.concurrent.ConcurrentSkipListMap;
import java.util.concurrent.Executor;
import java.util.concurrent.atomic.AtomicLong;
import java.util.concurrent.atomic.LongAdder;
import java.util.concurrent.locks.ReentrantLock;
import java.util.function.Consumer;
import java.util.function.Function;
import java.util.function.LongConsumer;
import java.util.function.LongSupplier;
import org.slf4j.Logger;
import org.slf4j.LoggerFactory;

/**
 * Sends each user's calls to the version that a {@link Split} assigns, and rolls a version back if
 * it fails more often than the main one. Thread-safe.
 *
 * <p>Calls are judged by their {@link Verdict}. If a call to a version on trial fails, the main
 * version answers, so users do not notice a bad version. Requests that are invalid for both
 * versions count for neither. A call that its caller ends with a time-out, by a guard or by {@code
 * orTimeout}, has failed. Copies of calls go to shadow versions after the caller has been answered;
 * copies beyond {@link Builder#maxShadows} are dropped.
 *
 * <p>A rollback can take a few hundred failures, or fewer if they continue for more than 5 s. A
 * call counts as hanging once it has taken 5 s, and ten times as long as the main version's slowest
 * recent answer.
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

  private final LongSupplier clock;
  private final Executor executor;
  private final Optional<Duration> slow;
  private final Optional<Outcome.Classifier> classifier;
  private final Listener listener;
  private final int maxShadows;

  /** The copies in flight, by version. */
  private final Map<String, Bulkhead> copies = new ConcurrentSkipListMap<>();

  private final LongAdder droppedCopies = new LongAdder();
  private final LongAdder rolledBack = new LongAdder();
  private final AtomicLong anonymous = new AtomicLong();

  private final ReentrantLock lock = new ReentrantLock();
  // Guarded by the lock.
  private final CanaryMonitor canaries = new CanaryMonitor();
  private final SplittableRandom random;

  /** Written under the lock. */
  private volatile SplitRollbackState splits;

  private volatile Optional<Consumer<Split>> onWorse = Optional.empty();

  private SplitRouter(Builder builder) {
    splits = SplitRollbackState.none(builder.split);
    slow = builder.slow;
    classifier = builder.classifier;
    listener = builder.listener;
    maxShadows = builder.maxShadows;
    clock = builder.clock;
    executor = builder.executor;
    random = new SplittableRandom(builder.seed);
    canaries.follow(builder.split, clock.getAsLong());
  }

  /** Creates a router that begins with {@code split}, with defaults for all else. */
  public static SplitRouter of(Split split) {
    return builder(split).build();
  }

  public static Builder builder(Split split) {
    return new Builder(split);
  }

  /**
   * The present split, including this router's rollbacks. With {@link #onWorse}, it is the shared
   * split instead, which shows a rollback once the routers have agreed on it.
   */
  public Split split() {
    return onWorse.isPresent() ? splits.shared() : splits.routed();
  }

  /**
   * Switches to {@code next}, unless a split with the same or a higher number was adopted before.
   * Derive each split from the one before, for example {@code split().with("v8", 5)}. A version
   * that this router has rolled back gets no calls, even if {@code next} promotes it, until {@link
   * Split#allowing} lifts the rollback.
   */
  public void adopt(Split next) {
    Optional<Split> proposal = Optional.empty();
    lock.lock();
    try {
      if (next.number() > splits.shared().number()) {
        proposal = follow(splits.following(next));
      } else if (!next.equals(splits.shared())) {
        log.warn(
            "split ignored, since it is not derived from the present one: {}, {}", next, split());
      }
    } finally {
      lock.unlock();
    }
    proposal.ifPresent(this::propose);
  }

  /** Returns the split to propose, if any. Called under the lock. */
  private Optional<Split> follow(SplitRollbackState next) {
    splits = next;
    canaries.follow(next.routed(), clock.getAsLong());
    copies.keySet().removeIf(version -> !next.routed().isShadow(version));
    return next.proposal();
  }

  private void propose(Split next) {
    log.warn("this router keeps calls away from versions that it rolled back split={}", next);
    onWorse.ifPresent(
        propose -> tell(() -> executor.execute(() -> tell(() -> propose.accept(next)))));
  }

  /**
   * Sets a callback for routers that share a split. It receives the split without a version that is
   * worse than the main one, to be proposed to the other routers by compare-and-set. This router
   * stops sending calls to the version at once, and repeats the proposal for each new split that
   * still uses the version. A single router needs no callback.
   */
  public void onWorse(Consumer<Split> propose) {
    this.onWorse = Optional.of(Objects.requireNonNull(propose, "propose"));
  }

  /**
   * The version for a user. Each call without a user, with an empty text, counts as another user:
   * otherwise one version would get all of these calls.
   */
  public String versionOf(String user) {
    return versionOf(splits.routed(), user);
  }

  private String versionOf(Split split, String user) {
    return split.versionOf(user.isEmpty() ? "anonymous " + anonymous.getAndIncrement() : user);
  }

  /**
   * Calls the version of {@code user}. An {@link AutoCloseable} answer that the caller does not
   * receive is closed.
   *
   * @param call calls the given version; its deadline should leave time for the main version after
   *     a failed trial. If it returns the future of a guard, that guard's classifier applies
   */
  public <R> CompletableFuture<R> call(
      String user, Function<String, ? extends CompletionStage<R>> call) {
    Split split = splits.routed();
    String version = versionOf(split, user);
    tell(() -> listener.onAssigned(user, version));
    Routed<R> answer = new Routed<>(split, user, version, call);
    answer.start();
    return answer;
  }

  /** Returns the metrics of this router under {@code name}. */
  public Measured measuredAs(String name) {
    Objects.requireNonNull(name, "name");
    return () ->
        List.of(
            Figure.counter("resilience.split.rollbacks", rolledBack::sum, "name", name),
            Figure.counter("resilience.split.shadows.dropped", droppedCopies::sum, "name", name));
  }

  private static void tell(Runnable event) {
    try {
      event.run();
    } catch (RuntimeException | Error e) {
      log.warn("listener failed", e);
    }
  }

  /** One call: an attempt at the user's version, and one at the main version if a trial fails. */
  private final class Routed<R> extends CompletableFuture<R> implements JudgedCall {
    private final Split split;
    private final String user;
    private final String version;
    private final Function<String, ? extends CompletionStage<R>> call;
    private final long beganNanos = clock.getAsLong();
    private volatile Optional<CanaryMonitor.Call> trial = Optional.empty();
    private volatile CompletableFuture<R> attempt;

    Routed(
        Split split,
        String user,
        String version,
        Function<String, ? extends CompletionStage<R>> call) {
      this.split = split;
      this.user = user;
      this.version = version;
      this.call = call;
    }

    @Override
    public int ownDependents() {
      return 1;
    }

    void start() {
      if (!version.equals(split.main())) {
        record(now -> trial = canaries.begin(version, now));
      }
      CompletableFuture<R> first = begin(version, call);
      attempt = first;
      whenComplete((value, failure) -> ended(first, value, failure));
      first.whenComplete((value, failure) -> answered(first, value, failure));
    }

    private void ended(CompletableFuture<R> first, R value, Throwable failure) {
      CompletableFuture<R> last = attempt;
      if (!last.isDone()) {
        // Ended by the caller. A cancellation is no evidence, unless the call was slow.
        boolean isLate = !(failure instanceof CancellationException) || isSlow();
        if (last == first) {
          judge(isLate ? Verdict.TIMED_OUT : Verdict.CANCELLED);
        }
        if (failure != null && isLate && last instanceof JudgedCall) {
          last.completeExceptionally(failure);
        } else {
          last.cancel(true);
        }
      } else if (failure == null) {
        shadows(split).stream()
            .filter(shadow -> !shadow.equals(version))
            .forEach(shadow -> sendCopy(shadow, value, call));
      }
    }

    private void answered(CompletableFuture<R> first, R value, Throwable failure) {
      if (isDone()) {
        DiscardedResultCloser.close(value);
        return;
      }
      Verdict verdict = verdict(first, value, failure);
      if (verdict == Verdict.ANSWERED || version.equals(split.main())) {
        judge(verdict == Verdict.ANSWERED && isSlow() ? Verdict.TIMED_OUT : verdict);
        deliver(value, failure);
        return;
      }
      DiscardedResultCloser.close(value);
      CompletableFuture<R> second = begin(split.main(), call);
      attempt = second;
      second.whenComplete((answer, thrown) -> fellBack(second, verdict, answer, thrown));
      if (isDone()) {
        second.cancel(true);
      }
    }

    private void fellBack(
        CompletableFuture<R> second, Verdict ofTrial, R value, Throwable failure) {
      Verdict ofMain = verdict(second, value, failure);
      // A main version that had no time left does not excuse the trial.
      boolean hadTime =
          !isDone()
              && !(ModelServer.unwrapped(failure) instanceof RejectedException.DeadlineExceeded);
      Verdict blame = ofTrial == Verdict.REFUSED ? ofTrial : Verdict.FAILED;
      boolean hasOtherCalls = split.percentOf(split.main()) > 0;
      record(now -> {
        if (!hasOtherCalls && hadTime) {
          canaries.addMain(split.main(), ofMain, now - beganNanos);
        }
        if (trial.isEmpty()) {
          return;
        }
        if (ofMain == Verdict.ANSWERED || !hadTime && ofTrial.isAgainstTarget()) {
          canaries.end(trial.get(), blame, now);
        } else if (ofMain.isAgainstTarget() && ofTrial.isAgainstTarget()) {
          canaries.failedAtBoth(trial.get(), blame, user, now);
        } else {
          canaries.end(trial.get(), Verdict.INVALID, now);
        }
      });
      deliver(value, failure);
    }

    private Verdict verdict(CompletableFuture<R> done, R value, Throwable failure) {
      Verdict standard = Verdict.of(done);
      if (classifier.isEmpty()) {
        return standard;
      }
      try {
        return switch (classifier.get().of(value, ModelServer.unwrapped(failure))) {
          case SUCCESS -> Verdict.ANSWERED;
          case FAILURE -> Verdict.FAILED;
          case IGNORED -> standard == Verdict.REFUSED ? standard : Verdict.INVALID;
        };
      } catch (RuntimeException | Error e) {
        log.warn("classifier failed, the call counts as a failure", e);
        return Verdict.FAILED;
      }
    }

    private void deliver(R value, Throwable failure) {
      if (failure != null) {
        completeExceptionally(ModelServer.unwrapped(failure));
      } else if (!complete(value)) {
        DiscardedResultCloser.close(value);
      }
    }

    private boolean isSlow() {
      return slow.isPresent() && clock.getAsLong() - beganNanos > slow.get().toNanos();
    }

    private void judge(Verdict verdict) {
      if (trial.isPresent()) {
        record(now -> canaries.end(trial.get(), verdict, now));
      } else if (!split.trials().isEmpty()) {
        record(now -> canaries.addMain(version, verdict, now - beganNanos));
      }
    }

    /** Adds evidence under the lock, and rolls the version back if the evidence suffices. */
    private void record(LongConsumer evidence) {
      Optional<String> worse;
      Optional<Split> proposal;
      lock.lock();
      try {
        long nowNanos = clock.getAsLong();
        evidence.accept(nowNanos);
        worse = trial.flatMap(own -> canaries.ifWorse(own, nowNanos));
        proposal = worse.flatMap(reason -> follow(splits.without(version)));
      } finally {
        lock.unlock();
      }
      if (worse.isPresent()) {
        rolledBack.increment();
        log.warn("version {} rolled back: {}", version, worse.get());
      }
      proposal.ifPresent(SplitRouter.this::propose);
    }
  }

  private static <R> CompletableFuture<R> begin(
      String version, Function<String, ? extends CompletionStage<R>> call) {
    try {
      return Objects.requireNonNull(call.apply(version), "stage").toCompletableFuture();
    } catch (RuntimeException | Error e) {
      return CompletableFuture.failedFuture(e);
    }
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

  private <R> void sendCopy(
      String version, R answer, Function<String, ? extends CompletionStage<R>> call) {
    // A copy that is never answered occupies its place for a minute.
    Bulkhead shadows =
        copies.computeIfAbsent(
            version, any -> Bulkhead.of("shadows", maxShadows, Duration.ofMinutes(1)));
    long place = shadows.tryAcquire(clock.getAsLong());
    if (place == 0) {
      droppedCopies.increment();
      return;
    }
    try {
      executor.execute(() ->
          begin(version, call)
              .whenComplete((shadowAnswer, failure) -> {
                shadows.release(place, Outcome.IGNORED, clock.getAsLong());
                tell(() -> listener.onShadow(version, answer, shadowAnswer, failure));
                if (shadowAnswer != answer) {
                  DiscardedResultCloser.close(shadowAnswer);
                }
              }));
    } catch (RuntimeException e) {
      shadows.release(place, Outcome.IGNORED, clock.getAsLong());
      droppedCopies.increment();
      log.debug("copy of a call not sent version={}", version, e);
    }
  }

  /** Configures a router; everything but the split has a default. */
  public static final class Builder {
    private final Split split;
    private Optional<Duration> slow = Optional.empty();
    private Optional<Outcome.Classifier> classifier = Optional.empty();
    private int maxShadows = 256;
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

    /** Judges answers and exceptions, such as a status 500, if no guard inside the router does. */
    public Builder classify(Outcome.Classifier classifier) {
      this.classifier = Optional.of(Objects.requireNonNull(classifier, "classifier"));
      return this;
    }

    /** Sets the number of copies that may be in flight at each shadow version; 256 by default. */
    public Builder maxShadows(int maxShadows) {
      if (maxShadows < 1) {
        throw new IllegalArgumentException("maxShadows must be at least 1, was " + maxShadows);
      }
      this.maxShadows = maxShadows;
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
