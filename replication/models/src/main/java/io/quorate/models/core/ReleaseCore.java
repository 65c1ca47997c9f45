package io.quorate.models.core;

import io.quorate.core.NodeId;
import io.quorate.models.ReleaseOptions;
import io.quorate.models.core.TrialTally.Count;
import java.util.HashMap;
import java.util.Map;
import java.util.Optional;

/**
 * Decides one trial from the leases: its waves, its steps and its probation. A new driver begins
 * with a new core, and repeats the wait of the present phase. Pure, and not thread-safe.
 */
public final class ReleaseCore {
  /** Precedes the text of a model's exception in the reason of a rollback. */
  public static final String QUOTE_PREFIX = "; for example: ";

  /** The recent evidence has between one and two times this number of pairs. */
  private static final int RECENT_PAIRS = 2_000;

  /** A wave awaits this fraction of the calls of a step. */
  private static final int WAVES_PER_STEP = 4;

  private final String name;
  private final TrialId id;
  private final NodeId driver;
  private final CrashJudge crashes;

  /** The tally of each process that {@link #total} includes. */
  private final Map<Long, TrialTally> counted = new HashMap<>();

  private TrialTally total = TrialTally.NONE;

  private Optional<String> outcomeObjection = Optional.empty();

  /** Extends the step or the probation, until late outcomes confirm or refute it. */
  private Optional<String> provisionalObjection = Optional.empty();

  /** The latest failure of a call, as a suffix for a reason; empty before the first. */
  private String quote = "";

  // The total at the start of the last two windows.
  private TrialTally older = TrialTally.NONE;
  private TrialTally newer = TrialTally.NONE;

  /** The release in its present wave or step; empty during the probation. */
  private Optional<VersionRollout> phase = Optional.empty();

  private TrialTally beforePhase = TrialTally.NONE;
  private long phaseNanos;
  private long loadingNanos;
  private long calledNanos;

  public ReleaseCore(String name, TrialId id, NodeId driver, ReplicaLeaseTable leases) {
    this.name = name;
    this.id = id;
    this.driver = driver;
    this.crashes = new CrashJudge(name, id, leases);
    this.phaseNanos = leases.nowNanos();
  }

  /** Decides for an entry that has this trial. */
  public TrialDecision decide(ModelEntry entry, ReplicaLeaseTable leases, CrashLog log) {
    long nowNanos = leases.nowNanos();
    Optional<VersionRollout> release =
        entry.release().filter(now -> now.version().equals(id.version()));
    // The time-out is paused while a model's replicas are all stopped, as at night.
    boolean isPaused = release.isPresent() && entry.main().isPresent() && !isServed(leases);
    if (!release.equals(phase) || isPaused) {
      phase = release;
      beforePhase = total;
      phaseNanos = nowNanos;
      loadingNanos = nowNanos;
      calledNanos = nowNanos;
    }
    collect(leases);
    if (release.isEmpty() && id.stable().isEmpty() && mostAnswers() >= Probation.FIRST_ANSWERS) {
      return new TrialDecision.Pass();
    }
    Optional<String> objection =
        crashes
            .objection(leases, log, release.filter(VersionRollout::loading).isPresent())
            .or(() -> objection(total, CanaryJudge.ODDS))
            .or(() -> objection(total.since(older), CanaryJudge.RECENT_ODDS))
            .or(() -> outcomeObjection);
    if (objection.isPresent()) {
      return new TrialDecision.RollBack(objection.get());
    } else if (release.isEmpty()) {
      return onProbation(entry.probation().orElseThrow(), leases);
    }
    VersionRollout now = release.get();
    boolean isOverdue = nowNanos - phaseNanos >= now.options().patience().toNanos();
    // A few calls cannot justify a rollback, but they do not justify advancing either.
    if (!now.isSettled() && CanaryJudge.failsMostly(total)) {
      return isOverdue
          ? new TrialDecision.RollBack(CanaryJudge.failures(total) + quote)
          : new TrialDecision.Wait(CanaryJudge.failures(total));
    }
    return now.loading()
        ? inWave(new RolloutWavePlanner(entry, leases), now.options(), nowNanos)
        : inStep(now, leases, isOverdue);
  }

  /** The answers of the process that has given the most. */
  private long mostAnswers() {
    return counted.values().stream().mapToLong(TrialTally::answers).max().orElse(0);
  }

  private boolean isServed(ReplicaLeaseTable leases) {
    return leases.all().stream().anyMatch(lease -> lease.isRunning() && lease.state.mayServe(name));
  }

