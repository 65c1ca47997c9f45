package io.quorate.cli;

import io.quorate.core.IndeterminateException;
import io.quorate.core.OperationException;
import io.quorate.core.RefusedException;
import io.quorate.core.admin.Report;
import io.quorate.core.status.ReportedComponent;
import java.math.BigDecimal;
import java.time.Duration;
import java.util.ArrayList;
import java.util.List;
import java.util.Optional;
import java.util.stream.Stream;
import picocli.CommandLine.Option;

/** The part of the command {@code release} that begins a model's release, and follows it. */
final class ModelReleaseRun {
  private static final Duration POLL = Duration.ofMillis(500);
  private static final long PROGRESS_MILLIS = 5_000;

  /** The time for the other nodes to take over from a node that has died. */
  private static final long TIMEOUT_MILLIS = 60_000;

  @Option(
      names = "--steps",
      split = ",",
      paramLabel = "PERCENT",
      description = "The shares of users before the version gets all. Default: 5,25,50.")
  private List<BigDecimal> steps = new ArrayList<>();

  @Option(names = "--at-once", description = "Give all users the version once it is loaded.")
  private boolean atOnce;

  @Option(
      names = "--split",
      paramLabel = "PERCENT",
      description = "Give the version a share that stays, for an A/B test.")
  private Optional<BigDecimal> split = Optional.empty();

  @Option(
      names = "--step-time",
      paramLabel = "TIME",
      converter = UnitFormat.Time.class,
      description = "The shortest duration of a step. Default: 10s.")
  private Optional<Duration> stepTime = Optional.empty();

  @Option(
      names = "--min-calls",
      paramLabel = "N",
      description = "The calls that each step awaits. Default: 200.")
  private Optional<Integer> minCalls = Optional.empty();

  @Option(
      names = "--max-slowdown",
      paramLabel = "FACTOR",
      description = "The allowed latency, relative to the main version. Default: 2.")
  private Optional<BigDecimal> maxSlowdown = Optional.empty();

  @Option(
      names = "--probation-calls",
      paramLabel = "N",
      description = "The compared calls that end the probation. Default: 10000.")
  private Optional<Integer> probationCalls = Optional.empty();

  @Option(
      names = "--probation-time",
      paramLabel = "TIME",
      converter = UnitFormat.Time.class,
      description = "The shortest probation. Default: 10m.")
  private Optional<Duration> probationTime = Optional.empty();

  @Option(
      names = "--allow-signature-change",
      description = "Allow other inputs or outputs than those of the main version.")
  private boolean allowsSignatureChange;

  @Option(
      names = "--override-gate",
      description = "Give the version users although a gate has refused it, or has not scored it.")
  private boolean overridesGate;

  /** The options that were given, as fields of the action. */
  Report options() {
    if (Stream.of(!steps.isEmpty(), atOnce, split.isPresent()).filter(given -> given).count() > 1) {
      throw new IllegalArgumentException("--steps, --at-once and --split exclude each other");
    }
    List<String> shares =
        split.map(List::of).orElse(steps).stream().map(BigDecimal::toPlainString).toList();
    return Report.of("steps", Optional.of(shares).filter(given -> atOnce || !given.isEmpty()))
        .with("stays", split.map(share -> true))
        .with("stepMillis", stepTime.map(Duration::toMillis))
        .with("minCalls", minCalls)
        .with("probationCalls", probationCalls)
        .with("probationMillis", probationTime.map(Duration::toMillis))
        .with("signatureChange", Optional.of(allowsSignatureChange).filter(given -> given))
        .with("overrideGate", Optional.of(overridesGate).filter(given -> given))
        .with("maxSlowdown", maxSlowdown.map(BigDecimal::toPlainString));
  }

  int run(CliCommand.Planned command, String name, String version) {
    Report request = options().with("model", name).with("version", version);
    ClusterSession session = command.session();
    ReportedComponent registry = ModelCommands.registry(session.survey());
    ModelReport model = ModelCommands.requireVersion(registry, name, version);
    if (!command.confirm(
        plan(model, version, request) + refusal(session, registry, model, version))) {
      return Main.DONE;
    }
    Report release = request.with(begin(command, registry, request.with("polls", true)));
    command.out.stepDone("began the release");
    Report outcome = follow(session, command.out, registry, release);
    command.out.field("rolledBack", outcome.has("rolledBack"));
    command.out.say(
        outcome.has("rolledBack") ? "Rolled back: " + outcome.text("rolledBack") + "." : "Done.");
    return outcome.has("rolledBack") ? Main.NO : Main.DONE;
  }

