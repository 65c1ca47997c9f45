package io.quorate.compatibility;

import io.quorate.consensus.cluster.Cluster;
import io.quorate.models.ModelRegistry;
import io.quorate.models.ReleaseOptions;
import io.quorate.resilience.Deadline;
import java.io.IOException;
import java.nio.file.Files;
import java.nio.file.Path;
import java.util.List;

/** A registry with a former, a released and an unreleased version. Each answers with its file. */
final class ClusterModels {
  private static final String MODEL = "ranker";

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
    for (String version : List.of("1", "2", "3")) {
      Path file = Files.writeString(Files.createTempFile(MODEL, ".txt"), "answer " + version);
      Services.await(registries.get(0).publish(MODEL, version, file));
      Files.delete(file);
    }
    release("1");
    release("2");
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
