package io.quorate.models;

import io.quorate.core.admin.Report;
import io.quorate.core.status.HealthFinding;
import io.quorate.core.status.StatusReportCodec;
import io.quorate.models.core.ModelEntry;
import io.quorate.models.core.OutcomeJudge;
import io.quorate.models.core.Probation;
import io.quorate.models.core.RegistryReplicaState;
import io.quorate.models.core.ReleaseCore;
import io.quorate.models.core.VersionRollout;
import java.util.ArrayList;
import java.util.Collection;
import java.util.List;
import java.util.Optional;
import java.util.regex.Pattern;

/** Writes the state of a registry for operators. Runs on the event loop. */
final class RegistryReport {
  private RegistryReport() {}

  static Report of(RegistryReplica replica, Optional<RegistryMember> member) {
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
                .or(() -> member.flatMap(own -> own.follower.problem()));
    Optional<ReleaseDriver> driver = member.map(own -> own.driver);
    return Report.of("ready", replica.isReady())
        .with("problem", problem)
        .with("models", replica.models().map(model -> of(model, driver)).toList())
        .with("releasing", driver.flatMap(ReleaseDriver::elected))
        .with(
            Report.from(
                StatusReportCodec.problems(
                    replica
                        .models()
                        .flatMap(
                            model -> findings(model, driver.flatMap(ReleaseDriver::fleet)).stream())
                        .toList())));
  }

  private static List<HealthFinding> findings(
      ServedModel model, Optional<FleetRequestHandler> fleet) {
    String name = model.entry().name();
    String remedy = "Remove the cause, or roll the version back.";
    List<HealthFinding> findings = new ArrayList<>();
    model
        .failing()
        .ifPresent(failing ->
            findings.add(
                new HealthFinding(
                    "Calls to " + name + " fail.", "On a member, " + failing + ".", remedy)));
    List<String> problems = new ArrayList<>();
    fleet.ifPresent(own ->
        own.clientsOf(name)
            .forEach((node, state) -> {
              if (!state.problem().isEmpty()) {
                problems.add("On " + node + ", " + state.problem() + ".");
              }
            }));
    if (!problems.isEmpty()) {
      findings.add(
          new HealthFinding(
              "Model " + name + " has a problem on " + problems.size() + " of its remote replicas.",
              problems.get(0),
              remedy));
    }
    if (model.entry().main().isPresent() && fleet.filter(own -> own.isUnserved(name)).isPresent()) {
      findings.add(
          new HealthFinding(
              "No replica serves " + name + ".",
              "No member selects the model, and no remote replica that does holds a lease.",
              "Start a replica, or delete the model."));
    }
    fleet
        .flatMap(own -> model.entry().withdrawal())
        .ifPresent(event -> findings.add(withdrawn(name, event)));
    return findings;
  }

  private static HealthFinding withdrawn(String name, ModelEntry.Event rollback) {
    String command = "quorate release " + name + " " + rollback.version() + " --execute";
    // Every peer may read a report, and the text of a model's exception may quote a caller's input.
    String reason = rollback.detail().split(Pattern.quote(ReleaseCore.QUOTE_PREFIX), 2)[0];
    return new HealthFinding(
        "Model " + name + " was withdrawn, so all calls to it fail.",
        "Version " + rollback.version() + " was rolled back: " + reason + ".",
        "If the version was not at fault, run: "
            + command
            + ". Otherwise release another version, or delete the model.");
  }

  private static Report ofClients(ModelEntry entry, FleetRequestHandler fleet) {
    Collection<RegistryReplicaState.OfModel> clients = fleet.clientsOf(entry.name()).values();
    return Report.of("remoteReplicas", clients.size())
        .with(
            "remoteServing",
            clients.stream().filter(client -> entry.isMain(client.serving())).count());
  }

  /** The outcomes of both versions in the latest trial, the stable version first. */
  private static List<Report> outcomes(ModelEntry entry, ReleaseDriver driver) {
    return entry.candidateTrial().or(() -> entry.probation().map(Probation::trial)).stream()
        .flatMap(trial -> driver.outcomes(entry.name(), trial).stream())
        .map(RegistryReport::of)
        .toList();
  }

  static Report of(ModelResults.Outcomes outcomes) {
    double mean = outcomes.mean();
    Optional<Double> margin = outcomes.margin().stream().boxed().findAny();
    return Report.of("version", outcomes.version())
        .with("count", outcomes.count())
        .with("mean", OutcomeJudge.text(mean))
        .with("low", margin.map(half -> OutcomeJudge.text(mean - half)))
        .with("high", margin.map(half -> OutcomeJudge.text(mean + half)));
  }

  private static Report of(ServedModel model, Optional<ReleaseDriver> driver) {
    ModelEntry entry = model.entry();
    ModelStatus status = model.route().status();
    RegistryReplicaState.OfModel state = model.state();
    return Report.of("name", entry.name())
        .with("served", state.served())
        .with("versions", status.versions())
        .with("main", entry.main())
        .with("previous", entry.previous())
        .with("candidate", entry.candidate())
        .with("percent", VersionRollout.text(status.percent()))
        .with("stays", entry.release().filter(VersionRollout::isSettled).isPresent())
        .with("release", entry.releases())
        .with("serving", status.serving())
        .with("loaded", status.loaded())
        .with("missing", model.missing())
        .with("problem", status.problem())
        .with("fallback", entry.fallback())
        .with("probation", entry.probation().isPresent())
        .with("nextFallback", entry.nextFallback())
        .with("progress", driver.flatMap(own -> own.progress(entry.name())))
        .with("outcomes", driver.map(own -> outcomes(entry, own)).filter(rows -> !rows.isEmpty()))
        .with(
            driver
                .flatMap(ReleaseDriver::fleet)
                .map(fleet -> ofClients(entry, fleet))
                .orElse(Report.EMPTY));
  }
}
