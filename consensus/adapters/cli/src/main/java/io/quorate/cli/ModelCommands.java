package io.quorate.cli;

import io.quorate.core.RefusedException;
import io.quorate.core.admin.Report;
import io.quorate.core.argument.Text;
import io.quorate.core.status.ClusterSurvey;
import io.quorate.core.status.HealthFinding;
import io.quorate.core.status.ReportedComponent;
import io.quorate.core.status.ReportedRaftGroup;
import java.time.Instant;
import java.util.ArrayList;
import java.util.Comparator;
import java.util.List;
import java.util.Map;
import java.util.Optional;
import java.util.SortedMap;
import java.util.TreeMap;
import picocli.CommandLine.Command;
import picocli.CommandLine.Parameters;

/** Lists the models of a registry, rolls versions back, and deletes them. */
final class ModelCommands {
  static final String KIND = "models";

  private ModelCommands() {}

  /** The registry on a node that follows the leader of the cluster's store, if there is one. */
  static ReportedComponent registry(ClusterSurvey survey) {
    ReportedComponent first = survey.find("model registry", List.of(KIND), "");
    Optional<ReportedRaftGroup> group =
        survey.group(survey.find("coordination", List.of("coordination"), "").status().group());
    return survey.ofKind(KIND).get(0).stream()
        .min(Comparator.comparing(part -> group.map(known -> known.rank(part.node())).orElse(0)))
        .orElse(first);
  }

  static ModelReport requireModel(ReportedComponent registry, String name) {
    return ModelReport.find(registry, name)
        .orElseThrow(() ->
            new IllegalArgumentException(
                "the model must be one of "
                    + ModelReport.all(registry).stream().map(ModelReport::name).toList()
                    + ", was "
                    + Text.quote(name)));
  }

  static ModelReport requireVersion(ReportedComponent registry, String name, String version) {
    ModelReport model = requireModel(registry, name);
    if (!model.versions().contains(version)) {
      throw new IllegalArgumentException(
          "the version must be one of " + model.versions() + ", was " + Text.quote(version));
    }
    return model;
  }

  /** Names the replicas that lack a version with users in two surveys. */
  static List<HealthFinding> findings(ClusterSurvey before, ClusterSurvey now) {
    SortedMap<String, SortedMap<String, ModelReport>> lacking = lacking(now);
    SortedMap<String, SortedMap<String, ModelReport>> earlier = lacking(before);
    lacking.forEach((title, nodes) ->
        nodes.keySet().retainAll(earlier.getOrDefault(title, new TreeMap<>()).keySet()));
    lacking.values().removeIf(Map::isEmpty);
    List<HealthFinding> findings = new ArrayList<>();
    lacking.forEach((title, nodes) -> {
      ModelReport first = nodes.get(nodes.firstKey());
      findings.add(
          new HealthFinding(
              "Version " + title + " is not loaded on " + UnitFormat.names(nodes.keySet()) + ".",
              "On "
                  + nodes.firstKey()
                  + ", "
                  + first.problem()
                  + ". "
                  + first
                      .serving()
                      .map(version -> "Its users get version " + version + ".")
                      .orElse("The node refuses calls to the model."),
              "The node keeps trying. Remove the cause, or roll the version back."));
    });
    return findings;
  }

  /** For each {@code VERSION of MODEL}, the model's report from each node that lacks it. */
  private static SortedMap<String, SortedMap<String, ModelReport>> lacking(ClusterSurvey survey) {
    SortedMap<String, SortedMap<String, ModelReport>> lacking = new TreeMap<>();
    for (ReportedComponent part : survey.ofKind(KIND).stream().flatMap(List::stream).toList()) {
      for (ModelReport model : ModelReport.all(part)) {
        for (String version : model.missing()) {
          lacking
              .computeIfAbsent(version + " of " + model.name(), first -> new TreeMap<>())
              .put(part.node(), model);
        }
      }
    }
    return lacking;
  }

