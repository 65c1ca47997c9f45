package io.quorate.models;

import io.quorate.core.admin.Report;
import io.quorate.models.Tally.Count;
import java.util.Optional;

/** Writes the state of a registry for operators. Runs on the event loop. */
final class RegistryReport {
  private RegistryReport() {}

  static Report of(Replica replica, Optional<Member> member) {
    Optional<String> problem =
        replica.routes().isEmpty()
            ? Optional.of(
                "the node has not read the list of models yet"
                    + replica.heartbeats.outage().map(reason -> ": " + reason).orElse(""))
            : replica
                .models()
                .filter(model -> !model.missing().isEmpty())
                .flatMap(model -> model.route().status().problem().stream())
                .findFirst()
                .or(() -> member.flatMap(own -> own.reader.problem()));
    Optional<ReleaseDriver> driver = member.map(own -> own.driver);
    return Report.of("ready", replica.isReady())
        .with("problem", problem)
        .with("models", replica.models().map(model -> of(model, driver)).toList())
        .with("releasing", driver.flatMap(ReleaseDriver::elected));
  }

  private static Report of(ServedModel model, Optional<ReleaseDriver> driver) {
    ModelEntry entry = model.entry();
    ModelStatus status = model.route().status();
    ReplicaState.OfModel state = model.state();
    return Report.of("name", entry.name())
        .with("served", state.served())
        .with("versions", status.versions())
        .with("main", entry.main())
        .with("previous", entry.previous())
        .with("candidate", entry.candidate())
        .with("percent", Release.text(status.percent()))
        .with("stays", entry.release().filter(Release::isSettled).isPresent())
        .with("release", entry.releases())
        .with("serving", status.serving())
        .with("loaded", status.loaded())
        .with("missing", model.missing())
        .with("problem", status.problem())
        .with("failing", model.failing())
        .with("fallback", entry.fallback())
        .with("progress", driver.flatMap(own -> own.progress(entry.name())))
        .with("fleet", driver.flatMap(ReleaseDriver::fleet).map(fleet -> fleet.report(entry)))
        .with(
            state.trials().stream()
                .filter(trial -> !entry.isMain(trial.id().version()))
                .findAny()
                .map(RegistryReport::of)
                .orElse(Report.EMPTY));
  }

  /** The fields that a driver of {@code 0f55ed9e} reads while a cluster is upgraded. */
  private static Report of(ReplicaState.OfTrial trial) {
    Tally tally = trial.tally();
    return Report.of(
            "candidateFailure", Optional.of(trial.reason()).filter(reason -> !reason.isEmpty()))
        .with("mainCalls", calls(tally, Count.STABLE_FAILED_ALONE))
        .with("candidateCalls", calls(tally, Count.FAILED_ALONE))
        .with("worse", Judge.objection(tally, Judge.ODDS).isPresent());
  }

  /** Latencies are judged in pairs, so both versions report the same one. */
  private static Report calls(Tally tally, Count failedAlone) {
    long failures = tally.get(failedAlone) + tally.get(Count.FAILED_BOTH);
    long answers = tally.get(Count.PAIRS) - failures;
    return Report.of("answers", answers)
        .with("failures", failures)
        .with("logLatency", answers * Math.round(1_000 * Math.log(5e6)));
  }
}
