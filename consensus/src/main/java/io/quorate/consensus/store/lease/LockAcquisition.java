package io.quorate.consensus.store.lease;

import io.quorate.consensus.replica.FinalFailureClassifier;
import io.quorate.consensus.replica.FinalRefusalException;
import io.quorate.consensus.store.access.StoreAccess;
import io.quorate.consensus.store.access.StoreService;
import io.quorate.consensus.store.state.KeyChange;
import io.quorate.consensus.store.state.TurnReply;
import io.quorate.consensus.store.state.TurnRequest;
import io.quorate.core.EventLoop;
import io.quorate.core.IndeterminateException;
import io.quorate.core.RefusedException;
import io.quorate.core.Registration;
import io.quorate.core.argument.DurationClamp;
import io.quorate.core.callback.ResourceClaim;
import io.quorate.core.future.FailureInspector;
import io.quorate.core.lifecycle.Scope;
import java.time.Duration;
import java.util.Optional;
import java.util.concurrent.CompletableFuture;
import java.util.function.Function;

/**
 * Waits in the queue for a resource, then acquires it. State is owned by the scope.
 *
 * <p>While no leader keeps a queue for them, callers compete: each tries again when a key of the
 * resource is deleted.
 */
public final class LockAcquisition<T extends Registration>
    implements StoreAccess.PageReader, LocalWaitQueues.Caller {
  private static final long RESUME_NANOS = 1_000_000_000;
  private static final long RETRY_NANOS = 50_000_000;

  /** After this time without a leader, a caller competes, and thereby learns the reason. */
  private static final long LEADERLESS_NANOS = 1_000_000_000;

  /** The interval at which competing callers request a turn again. */
  private static final long COMPETE_NANOS = 1_000_000_000;

  /** The interval at which the store is checked while an answer is overdue. */
  private static final long CHECK_NANOS = 1_000_000_000;

  private static final int MAX_CHECKS = 10;

  /** The least time that a caller may wait for its start. A short timeout is meant for holders. */
  private static final long MIN_DELAY_NANOS = 5_000_000_000L;

  /** The reply for an attempt without a turn. */
  private static final TurnReply UNASKED = TurnReply.of(TurnRequest.Answer.COMPETE);

  private final StoreAccess access;
  private final Scope scope;
  private final TurnRequest turn;
  private final LocalWaitQueues.Place place;
  private final AcquisitionPacer pacer;
  private final Runnable start = this::start;
  private final Function<TurnReply, CompletableFuture<Attempt<T>>> attempt;
  private final long beganNanos;
  private final long deadlineNanos;
  private final ResourceClaim<Optional<T>> claim;

  /** True while this request has left the line, since its result would reach no caller. */
  private volatile boolean suspended;

  private EventLoop.Timer resumption = () -> {};
  private CompletableFuture<TurnReply> asking;
  private long askedNanos;
  private EventLoop.Timer deadline;

  /** Wakes a competing caller; null if not needed so far. */
  private Registration watch;

  private boolean askPlanned;
  private boolean trying;

  /** True if the resource may be free, as far as a competing caller knows. */
  private boolean freed = true;

  private boolean competing;

  /** The time since which no leader is known; 0 if one is. */
  private long leaderlessNanos;

  /** The failure of the last attempt, or null. */
  private Throwable failure;

  /** The checks that the store has answered since the end of the caller's timeout. */
  private int checks;

  private boolean ended;
  private Pace pace = Pace.NEW;

  private enum Pace {
    NEW,
    DELAYED,
    STARTED
  }

  /**
   * The outcome of an attempt to write the keys of a resource.
   *
   * @param taken empty if other callers have the resource
   * @param index the log index of the attempt
   */
  public record Attempt<T>(Optional<T> taken, long index) {}

  /**
   * Creates a caller, which does not wait yet.
   *
   * @param timeout the time to wait for others; zero to try once
   */
  public LockAcquisition(
      StoreAccess access,
      TurnRequest turn,
      Duration timeout,
      Function<TurnReply, CompletableFuture<Attempt<T>>> attempt) {
    this.access = access;
    this.scope =
        new Scope(
            access.environment().eventLoop(StoreService.LOOP),
            access.environment().clock(),
            "lock",
            this::giveUp);
    this.turn = turn;
    this.place = LocalWaitQueues.of(access.environment()).newPlace(access, turn, this);
    this.pacer = AcquisitionPacer.of(access.environment());
    this.attempt = attempt;
    this.beganNanos = scope.nowNanos();
    this.deadlineNanos = beganNanos + timeout.toNanos();
    this.claim = new ResourceClaim<>(access.environment());
  }

  /** Limits {@code timeout} so that it can be counted; rejects negative values. */
  public static Duration requireTimeout(Duration timeout) {
    if (timeout.isNegative()) {
      throw new IllegalArgumentException("timeout must not be negative, was " + timeout);
    }
    return DurationClamp.countable(timeout);
  }

  public CompletableFuture<Optional<T>> begin() {
    claim.whenAbandoned(() -> scope.execute(this::giveUp));
    claim.whenAttended(() -> {
      if (suspended) {
        scope.execute(this::resume);
      }
    });
    scope.execute(() -> {
      long waitNanos = turn.patient() ? deadlineNanos - scope.nowNanos() : CHECK_NANOS;
      deadline = scope.schedule(Math.max(0, waitNanos), this::checkStore);
      ask();
    });
    return claim;
  }

  private void ask() {
    if (ended || trying || asking != null || !place.mayAsk() || !hasStarted()) {
      return;
    }
    askedNanos = scope.nowNanos();
    CompletableFuture<TurnReply> next = access.turn(turn.after(askedNanos - beganNanos));
    asking = next;
    next.whenComplete((answer, error) -> scope.execute(() -> answered(next, answer)));
  }

  private boolean hasStarted() {
    if (pace == Pace.NEW) {
      pace = pacer.tryStart(start) ? Pace.STARTED : Pace.DELAYED;
    }
    return pace == Pace.STARTED;
  }

  private void start() {
    pace = Pace.STARTED;
    ask();
  }

  @Override
  public void admitted() {
    if (!turn.patient() || scope.nowNanos() - deadlineNanos < 0) {
      ask();
    }
  }

  @Override
  public void refused() {
    failure = null;
    if (!turn.patient()) {
      place.shareRefusal();
    }
    giveUp();
  }

  private void askIn(long delayNanos) {
    if (!askPlanned) {
      askPlanned = true;
      scope.schedule(
          delayNanos,
          () -> {
            askPlanned = false;
            ask();
          });
    }
  }

  private void answered(CompletableFuture<TurnReply> from, TurnReply reply) {
    // The reply is null if the request was cancelled.
    TurnRequest.Answer answer = reply == null ? TurnRequest.Answer.AGAIN : reply.answer();
    if (asking == from) {
      asking = null;
    }
    if (ended || claim.isGivenUp()) {
      if (answer.isTurn()) {
        access.decline(turn);
      }
      giveUp();
      return;
    }
    if (answer != TurnRequest.Answer.AGAIN) {
      leaderlessNanos = 0;
    }
    competing = answer == TurnRequest.Answer.COMPETE;
    if (answer.isTurn()) {
      attempt(reply);
    } else if (answer == TurnRequest.Answer.TAKEN) {
      refused();
    } else if (competing) {
      compete();
    } else {
      askAgain();
    }
  }

  private void askAgain() {
    if (scope.nowNanos() - askedNanos > LEADERLESS_NANOS) {
      // The caller has waited in line until the request timed out: repeats it at once, to keep its
      // place.
      leaderlessNanos = 0;
      ask();
      return;
    }
    if (leaderlessNanos == 0) {
      leaderlessNanos = scope.nowNanos();
    }
    if (scope.nowNanos() - leaderlessNanos < LEADERLESS_NANOS) {
      askIn(RETRY_NANOS);
    } else {
      attempt(UNASKED);
    }
  }

  private void compete() {
    if (freed) {
      attempt(UNASKED);
    } else {
      askIn(COMPETE_NANOS);
    }
  }

  private void attempt(TurnReply reply) {
    if (trying) {
      return;
    }
    if (isUnattended()) {
      access.decline(turn);
      suspend();
      return;
    }
    trying = true;
    freed = false;
    attempt
        .apply(reply)
        .whenComplete((outcome, error) -> scope.execute(() -> tried(outcome, error)));
  }

  private boolean isUnattended() {
    return turn.patient() && claim.isUnattended();
  }

  /** Leaves the resource to others until a thread or an action waits for it again. */
  private void suspend() {
    failure = null;
    leaderlessNanos = 0;
    freed = true;
    place.leave();
    if (!suspended) {
      suspended = true;
      resume();
    }
  }

  private void resume() {
    resumption.cancel();
    if (ended || !suspended) {
      return;
    }
    if (isUnattended()) {
      // Combinations such as allOf begin to wait without notice.
      resumption = scope.schedule(RESUME_NANOS, this::resume);
    } else {
      suspended = false;
      ask();
    }
  }

  private void tried(Attempt<T> outcome, Throwable error) {
    trying = false;
    failure = error;
    if (error == null && outcome.taken().isPresent()) {
      taken(outcome.taken().get());
    } else if (error == null && !turn.patient()) {
      refused();
    } else if (ended
        || claim.isGivenUp()
        || scope.nowNanos() - deadlineNanos >= 0
        || error != null
            && (FinalFailureClassifier.isFinal(error)
                || FailureInspector.cause(error) instanceof FinalRefusalException)) {
      giveUp();
    } else if (error != null) {
      freed = true;
      askIn(RETRY_NANOS);
    } else {
      if (competing && watch == null) {
        watch = access.watch(outcome.index() + 1, turn.resource(), this);
      }
      ask();
    }
  }

  /** Handles a change of the resource's keys, after which it may be free. */
  @Override
  public void change(KeyChange happening) {
    if (happening.value() == null) {
      scope.execute(this::freed);
    }
  }

  @Override
  public void gap(long resumeIndex) {
    scope.execute(this::freed);
  }

  private void freed() {
    freed = true;
    ask();
  }

  private void taken(T taken) {
    if (ended) {
      taken.close();
      return;
    }
    if (isUnattended()) {
      taken.close();
      suspend();
      return;
    }
    end();
    if (!claim.offer(Optional.of(taken), taken)) {
      claim.settle(Optional.empty(), null);
    }
  }

  /**
   * Probes the store, since an outage and a wait for the lock's holder both look like a missing
   * answer.
   */
  private void checkStore() {
    if (ended) {
      return;
    }
    if (pace != Pace.DELAYED) {
      place.probe(this::checked);
    } else if (scope.nowNanos() - beganNanos >= MIN_DELAY_NANOS) {
      failure =
          new RefusedException(
              "overloaded: too many requests of this process for locks or permits are under way");
      giveUp();
    } else {
      deadline = scope.schedule(CHECK_NANOS, this::checkStore);
    }
  }

  private void checked(Throwable error) {
    if (ended) {
      return;
    }
    if (error != null) {
      failure = FailureInspector.cause(error);
      giveUp();
    } else if (++checks > MAX_CHECKS) {
      failure = new IndeterminateException("the store answers reads, but not this request");
      giveUp();
    } else if (turn.patient() && !trying && failure == null && leaderlessNanos == 0) {
      giveUp();
    } else {
      deadline = scope.schedule(CHECK_NANOS, this::checkStore);
      if (turn.patient()) {
        // The caller may not have been in the line, so the resource may be free.
        attempt(UNASKED);
      }
    }
  }

  private void giveUp() {
    if (!ended) {
      end();
      claim.settle(Optional.empty(), failure);
    }
  }

  private void end() {
    ended = true;
    place.leave();
    pacer.leave(start);
    if (deadline != null) {
      deadline.cancel();
    }
    if (watch != null) {
      watch.close();
    }
    if (asking != null) {
      asking.cancel(false);
    }
  }
}
