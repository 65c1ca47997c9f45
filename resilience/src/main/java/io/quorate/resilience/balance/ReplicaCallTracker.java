package io.quorate.resilience.balance;

import io.quorate.resilience.Outcome;
import io.quorate.resilience.Verdict;
import io.quorate.resilience.balance.LoadBalancer.Listener;
import java.lang.invoke.MethodHandles;
import java.lang.invoke.VarHandle;
import java.util.List;
import java.util.Objects;
import java.util.concurrent.CopyOnWriteArrayList;

/**
 * The calls in flight at a balancer's replicas: the target of each call, and the statistics
 * recorded when it ends. Lock-free, allocates nothing.
 */
final class ReplicaCallTracker<T> {
  /** A cancelled call that took less time was not sent. */
  private static final long SENT_NANOS = 50_000;

  private static final VarHandle REAP_AT;

  static {
    try {
      REAP_AT =
          MethodHandles.lookup().findVarHandle(ReplicaCallTracker.class, "reapAtNanos", long.class);
    } catch (ReflectiveOperationException e) {
      throw new ExceptionInInitializerError(e);
    }
  }

  private final Leases<Member<T>> leases = new Leases<>();
  private final Roster<T> roster;
  private final Decay decay;
  private final long leaseNanos;

  /** The lowest latency that a failure counts as. */
  private final float penaltyNanos;

  private final int consecutiveFailures;

  /** Null if there is no listener. */
  private final Listener<T> listener;

  /** Notified when several calls in a row have failed at one replica. */
  private final Runnable onFailing;

  private final CallbackFailureLog listenerFailures = new CallbackFailureLog("balancer's listener");

  /** The deployments that are watching a replica. */
  final List<DeploymentSoakMonitor<T>> soaks = new CopyOnWriteArrayList<>();

  private volatile long reapAtNanos;
  private volatile long leaked;

  /**
   * @param consecutiveFailures the number of consecutive failures that ejects a replica
   * @param listener notified of each call; may be null
   * @param onFailing notified when several calls in a row have failed at one replica
   */
  ReplicaCallTracker(
      Roster<T> roster,
      Decay decay,
      BalancerOptions options,
      int consecutiveFailures,
      Listener<T> listener,
      Runnable onFailing,
      long nowNanos) {
    this.roster = roster;
    this.decay = decay;
    leaseNanos = options.leaseTimeout().toNanos();
    penaltyNanos = options.latencyDecay().toNanos();
    this.consecutiveFailures = consecutiveFailures;
    this.listener = listener;
    this.onFailing = onFailing;
    reapAtNanos = nowNanos + leaseNanos;
  }

  /**
   * Begins a call at {@code member}, which has counted it already; {@link Leases#NONE} at the
   * limit.
   */
  long begin(Member<T> member, long nowNanos, long random) {
    long token = leases.claim(member, nowNanos, random);
    if (token == Leases.NONE) {
      member.end();
    }
    return token;
  }

  T target(long token) {
    Member<T> member = leases.holder(token);
    if (member == null) {
      throw new IllegalArgumentException("token must be of a call in flight, was " + token);
    }
    return member.target;
  }

  /** Returns whether the replica of a call is known to fail, while others are available. */
  boolean isSuspect(long token) {
    Member<T> member = leases.holder(token);
    return member != null && (member.onProbation || member.ejected) && !roster.fleet().panicking;
  }

  /** The time at which a call in flight began. */
  long startNanos(long token) {
    return leases.startNanos(token);
  }

  /** Exempts a call from leases: the caller waits for its end, however long it takes. */
  void await(long token) {
    leases.await(token);
  }

  /** Ends a call; false if its outcome was recorded before. */
  boolean end(long token, Verdict verdict, long nowNanos) {
    Objects.requireNonNull(verdict, "verdict");
    Member<T> member = leases.holder(token);
    long startNanos = leases.startNanos(token);
    if (member == null || !leases.release(token)) {
      return false;
    }
    if (startNanos == Leases.ABANDONED) {
      member.end();
      member.abandoned.decrementAndGet();
      return false;
    }
    learn(member, verdict, startNanos, nowNanos);
    member.end();
    judge(member, verdict, startNanos, nowNanos);
    tell(member, verdict.outcome(), nowNanos - startNanos);
    return true;
  }

