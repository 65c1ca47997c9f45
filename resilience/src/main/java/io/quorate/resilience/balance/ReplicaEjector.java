package io.quorate.resilience.balance;

import io.quorate.resilience.balance.LoadBalancer.Listener;
import java.util.Collection;
import java.util.List;
import java.util.function.Predicate;
import java.util.function.Supplier;

/**
 * Ejects the members whose calls fail, and readmits them after a pause and a probation. Guarded by
 * the lock of the {@link Roster}.
 */
final class ReplicaEjector<T> {
  private final EjectionOptions options;

  /** A live view of the balancer's members. */
  private final Collection<Member<T>> members;

  private final SlowStart slowStart;
  private final Notices<Listener<T>> notices;
  private final Supplier<Fleet<T>> fleet;
  private final FleetOverloadDetector overload = new FleetOverloadDetector();
  private final CommonOutageDetector outage = new CommonOutageDetector();

  /** Calls to members that have left, modulo 2^40 as all counts of calls. */
  private long pastCalls;

  ReplicaEjector(
      EjectionOptions options,
      Collection<Member<T>> members,
      SlowStart slowStart,
      Notices<Listener<T>> notices,
      Supplier<Fleet<T>> fleet) {
    this.options = options;
    this.members = members;
    this.slowStart = slowStart;
    this.notices = notices;
    this.fleet = fleet;
  }

  /** Keeps the calls of a removed member in the count that ends pauses. */
  void left(Member<T> member) {
    pastCalls += member.picks();
  }

  /** Returns a member to service without probation or slow start; true if it was out. */
  boolean pardon(Member<T> member, long nowNanos) {
    boolean wasOut = member.ejected || member.onProbation;
    member.ramping &= !member.established;
    if (member.ejected) {
      readmit(member, nowNanos);
    }
    member.pause.clear(nowNanos);
    member.onProbation = false;
    return wasOut;
  }

  /**
   * The first call after a pause, or a trial during the pause, decides whether a member returns.
   */
  void decideProbation(
      Member<T> member, boolean success, long startNanos, long endNanos, long nowNanos) {
    // A late answer from before the ejection says nothing about the member's present state.
    if (!member.onProbation || !member.pause.isJudgedBy(startNanos, member.ejected)) {
      return;
    }
    long tookNanos = Math.max(0, endNanos - startNanos);
    if (success) {
      if (member.ejected) {
        member.pause.end(nowNanos);
        readmit(member, nowNanos);
      }
      member.onProbation = false;
      member.consecutiveFailures.set(0);
      slowStart.comeBack(member, nowNanos);
      // After a wider outage the fleet needs the capacity at once.
      member.ramping &=
          members.stream().noneMatch(other -> other != member && wasOutLately(other, nowNanos));
    } else if (member.ejected) {
      endTrial(member, tookNanos, nowNanos);
    } else if (!member.pause.isLong() || OutlierDetector.hasFailedProbation(member, members)) {
      ejectOrTryOthers(member, true, tookNanos, nowNanos);
    }
  }

  private boolean wasOutLately(Member<T> member, long nowNanos) {
    return member.ejected
        || member.onProbation
        || member.pause.hasLastedUntil(nowNanos - slowStart.nanos());
  }

  private static void endTrial(Member<?> member, long tookNanos, long nowNanos) {
    member.trial.set(false);
    member.onProbation = false;
    member.pause.trialFailed(tookNanos, nowNanos);
  }

  /** Ejects a member that fails, unless all requests do or too many are ejected already. */
  void ejectIfFailing(Member<T> member, long nowNanos) {
    // A short outage may fall between two sweeps.
    outage.update(fleet.get().preferred(), members, calls());
    if (OutlierDetector.isFailing(member, members, options.consecutiveFailures())) {
      ejectOrTryOthers(member, false, 0, nowNanos);
    }
  }

  /**
   * Ejects a member. If too many are ejected already, ends their pauses instead: they may have
   * recovered, while this member is known to fail.
   */
  private void ejectOrTryOthers(
      Member<T> member, boolean failedAgain, long tookNanos, long nowNanos) {
    eject(member, failedAgain, tookNanos, nowNanos);
    if (member.ejected || member.removed) {
      return;
    }
    member.spared = options.maxEjectedShare() > 0;
    readmitAll(other -> other.pause.mayEnd(nowNanos), nowNanos);
  }

