package io.quorate.resilience.balance;

import java.util.Collection;

/**
 * Detects that a fleet lacks capacity, so that an ejection would only move the failures to other
 * replicas. Guarded by the balancer's lock.
 *
 * <p>An overload begins when most replicas in service time out or refuse calls. It ends when no
 * replica has failed for 10 s, but at most 30 s after the majority has recovered: a replica that
 * still fails may be broken. If the overload then returns, ejections have caused it, and that limit
 * is 5 min.
 */
final class FleetOverloadDetector {
  /** Time-outs or refusals since its last answer that make a replica congested. */
  private static final int CONGESTED = 3;

  private static final long CALM_NANOS = 10_000_000_000L;
  private static final long FIRST_HOLD_NANOS = 30_000_000_000L;
  private static final long LONG_HOLD_NANOS = 300_000_000_000L;

  private boolean isOn;

  /** The limit of the present or last overload; 0 before the first. */
  private long holdNanos;

  private long mostCongestedNanos;
  private long anyFailingNanos;

  /** Updates the state from the members' latest calls; returns whether the fleet is overloaded. */
  <T> boolean update(Collection<Member<T>> members, long nowNanos) {
    int serving = 0;
    int congested = 0;
    boolean hasEjected = false;
    for (Member<T> member : members) {
      hasEjected |= member.ejected;
      if (member.healthy && !member.ejected && !member.draining) {
        boolean isCongested = member.congestion.get() >= CONGESTED;
        boolean isFailing = isCongested || member.consecutiveFailures.get() >= CONGESTED;
        anyFailingNanos = isFailing ? nowNanos : anyFailingNanos;
        // A replica that fails at once has no queue and does no work.
        serving += isCongested || !isFailing ? 1 : 0;
        congested += isCongested ? 1 : 0;
      }
    }
    long sinceNanos = nowNanos - mostCongestedNanos;
    if (2 * congested > serving) {
      if (!isOn) {
        boolean isRelapse =
            hasEjected && holdNanos > 0 && sinceNanos < holdNanos + 2 * FIRST_HOLD_NANOS;
        holdNanos = isRelapse ? LONG_HOLD_NANOS : FIRST_HOLD_NANOS;
      }
      mostCongestedNanos = nowNanos;
      isOn = true;
    } else {
      isOn &= sinceNanos >= 0 && sinceNanos < holdNanos && nowNanos - anyFailingNanos < CALM_NANOS;
    }
    return isOn;
  }
}
