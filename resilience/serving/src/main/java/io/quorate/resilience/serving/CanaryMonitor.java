package io.quorate.resilience.serving;

import io.quorate.resilience.Verdict;
import io.quorate.resilience.judge.FailureRateComparison;
import java.util.Iterator;
import java.util.LinkedHashSet;
import java.util.Map;
import java.util.Optional;
import java.util.Set;
import java.util.TreeMap;
import java.util.stream.Stream;

/**
 * Collects the evidence on whether each canary version is worse than the main version. Guarded by
 * the lock of {@link SplitRouter}.
 */
final class CanaryMonitor {
  /**
   * A call hangs if it takes this long, and ten times as long as recent calls of the main version.
   */
  private static final long HANG_NANOS = 5_000_000_000L;

  private static final int MAX_PENDING = 1_000;
  private static final int RECENT_ANSWERS = 1_000;
  private static final int MAX_USERS = 64;

  /** A call to a version on trial. Compared by identity. */
  static final class Call {
    private final Trial trial;
    private final long beganNanos;
    private boolean isJudged;

    private Call(Trial trial, long beganNanos) {
      this.trial = trial;
      this.beganNanos = beganNanos;
    }
  }

  private static final class Trial {
    final String version;
    final FailureRateComparison comparison;

    /** The same without refusals, which may hide other failures if they hit both versions. */
    final FailureRateComparison accepted;

    /** Calls without a verdict, the oldest first. */
    final Set<Call> pending = new LinkedHashSet<>();

    /** The latest users whose calls failed at both versions. */
    final Set<String> failingUsers = new LinkedHashSet<>();

    Trial(String version, long nowNanos) {
      this.version = version;
      this.comparison = new FailureRateComparison(nowNanos);
      this.accepted = new FailureRateComparison(nowNanos);
    }
  }

  private final Map<String, Trial> trials = new TreeMap<>();
  private String main = "";

  /** The slowest of the main version's last 1,000 to 2,000 answers; -1 before the first. */
  private long slowestNanos = -1;

  /** The slowest answer since {@link #answers} was 0. */
  private long latelyNanos;

  private int answers;

  /** Follows a new split. Evidence stays while a version is on trial against the same main one. */
  void follow(Split split, long nowNanos) {
    if (!split.main().equals(main)) {
      main = split.main();
      slowestNanos = -1;
      latelyNanos = 0;
      trials.clear();
    }
    trials.keySet().retainAll(split.trials());
    split.trials().forEach(version -> trials.putIfAbsent(version, new Trial(version, nowNanos)));
  }

  /** Begins a call; empty if the version is not on trial. */
  Optional<Call> begin(String version, long nowNanos) {
    Trial trial = trials.get(version);
    if (trial == null) {
      return Optional.empty();
    }
    Call call = new Call(trial, nowNanos);
    if (trial.pending.size() < MAX_PENDING) {
      trial.pending.add(call);
    }
    return Optional.of(call);
  }

  void addMain(String version, Verdict verdict, long tookNanos) {
    if (!version.equals(main)) {
      return;
    }
    if (verdict == Verdict.ANSWERED) {
      slowestNanos = Math.max(slowestNanos, tookNanos);
      latelyNanos = Math.max(latelyNanos, tookNanos);
      if (++answers == RECENT_ANSWERS) {
        slowestNanos = latelyNanos;
        latelyNanos = 0;
        answers = 0;
      }
    }
    if (verdict == Verdict.ANSWERED || verdict.isAgainstTarget()) {
      trials.values().forEach(trial -> trial.comparison.addPeer(verdict.isAgainstTarget()));
      if (verdict != Verdict.REFUSED) {
        trials.values().forEach(trial -> trial.accepted.addPeer(verdict.isAgainstTarget()));
      }
    }
  }

  /** Records the verdict on a call, unless it has one. */
  void end(Call call, Verdict verdict, long nowNanos) {
    call.trial.pending.remove(call);
    if (!call.isJudged && (verdict == Verdict.ANSWERED || verdict.isAgainstTarget())) {
      call.trial.comparison.addCandidate(verdict.isAgainstTarget(), nowNanos);
      if (verdict != Verdict.REFUSED) {
        call.trial.accepted.addCandidate(verdict.isAgainstTarget(), nowNanos);
      }
    }
    call.isJudged = true;
  }

  /**
   * Records a call that the main version has failed too. Such calls count, as they do for the main
   * version, but once for each user: all requests of one user go to the same version.
   */
  void failedAtBoth(Call call, Verdict verdict, String user, long nowNanos) {
    Set<String> users = call.trial.failingUsers;
    end(call, user.isEmpty() || users.add(user) ? verdict : Verdict.INVALID, nowNanos);
    if (users.size() > MAX_USERS) {
      users.remove(users.iterator().next());
    }
  }

  /** Returns the evidence if the version of {@code call} is worse than the main one. */
  Optional<String> ifWorse(Call call, long nowNanos) {
    Trial trial = call.trial;
    // The router never sees a time-out that is set on a stage derived from its future.
    for (Iterator<Call> oldest = trial.pending.iterator();
        slowestNanos >= 0 && oldest.hasNext(); ) {
      Call pending = oldest.next();
      if (nowNanos - pending.beganNanos < Math.max(HANG_NANOS, 10 * slowestNanos)) {
        break;
      }
      oldest.remove();
      end(pending, Verdict.TIMED_OUT, nowNanos);
    }
    return Stream.of(trial.comparison, trial.accepted)
        .filter(each -> trials.get(trial.version) == trial)
        .filter(each -> each.result() == FailureRateComparison.Result.WORSE)
        .findFirst()
        .map(FailureRateComparison::toString);
  }
}
