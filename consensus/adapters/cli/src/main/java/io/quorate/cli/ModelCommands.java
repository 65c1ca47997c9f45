package io.quorate.cli;

import io.quorate.core.RefusedException;
import io.quorate.core.Text;
import io.quorate.core.admin.Report;
import io.quorate.core.status.Finding;
import io.quorate.core.status.Group;
import io.quorate.core.status.Part;
import io.quorate.core.status.Survey;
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

/** Lists the models of a registry, and rolls versions back. */
final class ModelCommands {
  static final String KIND = "models";

  private ModelCommands() {}

  /** The registry on a node that follows the leader of the cluster's store, if there is one. */
  static Part registry(Survey survey) {
    Part first = survey.find("model registry", List.of(KIND), "");
    Optional<Group> group =
        survey.group(survey.find("coordination", List.of("coordination"), "").status().group());
    return survey.ofKind(KIND).get(0).stream()
        .min(Comparator.comparing(part -> group.map(known -> known.rank(part.node())).orElse(0)))
        .orElse(first);
  }

  /** A model in the report of one node; empty if the node does not know it. */
  static Report model(Report registry, String name) {
    return registry.reports("models").stream()
        .filter(model -> model.text("name").equals(name))
        .findFirst()
        .orElse(Report.EMPTY);
  }

  static Report requireModel(Part registry, String name) {
    Report model = model(Report.from(registry.fields()), name);
    if (!model.has("name")) {
      List<String> names =
          Report.from(registry.fields()).reports("models").stream()
              .map(each -> each.text("name"))
              .toList();
      throw new IllegalArgumentException(
          "the model must be one of " + names + ", was " + Text.quote(name));
    }
    return model;
  }

  static Report requireVersion(Part registry, String name, String version) {
    Report model = requireModel(registry, name);
    if (!model.texts("versions").contains(version)) {
      throw new IllegalArgumentException(
          "the version must be one of " + model.texts("versions") + ", was " + Text.quote(version));
    }
    return model;
  }

  /** Names the replicas that lack a version with users in two surveys. */
  static List<Finding> findings(Survey before, Survey now) {
    SortedMap<String, SortedMap<String, Report>> lacking = lacking(now);
    SortedMap<String, SortedMap<String, Report>> earlier = lacking(before);
    lacking.forEach(
        (title, nodes) ->
            nodes.keySet().retainAll(earlier.getOrDefault(title, new TreeMap<>()).keySet()));
    lacking.values().removeIf(Map::isEmpty);
    List<Finding> findings = new ArrayList<>();
    lacking.forEach(
        (title, nodes) -> {
          Report first = nodes.get(nodes.firstKey());
          findings.add(
              new Finding(
                  "Version " + title + " is not loaded on " + Units.names(nodes.keySet()) + ".",
                  "On "
                      + nodes.firstKey()
                      + ", "
                      + first.text("problem")
                      + ". "
                      + (first.has("serving")
                          ? "Its users get version " + first.text("serving") + "."
                          : "The node refuses calls to the model."),
                  "The node keeps trying. Remove the cause, or roll the version back."));
        });
    return findings;
  }

  /** For each {@code VERSION of MODEL}, the model's report from each node that lacks it. */
  private static SortedMap<String, SortedMap<String, Report>> lacking(Survey survey) {
    SortedMap<String, SortedMap<String, Report>> lacking = new TreeMap<>();
    for (Part part : survey.ofKind(KIND).stream().flatMap(List::stream).toList()) {
      for (Report model : Report.from(part.fields()).reports("models")) {
        for (String version : model.texts("missing")) {
          lacking
              .computeIfAbsent(version + " of " + model.text("name"), first -> new TreeMap<>())
              .put(part.node(), model);
        }
      }
    }
    return lacking;
  }

  @Command(name = "models", description = "List the models, or the history of one.")
  static final class Models extends Operation {
    @Parameters(paramLabel = "MODEL", arity = "0..1", description = "Show its history too.")
    private String name = "";

    Models(Context context) {
      super(context);
    }

    @Override
    public Integer call() {
      Survey survey = session().survey();
      Part registry = registry(survey);
      List<Report> models =
          name.isEmpty()
              ? Report.from(registry.fields()).reports("models")
              : List.of(requireModel(registry, name));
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
      if (!name.isEmpty()) {
        out.line("");
        out.table(
            "events",
            session().act(registry, "history", Report.of("model", name)).reports("events"),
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

    private static Report row(Report model, List<Part> nodes) {
      List<Report> replicas =
          nodes.stream()
              .map(node -> model(Report.from(node.fields()), model.text("name")))
              .filter(own -> own.flag("served") || !own.has("name"))
              .toList();
      Report row = Report.of("name", model.text("name")).with("versions", model.texts("versions"));
      for (String field : List.of("main", "previous", "candidate", "percent")) {
        row = model.has(field) ? row.with(field, model.text(field)) : row;
      }
      return row.with("replicas", replicas.size())
          .with(
              "serving",
              replicas.stream()
                  .filter(
                      own -> own.has("serving") && own.text("serving").equals(model.text("main")))
                  .count());
    }
  }

  @Command(name = "rollback", description = "Take all users away from a version of a model.")
  static final class Rollback extends Operation.Planned {
    @Parameters(index = "0", paramLabel = "MODEL", description = "The name of the model.")
    private String name;

    @Parameters(index = "1", paramLabel = "VERSION", description = "Its candidate or main version.")
    private String version;

    Rollback(Context context) {
      super(context);
    }

    @Override
    public Integer call() {
      Part registry = registry(session().survey());
      Report model = requireVersion(registry, name, version);
      boolean isMain = model.text("main").equals(version);
      if (!isMain && !model.text("candidate").equals(version)) {
        out.say("Version " + version + " of " + name + " has no users.");
      } else if (isMain && !model.has("previous")) {
        throw new RefusedException(
            name
                + " has no previous version; release one of "
                + model.texts("versions")
                + " instead");
      } else if (confirm(
          "Move the users of version "
              + version
              + " of "
              + name
              + " to version "
              + model.text(isMain ? "previous" : "main")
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
