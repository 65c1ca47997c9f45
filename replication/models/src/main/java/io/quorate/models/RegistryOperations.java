package io.quorate.models;

import io.quorate.consensus.raft.Read;
import io.quorate.core.admin.Operable;
import io.quorate.core.admin.Report;
import io.quorate.core.future.FutureCombinators;
import io.quorate.core.lifecycle.Scope;
import io.quorate.models.ReleaseGateRunner.Request;
import io.quorate.models.core.ModelEntry;
import io.quorate.models.core.VersionRollout;
import java.io.InputStream;
import java.time.Duration;
import java.util.HashMap;
import java.util.List;
import java.util.Map;
import java.util.Optional;
import java.util.concurrent.CompletableFuture;

/**
 * The registry as operators see it. Each action names a model in the field {@code model}.
 *
 * <ul>
 *   <li>{@code release}: {@code version}, and optionally {@code steps}, {@code stays}, {@code
 *       stepMillis}, {@code minCalls}, {@code maxSlowdown}, {@code probationCalls}, {@code
 *       probationMillis}, {@code signatureChange} and {@code overrideGate}. Answers with {@code
 *       release}. With {@code polls}, answers with {@code scoring} while the registry's gate takes
 *       longer, and the caller repeats the action;
 *   <li>{@code outcome}: {@code version}, {@code release} and {@code stays}. Answers with {@code
 *       reached}, or with the reason in {@code rolledBack}; and with {@code step}, the elected node
 *       in {@code releasing}, and that node's {@code progress};
 *   <li>{@code rollback}: {@code version};
 *   <li>{@code delete}: optionally {@code version};
 *   <li>{@code history}: the events, the {@code lineage} of the versions on this node, the {@code
 *       gates}' decisions, and the {@code results} of trials that have ended.
 * </ul>
 *
 * A restore with {@code model} and {@code version} publishes the files of a ZIP stream. Backups
 * take the registry's store and checkpoints as they take all others.
 */
final class RegistryOperations implements Operable {
  /** The longest wait of a caller that polls. */
  private static final long POLL_NANOS = 2_000_000_000L;

  /** The time for which a result waits for the next poll. */
  private static final long RESULT_NANOS = 60_000_000_000L;

  /** The releases whose callers have not got their result yet. Owned by the scope. */
  private final Map<Report, CompletableFuture<Report>> begun = new HashMap<>();

  private final ModelRegistry<?, ?> registry;
  private final Scope scope;
  private final RegistryReplica replica;
  private final Optional<RegistryMember> member;

  RegistryOperations(
      ModelRegistry<?, ?> registry, RegistryReplica replica, Optional<RegistryMember> member) {
    this.registry = registry;
    this.scope = replica.context.scope();
    this.replica = replica;
    this.member = member;
  }

  @Override
  public CompletableFuture<Report> report() {
    return scope.call(() -> CompletableFuture.completedFuture(RegistryReport.of(replica, member)));
  }

  @Override
  public CompletableFuture<Report> act(String action, Report arguments) {
    String name = arguments.text("model");
    String version = arguments.text("version");
    return switch (action) {
      case "release" -> scope.call(() -> release(arguments));
      case "outcome" ->
          current(name)
              .thenApplyAsync(entry -> outcome(entry, arguments).with(progress(entry)), scope);
      case "rollback" ->
          registry
              .takeBack(name, version, "rolled back by " + arguments.text("operator"))
              .thenApply(entry -> Report.of("main", entry.main()));
      case "delete" ->
          (arguments.has("version") ? registry.delete(name, version) : registry.delete(name))
              .thenApply(deleted -> Report.EMPTY);
      case "history" -> current(name).thenCompose(this::historyWithLineage);
      default -> Operable.super.act(action, arguments);
    };
  }

  private CompletableFuture<Report> release(Report arguments) {
    if (!arguments.flag("polls")) {
      return begin(arguments);
    }
    CompletableFuture<Report> release = begun.computeIfAbsent(arguments, this::beginPolled);
    CompletableFuture<Report> answer = new CompletableFuture<>();
    scope.later(POLL_NANOS, () -> answer.complete(Report.of("scoring", true)));
    scope.then(
        release,
        (report, failure) -> {
          if (!answer.isDone()) {
            begun.remove(arguments, release);
            FutureCombinators.settle(answer, report, failure);
          }
        });
    return answer;
  }

  private CompletableFuture<Report> beginPolled(Report arguments) {
    CompletableFuture<Report> release = begin(arguments);
    scope.then(
        release, (_, _) -> scope.later(RESULT_NANOS, () -> begun.remove(arguments, release)));
    return release;
  }

