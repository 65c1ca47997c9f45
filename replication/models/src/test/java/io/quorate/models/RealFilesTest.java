package io.quorate.models;

import static org.assertj.core.api.Assertions.assertThat;
import static org.assertj.core.api.Assertions.assertThatThrownBy;

import io.quorate.consensus.cluster.Cluster;
import io.quorate.consensus.cluster.ClusterOptions;
import io.quorate.resilience.Deadline;
import io.quorate.resilience.serving.Model;
import java.io.IOException;
import java.net.InetAddress;
import java.net.ServerSocket;
import java.nio.file.Files;
import java.nio.file.Path;
import java.util.Map;
import java.util.TreeMap;
import org.junit.jupiter.api.Tag;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.api.io.TempDir;

@Tag("slow")
class RealFilesTest {
  @TempDir private Path directory;

  private Cluster start() throws IOException {
    int port;
    try (ServerSocket free = new ServerSocket(0, 1, InetAddress.getLoopbackAddress())) {
      port = free.getLocalPort();
    }
    return Cluster.open(
        ClusterOptions.of("a", "a=127.0.0.1:" + port).withDirectory(directory.resolve("a")));
  }

  /** Answers with the text of a file below the path that the loader was given. */
  private static Model<String, String> load(ModelFiles files) throws IOException {
    Map<String, String> texts = new TreeMap<>();
    for (String name : files.names()) {
      texts.put(
          name,
          Files.readString(files.names().size() == 1 ? files.path() : files.path().resolve(name)));
    }
    return names -> names.stream().map(texts::get).toList();
  }

  @Test
  void a_loader_finds_a_file_and_a_folder_under_their_names_even_after_a_restart()
      throws IOException {
    Path folder = Files.createDirectories(directory.resolve("saved/variables")).getParent();
    Files.writeString(folder.resolve("variables/data"), "weights");
    Files.writeString(folder.resolve("graph"), "layers");
    Path file = Files.writeString(directory.resolve("model (1).onnx"), "single");
    try (Cluster cluster = start()) {
      ModelRegistry<String, String> models = ModelRegistry.open(cluster, RealFilesTest::load);
      cluster.ready().join();
      models.publish("file", "1.0", file).thenCompose(done -> models.release("file", "1.0")).join();
      models
          .publish("folder", "1", folder)
          .thenCompose(done -> models.release("folder", "1"))
          .join();
    }
    try (Cluster cluster = start()) {
      ModelRegistry<String, String> models = ModelRegistry.open(cluster, RealFilesTest::load);
      cluster.ready().join();
      assertThat(models.predict("file", "", "model__1_.onnx", Deadline.none()).join())
          .isEqualTo("single");
      assertThat(models.answer("folder", "", "variables/data", Deadline.none()).join())
          .isEqualTo(new ModelRegistry.Answer<>("1", "weights"));
    }
  }

  @Test
  void the_reason_for_a_rollback_names_the_file_without_the_folder_of_the_node()
      throws IOException {
    Path file = Files.writeString(directory.resolve("ranker.onnx"), "half");
    try (Cluster cluster = start()) {
      ModelRegistry<String, String> models =
          ModelRegistry.open(
              cluster,
              files -> {
                throw new IOException("cannot load " + files.path() + ": it is truncated");
              });
      cluster.ready().join();
      models.publish("ranker", "1", file).join();

      assertThatThrownBy(models.release("ranker", "1")::join)
          .hasMessageContaining("cannot load ranker.onnx: it is truncated");
    }
  }
}
