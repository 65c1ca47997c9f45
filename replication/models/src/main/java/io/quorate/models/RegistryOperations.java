package io.quorate.models;

import io.quorate.core.admin.Operable;
import io.quorate.core.admin.Report;
import io.quorate.core.lifecycle.Scope;
import io.quorate.models.core.ModelEntry;
import io.quorate.models.core.VersionRollout;
import java.io.InputStream;
import java.time.Duration;
import java.util.List;
import java.util.Optional;
import java.util.concurrent.CompletableFuture;

/**
 * The registry as operators see it. Each action names a model in the field {@code model}.
 *
 * <ul>
 *   <li>{@code release}: {@code version}, and optionally {@code steps}, {@code stays}, {@code
 *       stepMillis}, {@code minCalls}, {@code maxSlowdown}, {@code probationCalls}, {@code
 *       probationMillis} and {@code signatureChange}. Answers at once with {@code release};
 *   <li>{@code outcome}: {@code version}, {@code release} and {@code stays}. Answers with {@code
 *       reached}, or with the reason in {@code rolledBack}; and with {@code step}, the elected node
 *       in {@code releasing}, and that node's {@code progress};
 *   <li>{@code rollback}: {@code version};
 *   <li>{@code delete}: optionally {@code version};
 *   <li>{@code history}: the events, and the {@code lineage} of the versions on this node.
 * </ul>
 *
 * A restore with {@code model} and {@code version} publishes the files of a ZIP stream. Backups
 * take the registry's store and checkpoints as they take all others.
 */
final class RegistryOperations implements Operable {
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
      case "release" ->
          registry
              .begin(name, version, optionsOf(arguments), arguments.flag("stays"))
              .thenApply(entry -> Report.of("release", entry.releases()));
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
        .thenApply(lineage -> history(entry).with("lineage", lineage));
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
