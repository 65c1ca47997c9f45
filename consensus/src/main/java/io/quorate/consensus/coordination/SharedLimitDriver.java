package io.quorate.consensus.coordination;

import io.quorate.consensus.coordination.SharedLimitCore.Outcome;
import io.quorate.consensus.coordination.SharedLimitCore.Update;
import io.quorate.consensus.coordination.SharedLimitCore.Waiters;
import io.quorate.consensus.raft.Read;
import io.quorate.consensus.replica.FinalFailureClassifier;
import io.quorate.consensus.store.ConsistentStore;
import io.quorate.consensus.store.Transaction;
import io.quorate.consensus.store.WatchOptions;
import io.quorate.consensus.store.lease.LeaseHandoffWait;
import io.quorate.core.Environment;
import io.quorate.core.EventLoop;
import io.quorate.core.OperationException;
import io.quorate.core.RefusedException;
import io.quorate.core.Registration;
import io.quorate.core.callback.ReplyFuture;
import io.quorate.core.callback.ResourceClaim;
import io.quorate.core.future.FailureInspector;
import io.quorate.core.lifecycle.Scope;
import java.util.Iterator;
import java.util.LinkedHashMap;
import java.util.Map;
import java.util.Optional;
import java.util.concurrent.CompletableFuture;
import java.util.function.BooleanSupplier;
import org.slf4j.Logger;
import org.slf4j.LoggerFactory;

/**
 * Runs the rounds of a {@link SharedLimitCore} against the store, and serves the callers of one
 * process. Methods that are not private are thread-safe; the state is owned by the loop.
 */
final class SharedLimitDriver {
  private static final Logger log = LoggerFactory.getLogger(SharedLimit.class);

  /** Enough for most limits; the store answers a scan of this size without freezing its state. */
  private static final int USUAL_KEYS = 256;

  /** A starved process advances the log time at most this often in a period. */
  private static final int ADVANCES_PER_PERIOD = 64;

  private enum Phase {
    RESTING,
    RESERVING,
    RELEASED
  }

  private record Waiting(long permits, ReplyFuture<Boolean> granted, BooleanSupplier closed) {}

  private final Environment environment;
  private final Scope scope;
  private final ConsistentStore<String, Long> store;
  private final String process;
  private final long periodNanos;
  private final LimitKeys keys;
  private final SharedLimitCore core;
  private final PermitReservation reservation;
  private final LimitDemand demand;
  private final CompletableFuture<Void> released = new CompletableFuture<>();

  /** The waiting callers in their order, each with the timer that ends its wait. */
  private final Map<Waiting, EventLoop.Timer> waiting = new LinkedHashMap<>();

  /** The limit in force, for other threads. */
  private volatile long limit;

  /** The permits of the first waiting caller, which {@link #tryAcquire} must leave. */
  private volatile long awaited;

  private volatile Registration needs = () -> {};

  private Phase phase = Phase.RESTING;
  private EventLoop.Timer nextRound = () -> {};

  /** True if a round is to start as soon as the pause of the core allows. */
  private boolean requested;

  private long roundNanos;
  private long advancedNanos;

  /** The log index of the last write that was answered, whether or not its condition held. */
  private long writtenIndex;

  /** True if the last round failed, so that an outage is logged once. */
  private boolean failing;

  SharedLimitDriver(
      ConsistentStore<String, Long> store, String process, long permits, long periodNanos) {
    this.environment = store.environment();
    this.scope = new Scope(environment.eventLoop("store"), environment.clock(), "the limit");
    this.store = store;
    this.process = process;
    this.periodNanos = periodNanos;
    this.limit = permits;
    this.advancedNanos = scope.nowNanos();
    this.keys = new LimitKeys(process, periodNanos);
    this.core = new SharedLimitCore(permits, periodNanos, advancedNanos);
    this.reservation = core.reservation();
    this.demand = core.demand();
  }

  SharedLimitDriver begin() {
    scope.execute(this::startRound);
    needs =
        store.watch(WatchOptions.prefix(LimitKeys.NEED), event -> scope.execute(this::needChanged));
    return this;
  }

  /** Makes {@code permits} the limit that this process announces. */
  void name(long permits) {
    scope.execute(() -> {
      core.name(permits);
      limit = permits;
      requestRound();
    });
  }

