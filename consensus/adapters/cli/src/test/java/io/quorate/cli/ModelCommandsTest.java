package io.quorate.cli;

import static org.assertj.core.api.Assertions.assertThat;

import io.quorate.consensus.cluster.Cluster;
import io.quorate.core.NodeId;
import io.quorate.models.ModelFiles;
import io.quorate.models.ModelRegistry;
import io.quorate.models.RegistryOptions;
import io.quorate.models.ReleaseGate;
import io.quorate.models.ReplicaOptions;
import io.quorate.replication.training.ParameterLayout;
import io.quorate.replication.training.Weights;
import io.quorate.resilience.Deadline;
import io.quorate.resilience.serving.Model;
import java.io.ByteArrayOutputStream;
import java.io.FilterOutputStream;
import java.io.IOException;
import java.io.InputStream;
import java.io.OutputStream;
import java.nio.charset.StandardCharsets;
import java.nio.file.Files;
import java.nio.file.Path;
import java.time.Duration;
import java.util.HexFormat;
import java.util.List;
import java.util.Map;
import java.util.Set;
import java.util.TreeMap;
import java.util.TreeSet;
import java.util.stream.IntStream;
import org.junit.jupiter.api.Tag;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.api.io.TempDir;

@Tag("slow")
class ModelCommandsTest {
  @TempDir private Path directory;

  private final Map<String, ModelRegistry<String, String>> registries = new TreeMap<>();
  private final Set<String> unable = new TreeSet<>();
  private Runnable scoring;

  /** Opens a registry whose models answer with the content of the file that the input names. */
  private void open(Cluster cluster) {
    String node = cluster.environment().self().value();
    registries.put(node, ModelRegistry.open(cluster, files -> load(node, files)));
  }

  private Model<String, String> load(String node, ModelFiles files) throws IOException {
    Map<String, String> texts = new TreeMap<>();
    for (String name : files.names()) {
      try (InputStream in = files.open(name)) {
        texts.put(name, new String(in.readAllBytes(), StandardCharsets.UTF_8));
      }
    }
    if (unable.contains(node) || texts.containsValue("broken")) {
      throw new IOException("not a model");
    }
    return names -> names.stream().map(name -> texts.getOrDefault(name, "absent")).toList();
  }

  private String predict(Simulated cluster, String node, String file) {
    return cluster.await(registries.get(node).predict("ranker", "ann", file, Deadline.none()));
  }

  private Output publish(Simulated cluster, String version, String text) throws IOException {
    Path file = Files.writeString(directory.resolve("model.bin"), text);
    return cluster.quorate("publish ranker " + version + " " + file + " --execute");
  }

  /** Opens a registry whose gate scores a version by the length of its text. */
  private void openGated(Cluster cluster) {
    String node = cluster.environment().self().value();
    ReleaseGate<String, String> gate =
        ReleaseGate.of(model -> {
          scoring.run();
          return model.predict(List.of("model.bin")).getFirst().length();
        });
    ModelRegistry.Loader<String, String> loader = files -> load(node, files);
    registries.put(
        node, ModelRegistry.open(cluster, loader, RegistryOptions.defaults(), _ -> true, gate));
  }

  @Test
  void a_release_waits_for_the_gate_and_a_refused_version_needs_an_override() throws IOException {
    try (Simulated cluster = new Simulated(1, 3, this::openGated)) {
      scoring = () -> cluster.simulation.takeTime(Duration.ofSeconds(40));
      publish(cluster, "1", "long").text();
      publish(cluster, "2", "a").text();
      assertThat(cluster.quorate("release ranker 1 --execute").text())
          .contains("waiting for the gate", "Done.");

      assertThat(cluster.quorate("release ranker 2 --split 5 --execute").text(Main.NO))
          .contains("Rolled back", "scores it 1.0, against 4.0");
      assertThat(cluster.quorate("release ranker 2").text())
          .contains("has failed its gate", "--override-gate");
      assertThat(predict(cluster, "n2", "model.bin")).isEqualTo("long");

      cluster.quorate("release ranker 2 --at-once --override-gate --execute").text();
      cluster.run(1);
      assertThat(predict(cluster, "n2", "model.bin")).isEqualTo("a");
      assertThat(cluster.quorate("models ranker").text())
          .contains("1 passed: the gate scores it 4.0", "2 overridden: by ");
    }
  }

