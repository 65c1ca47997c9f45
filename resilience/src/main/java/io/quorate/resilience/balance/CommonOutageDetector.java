package io.quorate.resilience.balance;

import java.util.Arrays;
import java.util.Collection;

/**
 * Lifts the penalties of an outage that all replicas had in common. Such penalties do not
 * distinguish the replicas, and would hide their latencies for up to ten seconds. Guarded by the
 * balancer's lock.
 *
 * <p>An outage begins when each replica of the preferred zone has failed its last call. It ends
 * after a run of calls without a failure. Ending it at the first answer would send all calls to the
 * replica that returns first.
 */
final class CommonOutageDetector {
  private static final int CALM_CALLS = 20;

  private boolean isOn;

  /** The members' failures at the last update. */
  private long failures;

  /** The calls before the present run, modulo 2^40. */
  private long callsBefore;

  /**
   * Updates the state from the members' latest calls.
   *
   * @param calls calls to all replicas so far, modulo 2^40
   */
  <T> void update(Group<T> preferred, Collection<Member<T>> members, long calls) {
    boolean allFail =
        preferred.members.length > 0
            && Arrays.stream(preferred.members).noneMatch(Member::hasAnswered);
    isOn |= allFail;
    if (!isOn) {
      return;
    }
    long failuresNow = members.stream().mapToLong(member -> member.failures.get()).sum();
    if (allFail || failuresNow != failures) {
      failures = failuresNow;
      callsBefore = calls;
    } else if ((calls - callsBefore & Member.COUNT_MASK) >= CALM_CALLS) {
      isOn = false;
      members.forEach(Member::resetLatency);
    }
  }
}