  boolean tryAcquire(long permits) {
    if (permits > limit || scope.isClosed()) {
      return false;
    }
    demand.asked(permits);
    if (take(permits, awaited)) {
      return true;
    }
    if (demand.refused(permits)) {
      scope.execute(this::requestRound);
    }
    return false;
  }

  /** Waits for permits until the timeout, or until {@code callerClosed} is true. */
  CompletableFuture<Boolean> acquire(
      long permits, long timeoutNanos, BooleanSupplier callerClosed) {
    ResourceClaim<Boolean> granted = new ResourceClaim<>(environment);
    Waiting caller = new Waiting(permits, granted, callerClosed);
    granted.whenAbandoned(() -> scope.execute(this::serve));
    demand.asked(permits);
    scope.execute(() -> {
      waiting.put(caller, scope.schedule(timeoutNanos, () -> expire(caller)));
      serve();
      if (!waiting.isEmpty()) {
        requestRound();
      }
    });
    return caller.granted();
  }

  /** Refuses the waiting callers whose {@link SharedLimit} has been closed. */
  void refuseClosedCallers() {
    scope.execute(() ->
        waiting.keySet().stream()
            .filter(caller -> caller.closed().getAsBoolean())
            .toList()
            .forEach(this::expire));
  }

  private boolean take(long permits, long kept) {
    if (!reservation.take(permits, kept)) {
      return false;
    }
    if (reservation.claimRefill()) {
      scope.execute(this::requestRound);
    }
    return reservation.validNanos(scope.nowNanos()) > 0;
  }

  /** Grants permits to waiting callers in their order. */
  private void serve() {
    Iterator<Map.Entry<Waiting, EventLoop.Timer>> callers = waiting.entrySet().iterator();
    while (callers.hasNext()) {
      Map.Entry<Waiting, EventLoop.Timer> entry = callers.next();
      Waiting next = entry.getKey();
      boolean hopeless =
          scope.isClosed()
              || next.granted().isDone()
              || next.closed().getAsBoolean()
              || next.permits() > limit;
      if (!hopeless && !take(next.permits(), 0)) {
        awaited = next.permits();
        return;
      }
      entry.getValue().cancel();
      callers.remove();
      if (hopeless) {
        refuse(next);
      } else {
        next.granted().settle(true, null);
      }
    }
    awaited = 0;
  }

  private void expire(Waiting caller) {
    EventLoop.Timer timeout = waiting.remove(caller);
    if (timeout != null) {
      timeout.cancel();
      refuse(caller);
      serve();
    }
  }

  private void refuse(Waiting caller) {
    caller.granted().settle(false, null);
    // Small requests still count as demand, since their callers usually ask again.
    if (caller.permits() > limit / 2) {
      demand.withdraw(caller.permits());
    }
    // Permits that were collected for the caller return to the other processes.
    requestRound();
  }

  /** Another process has a shortage, and this one may have reserved more than necessary. */
  private void needChanged() {
    if (reservation.left() > 0) {
      requestRound();
    }
  }

  private void requestRound() {
    if (!requested) {
      requested = true;
      scheduleRound();
    }
  }

  private void scheduleRound() {
    if (phase == Phase.RESTING && !scope.isClosed()) {
      long afterNanos = requested ? core.pauseNanos() : core.intervalNanos();
      nextRound.cancel();
      nextRound =
          scope.schedule(
              Math.max(0, afterNanos - (scope.nowNanos() - roundNanos)), this::startRound);
    }
  }

  private void startRound() {
    if (phase != Phase.RESTING || scope.isClosed()) {
      return;
    }
    phase = Phase.RESERVING;
    requested = false;
    roundNanos = scope.nowNanos();
    // The condition of a write detects an outdated state, so the local replica may answer.
    Read mode = core.isFar() && !failing ? Read.atLeast(writtenIndex) : Read.LINEARIZABLE;
    scope.then(
        advanceLogTime().thenCompose(advanced -> read(mode)),
        (use, error) -> {
          if (error != null || scope.isClosed()) {
            endRound(Outcome.REFUSED, error);
          } else {
            reserve(use);
          }
        });
  }

  /** Keys expire only with a log entry, which a leader may delay for an election time-out. */
  private CompletableFuture<?> advanceLogTime() {
    if (!core.isStarved() || roundNanos - advancedNanos < periodNanos / ADVANCES_PER_PERIOD) {
      return CompletableFuture.completedFuture(null);
    }
    advancedNanos = roundNanos;
    // A command that names no key would need the right to write everything.
    return store.transaction().ifAbsent(LimitKeys.MARK).commit();
  }

