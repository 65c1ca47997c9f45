package io.quorate.models;

import static org.assertj.core.api.Assertions.assertThat;
import static org.assertj.core.api.Assertions.assertThatThrownBy;

import io.quorate.core.Environment;
import io.quorate.replication.training.ParameterLayout;
import io.quorate.replication.training.Weights;
import java.io.IOException;
import java.io.OutputStream;
import java.nio.file.Files;
import java.nio.file.Path;
import java.util.List;
import java.util.SortedMap;
import java.util.TreeMap;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.api.io.TempDir;

/** The weights among the files of a version. */
class ModelFilesTest {
  @Test
  void weights_come_from_the_only_safetensors_file_or_from_an_index(@TempDir Path directory)
      throws IOException {
    try (Environment node = Environment.local(directory, "a").get(0)) {
      node.storage().createDirectories("v");
      Path folder = files(node).folder();
      for (String tensor : List.of("a", "b")) {
        try (OutputStream out = Files.newOutputStream(folder.resolve(tensor + ".safetensors"))) {
          Weights.of(ParameterLayout.of(tensor, 1), new float[] {7}).write(out);
        }
      }
      String index = "model.safetensors.index.json";
      Files.writeString(
          folder.resolve(index),
          "{\"weight_map\":{\"a\":\"a.safetensors\",\"b\":\"b.safetensors\"}}");

      assertThat(files(node, "a.safetensors", "config.json").weights().tensor("a"))
          .containsExactly(7);
      assertThat(files(node, "a.safetensors", "b.safetensors", index).weights().layout().size())
          .isEqualTo(2);
      assertThatThrownBy(files(node, "a.safetensors", "b.safetensors")::weights)
          .hasMessageContaining("must have one .safetensors file");
      assertThatThrownBy(files(node, "model.onnx")::weights)
          .hasMessageContaining("has [model.onnx]");
    }
  }

  private static ModelFiles files(Environment node, String... names) {
    SortedMap<String, Long> sizes = new TreeMap<>();
    List.of(names).forEach(name -> sizes.put(name, 1L));
    return new ModelFiles(node.storage(), "v", "ranker", "1", sizes);
  }
}
