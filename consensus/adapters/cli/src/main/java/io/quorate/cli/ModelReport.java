package io.quorate.cli;

import io.quorate.core.admin.Report;
import io.quorate.core.status.ReportedComponent;
import java.util.List;
import java.util.Optional;
import java.util.function.Function;

/**
 * One model in the status of one node's registry.
 *
 * @param fallback the version that returns if the main one fails its probation
 * @param nextFallback the version that would return if a new version failed its probation
 * @param missing the versions that have users, and are not loaded on the node
 * @param remoteReplicas the replicas that are not members; only the elected node counts them
 * @param remoteServing those of them that serve the main version
 * @param outcomes a row for each version in the latest trial; only the elected node has them
 */
record ModelReport(
    String name,
    List<String> versions,
    Optional<String> main,
    Optional<String> previous,
    Optional<String> fallback,
    boolean isOnProbation,
    Optional<String> nextFallback,
    Optional<String> candidate,
    String percent,
    boolean served,
    Optional<String> serving,
    List<String> missing,
    String problem,
    long remoteReplicas,
    long remoteServing,
    List<Report> outcomes) {
  static List<ModelReport> all(ReportedComponent registry) {
    return Report.from(registry.fields()).reports("models").stream()
        .map(ModelReport::decode)
        .toList();
  }

  static Optional<ModelReport> find(ReportedComponent registry, String name) {
    return all(registry).stream().filter(model -> model.name.equals(name)).findFirst();
  }

  private static ModelReport decode(Report model) {
    Function<String, Optional<String>> optional =
        key -> Optional.of(key).filter(model::has).map(model::text);
    return new ModelReport(
        model.text("name"),
        model.texts("versions"),
        optional.apply("main"),
        optional.apply("previous"),
        optional.apply("fallback"),
        model.flag("probation") || model.has("fallback"),
        optional.apply("nextFallback"),
        optional.apply("candidate"),
        model.text("percent"),
        model.flag("served"),
        optional.apply("serving"),
        model.texts("missing"),
        model.text("problem"),
        model.number("remoteReplicas"),
        model.number("remoteServing"),
        model.reports("outcomes"));
  }
}
