package io.quorate.resilience.balance;

import java.util.Collection;

/**
 * Detects that a fleet lacks capacity, so that an ejection would only move the failures to other
 * replicas. Guarded by the balancer's lock.
 *
 * <p>An overload begins when most replicas in service time out or refuse calls. It lasts while
 * their backlog drains: until no replica has been congested for 10 s, but for no more than 20 times
 * its own duration, the time that a fleet at 95 % load needs. If ejections have caused it, it also
 * lasts while any replica keeps failing, for up to 5 min: another ejection would bring it back.
 */
final class Overload {
  /** Time-outs or refusals since its last answer that make a replica congested. */
  private static final int CONGESTED = 3;

  private static final long CALM_NANOS = 10_000_000_000L;
  private static final long DRAIN_FACTOR = 20;
  private static final long LONGEST_DRAIN_NANOS = 600_000_000_000L;

  private static final long LONGEST_HOLD_NANOS = 300_000_000_000L;

  private boolean isOn;
  private boolean isCausedByEjections;
  private long anyDownNanos;
  private long beganNanos;
  private long mostCongestedNanos;
  private long anyCongestedNanos;

  /** Updates the state from the members' latest calls; returns whether the fleet is overloaded. */
  <T> boolean update(Collection<Member<T>> members, long nowNanos) {
    int serving = 0;
    int congested = 0;
    boolean hasEjected = false;
    for (Member<T> member : members) {
      boolean isCongested = member.congestion.get() >= CONGESTED;
      boolean isDown = !isCongested && member.consecutiveFailures.get() >= CONGESTED;
      hasEjected |= member.ejected && member.healthy;
      anyDownNanos = isDown && member.healthy ? nowNanos : anyDownNanos;
      if (member.healthy && !member.ejected && !member.draining && !isDown) {
        serving++;
        congested += isCongested ? 1 : 0;
      }
    }
    anyCongestedNanos = congested > 0 ? nowNanos : anyCongestedNanos;
    if (2 * congested > serving) {
      isCausedByEjections = hasEjected || isOn && isCausedByEjections;
      beganNanos = isOn ? beganNanos : nowNanos;
      mostCongestedNanos = nowNanos;
      isOn = true;
    } else if (isOn) {
      long drainNanos =
          Math.min(LONGEST_DRAIN_NANOS, DRAIN_FACTOR * (mostCongestedNanos - beganNanos));
      long sinceNanos = nowNanos - mostCongestedNanos;
      boolean isDraining = sinceNanos < drainNanos && nowNanos - anyCongestedNanos < CALM_NANOS;
      boolean wouldRecur =
          isCausedByEjections
              && sinceNanos < LONGEST_HOLD_NANOS
              && nowNanos - anyDownNanos < CALM_NANOS;
      isOn = sinceNanos >= 0 && (isDraining || wouldRecur);
    }
    return isOn;
  }
}