  @Test
  void an_operator_publishes_releases_finds_a_replica_that_lags_and_rolls_back()
      throws IOException {
    try (Simulated cluster = new Simulated(1, 3, this::open)) {
      publish(cluster, "1", "one").text();
      assertThat(publish(cluster, "1", "other").text(Main.FAILED)).contains("other content");
      assertThat(publish(cluster, "a/b", "one").text(2)).contains("version must be");
      assertThat(cluster.quorate("release ranker 2").text(2)).contains("must be one of [1]");
      assertThat(cluster.quorate("release ranker 1").text()).contains("Nothing was changed");
      assertThat(cluster.quorate("release ranker 1 --steps 50,5 --execute").text(2))
          .contains("ascending");
      assertThat(cluster.quorate("release ranker --at-once").text(2)).contains("VERSION");
      cluster.quorate("release ranker 1 --execute").text();

      publish(cluster, "2", "broken").text();
      assertThat(cluster.quorate("release ranker 2 --execute").text(Main.NO))
          .contains("Rolled back", "not a model");

      publish(cluster, "3", "three").text();
      cluster.quorate("release ranker 3 --split 10 --execute").text();
      assertThat(cluster.quorate("models").text()).contains("ranker 1 3 of 3 3 at 10 % 1, 2, 3");
      cluster.run(1);
      for (int user = 0; user < 500; user++) {
        ModelRegistry.Answer<String> answer =
            cluster.await(registries.get("n1").answer("ranker", "u" + user, "x", Deadline.none()));
        double outcome = answer.version().equals("3") ? 0.75 : user % 2;
        registries.get("n2").reportOutcome("ranker", answer.receipt(), outcome);
      }
      cluster.run(5);
      assertThat(cluster.quorate("models").text())
          .containsPattern("ranker 1 4\\d\\d 0.[45]\\d* 0.4\\d* to 0.5\\d*")
          .containsPattern("ranker 3 \\d\\d 0.75 too few outcomes");
      cluster.quorate("rollback ranker 3 --execute").text();
      cluster.run(10);
      assertThat(cluster.quorate("models ranker").text())
          .containsPattern("FINAL MEAN(?s).* 3 3 \\d\\d 0.75");
      unable.add("n3");
      assertThat(cluster.quorate("release ranker 3 --steps 20 --step-time 8s --execute").text())
          .contains("... loading", "20 % of the users: 0 calls", "Done.");
      // Other replicas see the release through their watches.
      cluster.run(1);
      assertThat(predict(cluster, "n2", "model.bin")).isEqualTo("three");
      assertThat(cluster.quorate("doctor").text(Main.NO))
          .contains("Version 3 of ranker is not loaded on n3", "not a model", "get version 1");
      assertThat(cluster.quorate("models ranker").text())
          .contains("ranker 3 2 of 3", "2 rolled back: loaded on 0 of 3");

      assertThat(cluster.quorate("rollback ranker 3 --execute").text())
          .contains("main version is 1");
      assertThat(cluster.quorate("doctor").text()).contains("No problems");
      assertThat(predict(cluster, "n2", "model.bin")).isEqualTo("one");
    }
  }

  @Test
  void doctor_names_a_model_that_fails_on_a_remote_replica_and_an_operator_deletes_it()
      throws IOException {
    try (Simulated cluster = new Simulated(1, 3, this::open)) {
      ReplicaOptions members = ReplicaOptions.of(cluster.node(1).address().toString());
      ModelRegistry<String, String> pod =
          cluster
              .simulation
              .node(
                  NodeId.of("pod"),
                  node ->
                      ModelRegistry.remote(
                          node,
                          members,
                          files -> load("pod", files),
                          RegistryOptions.defaults(),
                          answer -> !answer.equals("absent")))
              .service();
      publish(cluster, "1", "one").text();
      publish(cluster, "2", "two").text();
      assertThat(cluster.quorate("release ranker 1 --split 5").text(Main.FAILED))
          .contains("needs another version");
      cluster.quorate("release ranker 1 --execute").text();
      cluster
          .quorate(
              "release ranker 2 --at-once --probation-calls 5 --probation-time 1s"
                  + " --allow-signature-change --execute")
          .text();
      cluster.run(1);
      assertThat(cluster.quorate("models").text())
          .contains("ranker 2 4 of 4", "on probation; version 1 returns");
      assertThat(cluster.quorate("doctor").text()).contains("No problems");

      IntStream.range(0, 10).forEach(i -> pod.predict("ranker", "", "other", Deadline.none()));
      cluster.run(5);
      assertThat(cluster.quorate("doctor").text(Main.NO))
          .contains("On pod, version 2 of ranker fails 100 %");

      assertThat(cluster.quorate("delete-model ranker 1 --execute").text(Main.FAILED))
          .contains("probation");
      assertThat(cluster.quorate("delete-model ranker").text()).contains("Nothing was changed");
      cluster.quorate("delete-model ranker --execute").text();
      assertThat(cluster.quorate("models").text()).contains("no models");
    }
  }