  private void readmitAll(Predicate<Member<T>> isDue, long nowNanos) {
    for (Member<T> other : members) {
      if (other.ejected && isDue.test(other)) {
        other.pause.end(nowNanos);
        readmit(other, nowNanos);
      }
    }
  }

  /**
   * Ejects a member, unless too many are ejected already.
   *
   * @param failedAgain whether it has not answered a single call since its last ejection
   * @param tookNanos the time that its last call took to fail; 0 if unknown
   */
  private void eject(Member<T> member, boolean failedAgain, long tookNanos, long nowNanos) {
    if (member.removed || member.ejected || member.healthy && overload.update(members, nowNanos)) {
      return;
    }
    long ejected = members.stream().filter(m -> m.ejected).count();
    // An unhealthy member is called only in panic mode: its ejection costs no capacity.
    boolean isConfirmed =
        !member.healthy && fleet.get().available > 0 && options.maxEjectedShare() > 0;
    if (!isConfirmed && ejected + 1 > options.maxEjectedShare() * members.size()) {
      return;
    }
    slowStart.update(member, nowNanos, () -> member.ejected = true);
    member.onProbation = false;
    long nanos = member.pause.begin(failedAgain, tookNanos, calls(), nowNanos);
    notices.add(listener -> listener.onEjected(member.target, nanos));
  }

  /** Calls to all members so far, present and past. */
  private long calls() {
    return pastCalls + members.stream().mapToLong(Member::picks).sum();
  }

  private void readmit(Member<T> member, long nowNanos) {
    long awaySinceNanos = member.awaySinceNanos;
    member.trial.set(false);
    slowStart.update(member, nowNanos, () -> member.ejected = false);
    // Full share at once, but one call at a time: the ramp begins when the first has succeeded.
    member.ramping = false;
    member.awaySinceNanos = awaySinceNanos;
    member.consecutiveFailures.set(0);
    member.judged();
    member.judged(); // Twice: the stretch before is that of the outage.
    member.onProbation = true;
    notices.add(listener -> listener.onReadmitted(member.target));
  }

  /** Ends the pauses and ramps that are over; returns whether the fleet has changed. */
  boolean sweep(long nowNanos) {
    long calls = calls();
    outage.update(fleet.get().preferred(), members, calls);
    boolean changed = false;
    boolean isOverloaded = overload.update(members, nowNanos);
    for (Member<T> member : members) {
      if (isOverloaded && member.healthy) {
        changed |= pardon(member, nowNanos);
      } else if (member.ejected && member.pause.isOver(calls, nowNanos)) {
        readmit(member, nowNanos);
        changed = true;
      } else if (member.ejected) {
        // Readmitted by the next sweep: the call that runs this one began during the pause.
        member.pause.endAfterManyCalls(calls, nowNanos);
        changed |= offerTrial(member, nowNanos);
      }
      if (member.spared && (member.ejected || member.hasAnswered())) {
        member.spared = false;
        if (!member.ejected) {
          // Replicas that failed together often recover together.
          readmitAll(other -> true, nowNanos);
        }
        changed = true;
      }
      changed |= member.reviewFruitless();
      if (member.ramping && nowNanos - member.rampFromNanos >= member.rampNanos) {
        member.ramping = false;
        slowStart.noteUse(member);
      }
    }
    changed |= judge(nowNanos);
    return changed;
  }

  /** Lets one call try an ejected member when that is due; returns true if a trial begins now. */
  private boolean offerTrial(Member<T> member, long nowNanos) {
    if (member.onProbation && !member.trial.get() && member.inFlight() == 0) {
      // The last trial was cancelled.
      endTrial(member, 0, nowNanos);
    }
    if (member.onProbation || !member.pause.isTrialDue(nowNanos)) {
      return false;
    }
    member.onProbation = true;
    member.trial.set(true);
    return true;
  }

  /** Compares the success rate of each member that has had enough calls with that of the others. */
  private boolean judge(long nowNanos) {
    List<Member<T>> worse = OutlierDetector.belowRequiredRate(members, options);
    worse.forEach(member -> eject(member, false, 0, nowNanos));
    return worse.stream().anyMatch(member -> member.ejected);
  }
}
