package io.quorate.compatibility;

import io.quorate.consensus.cluster.Cluster;
import io.quorate.models.ModelRegistry;
import io.quorate.models.ModelStatus;
import io.quorate.models.ReleaseOptions;
import io.quorate.resilience.Deadline;
import java.io.IOException;
import java.nio.file.Files;
import java.nio.file.Path;
import java.util.List;
import java.util.Optional;
import java.util.Set;
import java.util.TreeSet;

/** A registry with a former, a released and an unreleased version. Each answers with its file. */
final class ClusterModels {
  private static final String MODEL = "ranker";
  private static final String TESTED = "tested";
  private static final double PERCENT = 40;
  private static final int USERS = 60;

  private final List<ModelRegistry<String, String>> registries;

  ClusterModels(List<Cluster> nodes) {
    registries = nodes.stream().map(ClusterModels::open).toList();
  }

  private static ModelRegistry<String, String> open(Cluster cluster) {
    return ModelRegistry.open(
        cluster,
        files -> {
          String answer = Files.readString(files.path());
          return inputs -> inputs.stream().map(input -> answer).toList();
        });
  }

  void write() throws IOException, InterruptedException {
    publish(MODEL, "1", "2", "3");
    release("1");
    release("2");
  }

  private void publish(String model, String... versions) throws IOException {
    for (String version : versions) {
      Path file = Files.writeString(Files.createTempFile(model, ".txt"), "answer " + version);
      Services.await(registries.get(0).publish(model, version, file));
      Files.delete(file);
    }
  }

  /** Begins an A/B test of a second model, and reports outcomes of both its versions. */
  void writeSplit() throws IOException, InterruptedException {
    publish(TESTED, "1", "2");
    ModelRegistry<String, String> first = registries.getFirst();
    Services.await(first.release(TESTED, "1", ReleaseOptions.defaults().withSteps()));
    Services.await(first.split(TESTED, "2", PERCENT));
    checkSplit();
  }

  /** Every node still gives both versions to users, and counts their outcomes. */
  void checkSplit() throws InterruptedException {
    for (ModelRegistry<String, String> registry : registries) {
      Components.await(
          () -> registry.models().stream().anyMatch(ClusterModels::isSplit), "the split has ended");
      Components.await(
          () -> versionsWithOutcomes(registry).equals(Set.of("1", "2")),
          "the outcomes of the split are not counted");
    }
  }

  private static boolean isSplit(ModelStatus model) {
    return model.name().equals(TESTED)
        && model.percent() == PERCENT
        && model.candidate().equals(Optional.of("2"))
        && model.loaded().containsAll(List.of("1", "2"));
  }

  private static Set<String> versionsWithOutcomes(ModelRegistry<String, String> registry) {
    Set<String> versions = new TreeSet<>();
    for (int user = 0; user < USERS; user++) {
      ModelRegistry.Answer<String> answer =
          Services.await(
              registry.answer(TESTED, "user " + user, "", Deadline.after(Services.PATIENCE)));
      Components.require(
          answer.value().equals("answer " + answer.version()), "the split gives " + answer);
      if (registry.reportOutcome(TESTED, answer.receipt(), 1)) {
        versions.add(answer.version());
      }
    }
    return versions;
  }

  void check() throws InterruptedException {
    awaitServing("2");
    Services.await(registries.get(1).rollback(MODEL, "2"));
    awaitServing("1");
    release("3");
  }

  private void release(String version) throws InterruptedException {
    ReleaseOptions atOnce = ReleaseOptions.defaults().withSteps();
    Services.await(registries.get(0).release(MODEL, version, atOnce));
    awaitServing(version);
  }

  private void awaitServing(String version) throws InterruptedException {
    for (ModelRegistry<String, String> registry : registries) {
      Components.await(
          () -> registry.versionOf(MODEL, "ada").filter(version::equals).isPresent(),
          "a node does not serve the version " + version);
      String answer =
          Services.await(registry.predict(MODEL, "ada", "", Deadline.after(Services.PATIENCE)));
      Components.require(answer.equals("answer " + version), version + " gives " + answer);
    }
  }
}