  @Command(name = "models", description = "List the models, or the history of one.")
  static final class Models extends CliCommand {
    @Parameters(
        paramLabel = "MODEL",
        arity = "0..1",
        description = "Show its lineage and history too.")
    private String name = "";

    Models(CommandContext context) {
      super(context);
    }

    @Override
    public Integer call() {
      ClusterSurvey survey = session().survey();
      ReportedComponent registry = registry(survey);
      List<ModelReport> models =
          name.isEmpty() ? ModelReport.all(registry) : List.of(requireModel(registry, name));
      out.table(
          "models",
          models.stream().map(model -> row(model, survey.ofKind(KIND).get(0))).toList(),
          "MODEL,MAIN,SERVED BY,CANDIDATE,VERSIONS",
          row ->
              List.of(
                  row.text("name"),
                  row.has("main") ? row.text("main") : "-",
                  row.number("serving") + " of " + row.number("replicas"),
                  row.has("candidate")
                      ? row.text("candidate") + " at " + row.text("percent") + " %"
                      : "-",
                  String.join(", ", row.texts("versions"))));
      for (ModelReport model : models) {
        if (model.isOnProbation()) {
          out.line(
              "Version "
                  + model.main().orElseThrow()
                  + " of "
                  + model.name()
                  + " is on probation; "
                  + model
                      .fallback()
                      .map(fallback -> "version " + fallback + " returns if it fails.")
                      .orElse("it is withdrawn if it crashes replicas."));
        }
      }
      showOutcomes(survey);
      if (!name.isEmpty()) {
        showLineage(survey, models.get(0));
        Report history = session().act(registry, "history", Report.of("model", name));
        showResults(history);
        out.line("");
        out.table(
            "events",
            history.reports("events"),
            "TIME,VERSION,EVENT",
            event ->
                List.of(
                    Instant.ofEpochSecond(event.number("wallMillis") / 1_000),
                    event.text("version"),
                    event.text("event").replace('_', ' ')
                        + (event.text("detail").isEmpty() ? "" : ": " + event.text("detail"))));
      }
      return Main.DONE;
    }

    private void showOutcomes(ClusterSurvey survey) {
      List<Report> rows = new ArrayList<>();
      for (ReportedComponent part : survey.ofKind(KIND).get(0)) {
        for (ModelReport model : ModelReport.all(part)) {
          if (name.isEmpty() || name.equals(model.name())) {
            model.outcomes().forEach(row -> rows.add(Report.of("model", model.name()).with(row)));
          }
        }
      }
      if (!rows.isEmpty()) {
        out.line("");
        out.table(
            "outcomes",
            rows,
            "MODEL,VERSION,OUTCOMES,MEAN,95 % INTERVAL",
            row ->
                List.of(
                    row.text("model"),
                    row.text("version"),
                    row.number("count"),
                    row.text("mean"),
                    intervalOf(row)));
      }
    }

    private static String intervalOf(Report row) {
      return row.has("low") ? row.text("low") + " to " + row.text("high") : "too few outcomes";
    }

    /** Shows the final figures of earlier trials, and the decisions of gates. */
    private void showResults(Report history) {
      if (!history.reports("results").isEmpty()) {
        out.line("");
        out.table(
            "results",
            history.reports("results"),
            "RELEASE,VERSION,OUTCOMES,FINAL MEAN,95 % INTERVAL",
            row ->
                List.of(
                    row.number("release"),
                    row.text("version"),
                    row.number("count"),
                    row.text("mean"),
                    intervalOf(row)));
      }
      if (!history.reports("gates").isEmpty()) {
        out.line("");
        out.table(
            "gates",
            history.reports("gates"),
            "TIME,VERSION,GATE",
            row ->
                List.of(
                    Instant.ofEpochSecond(row.number("wallMillis") / 1_000),
                    row.text("version"),
                    row.text("decision") + ": " + row.text("detail")));
      }
    }