  /** Withdrawing a first version would fail all calls, instead of some. */
  private Optional<String> objection(TrialTally tally, double odds) {
    return id.stable().isEmpty()
        ? Optional.empty()
        : CanaryJudge.failureObjection(tally, odds)
            .map(reason -> reason + quote)
            .or(() -> CanaryJudge.latencyObjection(tally, odds));
  }

  private void collect(ReplicaLeaseTable leases) {
    if (total.since(newer).get(Count.PAIRS) >= RECENT_PAIRS) {
      older = newer;
      newer = total;
    }
    for (ReplicaLeaseTable.Lease lease : leases.all()) {
      TrialTally last = counted.getOrDefault(lease.process, TrialTally.NONE);
      TrialTally now =
          lease.state.trial(name, id).map(RegistryReplicaState.OfTrial::tally).orElse(last);
      if (!now.equals(last)) {
        counted.put(lease.process, now);
        total = total.plus(now.since(last));
        calledNanos = leases.nowNanos();
        lease
            .state
            .trial(name, id)
            .filter(trial -> !trial.stage().isFailure() && !trial.reason().isEmpty())
            .ifPresent(trial -> quote = QUOTE_PREFIX + trial.reason());
      }
    }
    counted.keySet().removeIf(process -> leases.find(process).isEmpty());
  }

  /** Judges the stored outcomes of this trial, for the next decisions. */
  public void judge(OutcomeTally outcomes, long wallSeconds) {
    outcomeObjection = OutcomeJudge.objection(outcomes, wallSeconds);
    provisionalObjection = OutcomeJudge.provisionalObjection(outcomes);
  }

  private static boolean hasServed(ReleaseOptions options, TrialTally tally, long nanos) {
    return tally.answers() >= options.probationCalls()
        && nanos >= options.probationTime().toNanos();
  }

  private TrialDecision inWave(RolloutWavePlanner waves, ReleaseOptions options, long nowNanos) {
    if (!waves.isLoaded()) {
      loadingNanos = nowNanos;
    }
    long pairs = total.since(beforePhase).get(Count.PAIRS);
    boolean isTried =
        !waves.hasCalls()
            || pairs >= options.minCalls() / WAVES_PER_STEP
            || (pairs > 0 && nowNanos - loadingNanos >= options.stepTime().toNanos());
    return waves.decide(isTried, nowNanos - phaseNanos, driver);
  }

  private TrialDecision inStep(VersionRollout step, ReplicaLeaseTable leases, boolean isOverdue) {
    long nowNanos = leases.nowNanos();
    long shortestNanos = step.options().stepTime().toNanos();
    // A step without calls proves nothing. It still ends, since the probation waits for calls.
    boolean isOver =
        total.get(Count.CALLS) >= step.neededCalls()
            || nowNanos - calledNanos >= shortestNanos
            || isOverdue;
    return !step.stays() && isOver && leases.isComplete() && nowNanos - phaseNanos >= shortestNanos
        ? onceJudged(new TrialDecision.Advance(), leases)
        : new TrialDecision.Wait(
            total.get(Count.CALLS) + " calls, " + total.get(Count.FAILED_ALONE) + " failed");
  }

  /** Outcomes that cannot be judged might condemn the version, so it gets no further users. */
  private TrialDecision onceJudged(TrialDecision progress, ReplicaLeaseTable leases) {
    for (ReplicaLeaseTable.Lease lease : leases.all()) {
      if (lease.isRunning()
          && !id.stable().isEmpty()
          && lease
              .state
              .trial(name, id)
              .filter(its -> its.tally().hasUnreadOutcomes())
              .isPresent()) {
        return new TrialDecision.Wait(
            "replica " + lease.node + " reports outcomes as 0.4.0 does; upgrade it");
      }
    }
    return provisionalObjection
        .<TrialDecision>map(
            reason -> new TrialDecision.Wait("waiting for late outcomes; so far " + reason))
        .orElse(progress);
  }

  private TrialDecision onProbation(Probation probation, ReplicaLeaseTable leases) {
    TrialTally own = total.since(beforePhase);
    if (leases.isComplete()
        && hasServed(probation.options(), own, leases.nowNanos() - phaseNanos)) {
      return onceJudged(new TrialDecision.Pass(), leases);
    }
    int needed = probation.options().probationCalls();
    String progress =
        id.stable().isEmpty() && needed >= Probation.FIRST_ANSWERS
            ? mostAnswers() + " of " + Probation.FIRST_ANSWERS
            : own.answers() + " of " + needed;
    return !probation.tried() && total.answers() > 0 && !CanaryJudge.failsMostly(total)
        ? new TrialDecision.Tried()
        : new TrialDecision.Wait(progress + " calls answered");
  }
}