  private CompletableFuture<Report> begin(Report arguments) {
    String name = arguments.text("model");
    String version = arguments.text("version");
    Request request =
        new Request(name, version, optionsOf(arguments), arguments.flag("stays"), false);
    CompletableFuture<?> cleared =
        arguments.flag("overrideGate")
            ? registry.override(name, version, "by " + arguments.text("operator"))
            : CompletableFuture.allOf();
    return cleared
        .thenCompose(_ -> registry.begin(request))
        .thenApply(entry -> Report.of("release", entry.releases()));
  }

  private CompletableFuture<ModelEntry> current(String name) {
    return scope.call(() -> CompletableFuture.completedFuture(replica.entry(name)));
  }

  private static ReleaseOptions optionsOf(Report arguments) {
    ReleaseOptions options =
        ReleaseOptions.defaults().withSignatureChange(arguments.flag("signatureChange"));
    if (arguments.has("steps")) {
      options =
          options.withSteps(
              arguments.texts("steps").stream().mapToDouble(Double::parseDouble).toArray());
    }
    if (arguments.has("stepMillis")) {
      options = options.withStepTime(Duration.ofMillis(arguments.number("stepMillis")));
    }
    if (arguments.has("minCalls")) {
      options =
          options.withMinCalls((int) Math.min(Integer.MAX_VALUE, arguments.number("minCalls")));
    }
    if (arguments.has("maxSlowdown")) {
      options = options.withMaxSlowdown(Double.parseDouble(arguments.text("maxSlowdown")));
    }
    if (arguments.has("probationCalls")) {
      options =
          options.withProbation(
              Math.toIntExact(arguments.number("probationCalls")), options.probationTime());
    }
    if (arguments.has("probationMillis")) {
      options =
          options.withProbation(
              options.probationCalls(), Duration.ofMillis(arguments.number("probationMillis")));
    }
    if (arguments.flag("stays") && options.steps().size() != 1) {
      throw new IllegalArgumentException("a split must have one step, had " + options.steps());
    }
    return options;
  }

  private static Report outcome(ModelEntry entry, Report arguments) {
    try {
      return Report.of(
          "reached",
          ReleaseGoal.isReached(
              entry,
              arguments.number("release"),
              arguments.text("version"),
              arguments.flag("stays")));
    } catch (RolledBackException e) {
      return Report.of("rolledBack", e.getMessage());
    }
  }

  private Report progress(ModelEntry entry) {
    String step =
        entry
            .release()
            .filter(release -> !release.loading())
            .map(release -> VersionRollout.text(release.percent()) + " % of the users")
            .orElse("loading");
    return Report.of("step", step)
        .with("releasing", member.flatMap(own -> own.driver.elected()))
        .with("progress", member.flatMap(own -> own.driver.progress(entry.name())));
  }

  private CompletableFuture<Report> historyWithLineage(ModelEntry entry) {
    return member
        .map(own -> own.files.lineage(entry))
        .orElse(CompletableFuture.completedFuture(List.of()))
        .thenApply(lineage -> history(entry).with("lineage", lineage))
        .thenCombine(
            member
                .map(own -> own.results(entry, Read.LOCAL).thenApply(RegistryOperations::reportOf))
                .orElse(CompletableFuture.completedFuture(Report.EMPTY)),
            Report::with);
  }

  private static Report reportOf(ModelResults results) {
    return Report.of(
            "gates",
            results.gates().stream()
                .map(gate ->
                    Report.of("version", gate.version())
                        .with("wallMillis", gate.time().toEpochMilli())
                        .with("decision", gate.decision())
                        .with("detail", gate.detail()))
                .toList())
        .with(
            "results",
            results.outcomes().stream()
                .filter(row -> !row.isRunning())
                .map(row -> Report.of("release", row.release()).with(RegistryReport.of(row)))
                .toList());
  }

  private static Report history(ModelEntry entry) {
    return Report.of(
        "events",
        entry.history().stream()
            .map(event ->
                Report.of("wallMillis", event.wallMillis())
                    .with("event", event.kind())
                    .with("version", event.version())
                    .with("detail", event.detail()))
            .toList());
  }

  @Override
  public CompletableFuture<Long> restore(InputStream in, Report arguments) {
    return registry
        .publishStaged(
            arguments.text("model"), arguments.text("version"), files -> files.entriesOf(in))
        .thenApply(published -> 1L);
  }
}