  /**
   * Records the outcome of a call that stays in flight until its work has ended; true if it has
   * ended already.
   */
  boolean abandon(long token, Outcome outcome, long nowNanos) {
    Objects.requireNonNull(outcome, "outcome");
    Member<T> member = leases.holder(token);
    long startNanos = leases.startNanos(token);
    if (member == null || startNanos == Leases.ABANDONED) {
      return member == null;
    }
    leases.abandon(token);
    Verdict verdict = outcome == Outcome.FAILURE ? Verdict.TIMED_OUT : Verdict.of(outcome);
    learn(member, verdict, startNanos, nowNanos);
    member.abandoned.incrementAndGet();
    judge(member, verdict, startNanos, nowNanos);
    tell(member, outcome, nowNanos - startNanos);
    return false;
  }

  /** Releases, once per lease, abandoned calls that have not ended since. */
  void reap(long nowNanos) {
    long reapAt = reapAtNanos;
    if (nowNanos - reapAt >= 0 && REAP_AT.compareAndSet(this, reapAt, nowNanos + leaseNanos)) {
      // Only this thread writes it until the next reap.
      leaked = leaked + leases.reap(Member::end);
    }
  }

  /** Adapts to a clock that has stepped back. */
  void stepBack(long nanos) {
    REAP_AT.getAndAdd(this, -nanos);
  }

  /** The number of calls that never ended and were released. */
  long leaked() {
    return leaked;
  }

  private void learn(Member<T> member, Verdict verdict, long startNanos, long nowNanos) {
    long latencyNanos = Math.max(0, nowNanos - startNanos);
    int tick = decay.tick(nowNanos);
    long before = member.latency.word();
    switch (verdict) {
      case ANSWERED -> {
        member.latency.record(latencyNanos, tick);
        // Reads first, so that the healthy case writes no shared memory.
        if (member.consecutiveFailures.get() != 0) {
          member.consecutiveFailures.set(0);
        }
        if (member.congestion.get() != 0) {
          member.congestion.set(0);
        }
      }
      case FAILED, TIMED_OUT, REFUSED -> {
        if (verdict != Verdict.FAILED) {
          member.congestion.incrementAndGet();
        }
        member.failures.incrementAndGet();
        member.latency.penalize(latencyNanos, penaltyNanos, tick);
      }
      case INVALID, CANCELLED -> learnIgnored(member, verdict, latencyNanos, tick);
      default -> throw new AssertionError("unhandled verdict " + verdict);
    }
    if (member.latency.word() != before) {
      member.costsAnew();
    }
  }

  private static void learnIgnored(Member<?> member, Verdict verdict, long latencyNanos, int tick) {
    member.ignored.incrementAndGet();
    if (verdict == Verdict.INVALID || latencyNanos >= SENT_NANOS) {
      member.fruitless.incrementAndGet();
    }
    member.latency.abandon(latencyNanos, tick);
  }

  private void judge(Member<T> member, Verdict verdict, long startNanos, long nowNanos) {
    if (!soaks.isEmpty()) {
      soaks.forEach(soak -> soak.add(member.target, verdict, nowNanos));
    }
    if (member.needsReview()) {
      // Not left to the next sweep: a replica that rejects at once takes many calls until then.
      roster.reviewProof(member);
    }
    boolean success = verdict == Verdict.ANSWERED;
    if (!success && !verdict.isAgainstTarget()) {
      return;
    }
    if (member.onProbation) {
      roster.decideProbation(member, success, startNanos, nowNanos);
    } else if (!success
        && member.consecutiveFailures.incrementAndGet() % consecutiveFailures == 0) {
      roster.ejectIfFailing(member);
      onFailing.run();
    }
  }

  private void tell(Member<T> member, Outcome outcome, long latencyNanos) {
    if (listener == null) {
      return;
    }
    try {
      listener.onDone(member.target, outcome, Math.max(0, latencyNanos));
    } catch (RuntimeException | Error e) {
      listenerFailures.add(e);
    }
  }
}