  /** The sentences about a gate's refusal of the version; empty if there is none. */
  private String refusal(
      ClusterSession session, ReportedComponent registry, ModelReport model, String version) {
    String consequence =
        overridesGate
            ? " This overrides the refusal."
            : " It gets no users unless it passes a gate now, or you add --override-gate.";
    return session
        .act(registry, "history", Report.of("model", model.name()))
        .reports("gates")
        .stream()
        .filter(
            gate -> gate.text("version").equals(version) && gate.text("decision").equals("refused"))
        .filter(_ -> !model.main().equals(Optional.of(version)))
        .map(gate -> " The version has failed its gate: " + gate.text("detail") + "." + consequence)
        .findAny()
        .orElse("");
  }

  /** Begins the release, and waits meanwhile for the registry's gate, if it has one. */
  private static Report begin(
      CliCommand.Planned command, ReportedComponent registry, Report request) {
    Report answer = command.session().act(registry, "release", request);
    if (answer.flag("scoring")) {
      command.out.progress("waiting for the gate");
    }
    while (answer.flag("scoring")) {
      answer = command.session().act(registry, "release", request);
    }
    return answer;
  }

  private String plan(ModelReport model, String version, Report request) {
    if (split.isPresent() && model.main().isEmpty()) {
      throw new RefusedException(
          "a split of " + model.name() + " needs another version as the main one");
    }
    if (model.main().equals(Optional.of(version))) {
      boolean endsProbation =
          model.isOnProbation()
              && probationCalls.equals(Optional.of(0))
              && probationTime.equals(Optional.of(Duration.ZERO));
      return endsProbation
          ? "End the probation of version " + version + " of " + model.name() + "."
          : "Version " + version + " of " + model.name() + " has all users already.";
    }
    String title = "Give version " + version + " of " + model.name() + " to ";
    if (split.isEmpty() && (atOnce || model.main().isEmpty())) {
      return title + "all users once the replicas have loaded it.";
    }
    return title
        + (request.has("steps") ? String.join(", ", request.texts("steps")) : "5, 25, 50")
        + " % of the users"
        + (split.isPresent() ? "" : ", and then to all")
        + ". They return to version "
        + model.main().orElseThrow()
        + " if it fails or is slow."
        + model
            .nextFallback()
            .filter(older -> split.isEmpty() && !model.main().equals(Optional.of(older)))
            .map(older ->
                " Unless the main version answers a call first, the probation returns them to"
                    + " version "
                    + older
                    + ".")
            .orElse("");
  }

  /** Waits for the outcome. The release belongs to the cluster, so any node can report it. */
  private static Report follow(
      ClusterSession session, CommandOutput out, ReportedComponent first, Report release) {
    Optional<ReportedComponent> registry = Optional.of(first);
    String shown = "";
    long shownMillis = 0;
    long answeredMillis = session.nowMillis();
    while (true) {
      try {
        ReportedComponent part = registry.orElseGet(() -> ModelCommands.registry(session.survey()));
        Report outcome =
            session.await(session.begin(part, "outcome", release, Duration.ofSeconds(10)));
        if (outcome.flag("reached") || outcome.has("rolledBack")) {
          return outcome;
        }
        answeredMillis = session.nowMillis();
        boolean isDue = answeredMillis - shownMillis >= PROGRESS_MILLIS;
        if (isDue || !outcome.text("step").equals(shown)) {
          shown = outcome.text("step");
          shownMillis = answeredMillis;
          out.progress(shown + (outcome.has("progress") ? ": " + outcome.text("progress") : ""));
        }
        // Only the elected node knows the progress; a node that is cut off knows no elected node.
        registry =
            outcome.has("releasing")
                ? Optional.of(part.on(outcome.text("releasing")))
                : Optional.empty();
      } catch (OperationException e) {
        if (session.nowMillis() - answeredMillis > TIMEOUT_MILLIS) {
          throw new IndeterminateException("the release may continue, but " + e.getMessage(), e);
        }
        registry = Optional.empty();
      }
      session.pause(POLL);
    }
  }
}