  @Test
  void a_release_is_followed_to_its_end_when_the_contacted_node_dies() throws IOException {
    try (Simulated cluster = new Simulated(1, 3, this::open)) {
      publish(cluster, "1", "one").text();
      cluster.quorate("release ranker 1 --execute").text();
      publish(cluster, "2", "two").text();
      cluster.simulation.at(Duration.ofSeconds(15), cluster.node(1)::kill);

      assertThat(cluster.quorate("release ranker 2 --execute").text()).contains("Done.");

      assertThat(cluster.node(1).isRunning()).isFalse();
    }
  }

  @Test
  void a_backup_brings_a_folder_of_files_and_the_previous_version_into_a_new_cluster()
      throws IOException {
    Path folder = Files.createDirectories(directory.resolve("model/variables")).getParent();
    String weights = "w".repeat(300_000);
    Files.writeString(folder.resolve("variables/data"), weights);
    Files.writeString(folder.resolve("graph"), "two");
    Files.writeString(folder.resolve(".hidden"), "broken");
    ByteArrayOutputStream archive = new ByteArrayOutputStream();
    try (Simulated cluster = new Simulated(1, 3, this::open)) {
      publish(cluster, "1", "one").text();
      cluster.quorate("release ranker 1 --execute").text();
      assertThat(cluster.quorate("publish ranker 2 " + folder + " --execute").text())
          .contains("2 files");
      cluster.quorate("release ranker 2 --at-once --execute").text();
      assertThat(cluster.quorate("backup -", InputStream.nullInputStream(), archive).text())
          .doesNotContain("Not saved");
    }
    try (Simulated cluster = new Simulated(2, 3, this::open)) {
      assertThat(cluster.quorate("models").text()).contains("no models");
      Path file = Files.write(directory.resolve("backup"), archive.toByteArray());
      // An open registry alone must not count as data that a restore would overwrite.
      cluster.await(cluster.on(1).prices().delete("mug"));
      cluster.quorate("restore " + file + " --execute").text();
      cluster.run(5);
      for (String node : registries.keySet()) {
        assertThat(predict(cluster, node, "variables/data")).isEqualTo(weights);
      }
      assertThat(publish(cluster, "1", "other").text(Main.FAILED)).contains("other content");
      publish(cluster, "3", "three").text();
      cluster.await(registries.get("n3").rollback("ranker", "2"));
      assertThat(predict(cluster, "n3", "model.bin")).isEqualTo("one");
    }
  }

  @Test
  void a_release_during_a_backup_leaves_no_version_without_its_files() throws IOException {
    Path file = directory.resolve("backup");
    try (Simulated cluster = new Simulated(3, 3, this::open)) {
      publish(cluster, "1", "w".repeat(300_000)).text();
      cluster.quorate("release ranker 1 --execute").text();
      ByteArrayOutputStream archive = new ByteArrayOutputStream();
      OutputStream releasing =
          new FilterOutputStream(archive) {
            @Override
            public void write(int next) throws IOException {
              super.write(next);
              if (archive.size() == 100_000) {
                publish(cluster, "2", "two").text();
                cluster.quorate("release ranker 2 --at-once --execute").text();
              }
            }
          };
      cluster.quorate("backup -", InputStream.nullInputStream(), releasing).text();
      assertThat(predict(cluster, "n1", "model.bin")).isEqualTo("two");
      Files.write(file, archive.toByteArray());
    }
    try (Simulated cluster = new Simulated(4, 3, this::open)) {
      cluster.quorate("restore " + file + " --from-cluster quorate --execute").text();
      cluster.run(5);

      assertThat(cluster.quorate("doctor").text()).contains("No problems");
    }
  }

  @Test
  void the_history_of_a_model_names_the_job_the_run_and_the_data_of_each_version() {
    try (Simulated cluster = new Simulated(1, 5, this::open)) {
      Weights weights =
          Weights.of(ParameterLayout.of("w", 1), new float[1])
              .withMetadata(
                  Map.of("job", "churn", "run", "77", "data", "files=3", "data.version", "4711"));
      cluster.await(registries.get("n5").publish("ranker", "1", weights));
      cluster.run(2);

      assertThat(cluster.quorate("models ranker").text()).contains("1 churn 77 4711 files=3");
    }
  }

  @Test
  void publish_takes_external_weights_along_or_leaves_the_version_unused() throws IOException {
    // A graph with one initializer, whose external data has the location "w".
    byte[] model = HexFormat.of().parseHex("3a112a0f6a0d0a086c6f636174696f6e120177");
    Path file = Files.write(directory.resolve("ranker.onnx"), model);
    String publish = "publish ranker 7 " + file + " --execute";
    try (Simulated cluster = new Simulated(1, 3, this::open)) {
      assertThat(cluster.quorate(publish).text(2)).contains("needs its weights w");

      Files.writeString(directory.resolve("w"), "weights");
      cluster.quorate(publish).text();
      cluster.quorate("release ranker 7 --execute").text();

      assertThat(predict(cluster, registries.keySet().iterator().next(), "w")).isEqualTo("weights");
    }
  }
}