  /** Reads all keys: the former format has one for each reservation of the last period. */
  private CompletableFuture<LimitUsage> read(Read mode) {
    return store
        .scanAll(USUAL_KEYS, mode)
        .thenCompose(scan ->
            scan.items().size() < USUAL_KEYS
                ? CompletableFuture.completedFuture(scan)
                : store.scanAll(Integer.MAX_VALUE, mode))
        .thenApply(scan -> new LimitUsage(scan, process));
  }

  private void reserve(LimitUsage use) {
    serve();
    double total = waiting.keySet().stream().mapToDouble(Waiting::permits).sum();
    Optional<Update> update = core.plan(use, new Waiters((long) total, awaited), scope.nowNanos());
    limit = core.limit();
    if (update.isEmpty()) {
      endRound(Outcome.DONE, null);
      return;
    }
    boolean claims = core.isFar() && LimitKeys.allowsClaim(use);
    Transaction<String, Long> write =
        claims
            ? keys.claim(store.transaction(), use, update.get())
            : keys.reserve(store.transaction(), use, update.get());
    if (core.isFar() && use.ownNames().isEmpty()) {
      // Even after a conflict, the next round can then write a claim.
      keys.name(write.otherwise(), update.get());
    }
    scope.then(
        write.commit(),
        (result, error) -> {
          if (error != null) {
            boolean refused = FailureInspector.cause(error) instanceof RefusedException;
            endRound(refused ? Outcome.REFUSED : Outcome.UNKNOWN, error);
            return;
          }
          writtenIndex = result.version();
          if (claims && result.held()) {
            confirmClaim();
          } else {
            endRound(result.held() ? Outcome.DONE : Outcome.CONFLICT, null);
          }
        });
  }

  private void confirmClaim() {
    scope.then(
        read(Read.atLeast(writtenIndex)),
        (after, error) -> {
          core.confirm(Optional.ofNullable(after));
          endRound(Outcome.DONE, error);
        });
  }

  private void endRound(Outcome outcome, Throwable error) {
    core.ended(outcome, scope.nowNanos() - roundNanos);
    report(error);
    serve();
    phase = Phase.RESTING;
    if (scope.isClosed()) {
      release();
      return;
    }
    boolean missing = demand.isMissing(reservation.left());
    boolean low = reservation.claimRefill();
    requested |= missing || low || outcome == Outcome.CONFLICT || !waiting.isEmpty();
    scheduleRound();
  }

  private void report(Throwable error) {
    if (error != null && FinalFailureClassifier.isFinal(error)) {
      scope.close();
    } else if (error != null && !(FailureInspector.cause(error) instanceof OperationException)) {
      log.error("permits cannot be reserved process={}", process, error);
    } else if (error != null && !failing) {
      log.warn(
          "permits cannot be reserved, calls are refused until the group answers process={}"
              + " reason={}",
          process,
          FailureInspector.cause(error).getMessage());
    }
    failing = error != null;
  }

  boolean isClosed() {
    return scope.isClosed();
  }

  /** Refuses all callers; completes when the unused permits are free, or after a short wait. */
  CompletableFuture<Void> end() {
    scope.close();
    scope.execute(() -> {
      serve();
      // A round in progress changes the number of permits to return, and releases them itself.
      if (phase == Phase.RESTING) {
        release();
      }
    });
    return LeaseHandoffWait.limit(environment, released);
  }

  private void release() {
    phase = Phase.RELEASED;
    nextRound.cancel();
    needs.close();
    long used = reservation.clear();
    scope.then(
        keys.release(store.transaction(), core.announced(), used).commit(),
        (result, error) -> mergeIf(error == null && used > 0, error));
  }

  private void mergeIf(boolean necessary, Throwable failure) {
    if (necessary) {
      scope.then(
          read(Read.LINEARIZABLE).thenCompose(use -> keys.merge(store.transaction(), use).commit()),
          (result, error) -> mergeIf(error == null && !result.held(), error));
      return;
    }
    if (failure != null) {
      log.debug("reservation not released, will expire process={}", process, failure);
    }
    released.complete(null);
  }
}
