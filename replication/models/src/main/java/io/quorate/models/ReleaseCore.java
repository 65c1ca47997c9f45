package io.quorate.models;

import io.quorate.core.NodeId;
import io.quorate.core.admin.Report;
import io.quorate.resilience.judge.Comparison;
import java.util.List;
import java.util.Optional;
import java.util.SortedMap;
import java.util.TreeMap;

/**
 * Decides one release from the reports of the replicas. A successor begins with a new core, and
 * repeats only the present step's wait. Not thread-safe.
 */
final class ReleaseCore {
  /** The answers of each version that a comparison of latencies needs. */
  private static final int MIN_TIMED_ANSWERS = 50;

  sealed interface Decision {}

  record Wait(String progress) implements Decision {}

  record Advance() implements Decision {}

  record RollBack(String reason) implements Decision {}

  /** The last report of each replica, so that the evidence of a replica that dies still counts. */
  private final SortedMap<NodeId, Report> evidence = new TreeMap<>();

  // The calls that replicas counted before they restarted.
  private Tally formerMain = Tally.NONE;
  private Tally formerCandidate = Tally.NONE;

  /** The release in its present step; null before the first report. */
  private Release step;

  private long stepNanos;
  private long calls;
  private long calledNanos;

  /**
   * Judges one round of reports.
   *
   * @param replicas the model's report from each node that has answered and serves the model
   */
  Decision decide(Release release, SortedMap<NodeId, Report> replicas, long nowNanos) {
    if (!release.equals(step)) {
      step = release;
      stepNanos = nowNanos;
      calledNanos = nowNanos;
    }
    SortedMap<NodeId, Report> current = new TreeMap<>(replicas);
    current.values().removeIf(report -> report.number("release") != release.id());
    current.forEach(
        (node, report) -> {
          if (report.has("candidateCalls")) {
            record(node, report);
          }
        });
    boolean isOverdue = nowNanos - stepNanos >= release.options().patience().toNanos();
    return release.loading()
        ? whileLoading(current, replicas.size(), isOverdue)
        : whileServing(nowNanos, isOverdue);
  }

  private void record(NodeId node, Report report) {
    Report last = evidence.put(node, report);
    if (last != null
        && (mainOf(report).calls() < mainOf(last).calls()
            || candidateOf(report).calls() < candidateOf(last).calls())) {
      formerMain = formerMain.plus(mainOf(last));
      formerCandidate = formerCandidate.plus(candidateOf(last));
    }
  }

  private Decision whileLoading(
      SortedMap<NodeId, Report> current, int replicas, boolean isOverdue) {
    long loaded =
        current.values().stream()
            .filter(report -> report.texts("loaded").contains(step.version()))
            .count();
    List<String> failures =
        current.entrySet().stream()
            .filter(each -> each.getValue().has("candidateFailure"))
            .map(each -> each.getKey() + ": " + each.getValue().text("candidateFailure"))
            .toList();
    String progress = "loaded on " + loaded + " of " + replicas + " replicas";
    if (!isOverdue && (replicas == 0 || loaded + failures.size() < replicas)) {
      return new Wait(progress);
    }
    return 2 * loaded > replicas
        ? new Advance()
        : new RollBack(
            progress
                + (failures.isEmpty()
                    ? " after " + step.options().patience().toSeconds() + " s"
                    : "; " + failures.get(0)));
  }

  private Decision whileServing(long nowNanos, boolean isOverdue) {
    Tally main =
        evidence.values().stream().map(ReleaseCore::mainOf).reduce(formerMain, Tally::plus);
    Tally candidate =
        evidence.values().stream()
            .map(ReleaseCore::candidateOf)
            .reduce(formerCandidate, Tally::plus);
    Optional<String> objection = objection(main, candidate);
    if (objection.isPresent()) {
      return new RollBack(objection.get());
    }
    if (main.calls() + candidate.calls() != calls) {
      calls = main.calls() + candidate.calls();
      calledNanos = nowNanos;
    }
    // A few calls prove nothing, but no other version would answer once this one is the main one.
    if (!step.stays() && candidate.failsMostly() && !main.failsMostly()) {
      String failures = failuresOf(main, candidate);
      return isOverdue ? new RollBack(failures) : new Wait(failures);
    }
    long shortestNanos = step.options().stepTime().toNanos();
    boolean hasEvidence =
        candidate.calls() >= step.neededCalls()
            || nowNanos - calledNanos >= shortestNanos
            || isOverdue;
    return !step.stays() && hasEvidence && nowNanos - stepNanos >= shortestNanos
        ? new Advance()
        : new Wait(candidate.calls() + " calls, " + candidate.failures() + " failed");
  }

  private Optional<String> objection(Tally main, Tally candidate) {
    if (Comparison.evidence(candidate.failures(), candidate.calls(), main.failures(), main.calls())
        >= Comparison.DECISIVE) {
      return Optional.of(failuresOf(main, candidate));
    }
    if (Math.min(main.answers(), candidate.answers()) >= MIN_TIMED_ANSWERS
        && candidate.paddedNanos() > step.options().maxSlowdown() * main.paddedNanos()) {
      return Optional.of(
          "its answers take "
              + candidate.typicalMillis()
              + " ms, against "
              + main.typicalMillis()
              + " ms of the main version");
    }
    return evidence.entrySet().stream()
        .filter(each -> each.getValue().flag("worse"))
        .findFirst()
        .map(
            each ->
                "its calls failed more often than those of the main version on " + each.getKey());
  }

  private static String failuresOf(Tally main, Tally candidate) {
    return candidate.failures()
        + " of "
        + candidate.calls()
        + " calls failed, against "
        + main.failures()
        + " of "
        + main.calls()
        + " of the main version";
  }

  private static Tally mainOf(Report report) {
    return Tally.of(report.report("mainCalls"));
  }

  private static Tally candidateOf(Report report) {
    return Tally.of(report.report("candidateCalls"));
  }
}