    /** Only the members that keep a version's files know its lineage. */
    private void showLineage(ClusterSurvey survey, ModelReport model) {
      Map<String, Report> found = new TreeMap<>();
      for (ReportedComponent part : survey.ofKind(KIND).get(0)) {
        if (!found.keySet().containsAll(model.versions())
            && ModelReport.find(part, name).isPresent()) {
          for (Report version :
              session().act(part, "history", Report.of("model", name)).reports("lineage")) {
            found.put(version.text("version"), version);
          }
        }
      }
      if (!found.isEmpty()) {
        out.line("");
        out.table(
            "lineage",
            model.versions().stream().filter(found::containsKey).map(found::get).toList(),
            "VERSION,JOB,RUN,TABLE VERSION,DATA",
            row ->
                List.of(
                    row.text("version"),
                    row.text("job"),
                    row.text("run"),
                    row.text("tableVersion").isEmpty() ? "-" : row.text("tableVersion"),
                    row.text("data")));
      }
    }

    private static Report row(ModelReport model, List<ReportedComponent> nodes) {
      List<ModelReport> known =
          nodes.stream().flatMap(node -> ModelReport.find(node, model.name()).stream()).toList();
      return Report.of("name", model.name())
          .with("versions", model.versions())
          .with("main", model.main())
          .with("previous", model.previous())
          .with("candidate", model.candidate())
          .with("percent", model.percent())
          .with(
              "replicas",
              nodes.size()
                  - known.stream().filter(own -> !own.served()).count()
                  + known.stream().mapToLong(ModelReport::remoteReplicas).max().orElse(0))
          .with(
              "serving",
              known.stream()
                      .filter(
                          own -> own.serving().isPresent() && own.serving().equals(model.main()))
                      .count()
                  + known.stream().mapToLong(ModelReport::remoteServing).max().orElse(0))
          .with("fallback", model.fallback());
    }
  }

  @Command(name = "delete-model", description = "Delete a model, or one version without users.")
  static final class Delete extends CliCommand.Planned {
    @Parameters(index = "0", paramLabel = "MODEL", description = "The name of the model.")
    private String name;

    @Parameters(
        index = "1",
        arity = "0..1",
        paramLabel = "VERSION",
        description = "Delete only this version.")
    private Optional<String> version = Optional.empty();

    Delete(CommandContext context) {
      super(context);
    }

    @Override
    public Integer call() {
      ReportedComponent registry = registry(session().survey());
      ModelReport model =
          version
              .map(one -> requireVersion(registry, name, one))
              .orElseGet(() -> requireModel(registry, name));
      if (confirm(
          version
              .map(one -> "Delete version " + one + " of " + name + ".")
              .orElse(
                  "Delete "
                      + name
                      + " with the versions "
                      + model.versions()
                      + ". All calls to it will fail."))) {
        session().act(registry, "delete", Report.of("model", name).with("version", version));
        out.say("Done.");
      }
      return Main.DONE;
    }
  }

  @Command(name = "rollback", description = "Take all users away from a version of a model.")
  static final class Rollback extends CliCommand.Planned {
    @Parameters(index = "0", paramLabel = "MODEL", description = "The name of the model.")
    private String name;

    @Parameters(index = "1", paramLabel = "VERSION", description = "Its candidate or main version.")
    private String version;

    Rollback(CommandContext context) {
      super(context);
    }

    @Override
    public Integer call() {
      ReportedComponent registry = registry(session().survey());
      ModelReport model = requireVersion(registry, name, version);
      boolean isMain = model.main().equals(Optional.of(version));
      if (!isMain && !model.candidate().equals(Optional.of(version))) {
        out.say("Version " + version + " of " + name + " has no users.");
      } else if (isMain && model.previous().isEmpty()) {
        throw new RefusedException(
            name + " has no previous version; release one of " + model.versions() + " instead");
      } else if (confirm(
          "Move the users of version "
              + version
              + " of "
              + name
              + " to version "
              + (isMain ? model.previous() : model.main()).orElse("none")
              + ".")) {
        Report now =
            session().act(registry, "rollback", Report.of("model", name).with("version", version));
        out.field("main", now.text("main"));
        out.say(now.has("main") ? "Done. The main version is " + now.text("main") + "." : "Done.");
      }
      return Main.DONE;
    }
  }
}
