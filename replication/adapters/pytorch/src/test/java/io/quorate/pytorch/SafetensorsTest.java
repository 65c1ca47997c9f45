package io.quorate.pytorch;

import static org.assertj.core.api.Assertions.assertThat;
import static org.assertj.core.api.Assertions.assertThatThrownBy;

import ai.djl.ndarray.types.Shape;
import ai.djl.nn.SequentialBlock;
import ai.djl.nn.core.Linear;
import ai.djl.nn.norm.BatchNorm;
import io.quorate.python.Python;
import io.quorate.replication.training.Weights;
import io.quorate.resilience.serving.Model;
import io.quorate.resilience.serving.Tensor;
import java.io.IOException;
import java.io.InputStream;
import java.io.OutputStream;
import java.nio.file.Files;
import java.nio.file.Path;
import java.util.List;
import java.util.stream.IntStream;
import java.util.stream.LongStream;
import org.junit.jupiter.api.BeforeAll;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.api.io.TempDir;

/** Weights travel to and from the real safetensors and PyTorch. */
class SafetensorsTest {
  private static final String INDEX = "model.safetensors.index.json";

  @TempDir static Path folder;

  /** For each tensor, a line with its name, its kind and its values as safetensors reads them. */
  private static List<String> reading;

  @BeforeAll
  static void write() throws Exception {
    Python.require("torch", "safetensors");
    reading = Python.run("weights.py", "write", folder);
  }

  private static void write(Weights weights, String name) throws IOException {
    try (OutputStream out = Files.newOutputStream(folder.resolve(name))) {
      weights.write(out);
    }
  }

  @Test
  void shards_are_joined_and_every_value_survives_both_directions() throws Exception {
    Weights weights = Weights.read(folder.resolve(INDEX));

    assertThat(weights.layout().entries()).hasSize(12).hasSameSizeAs(reading);
    for (String line : reading) {
      List<String> words = List.of(line.split(" ", -1));
      List<String> values = words.subList(2, words.size());
      if (words.get(1).equals("floats")) {
        float[] read = weights.tensor(words.get(0));
        assertThat(IntStream.range(0, read.length).mapToDouble(i -> read[i]).toArray())
            .isEqualTo(values.stream().mapToDouble(Double::parseDouble).toArray());
      } else {
        assertThat(weights.integers(words.get(0)))
            .isEqualTo(values.stream().mapToLong(Long::parseLong).toArray());
      }
    }
    write(weights, "joined.safetensors");
    Python.run("weights.py", "joined", folder);
  }

  @Test
  void a_network_with_tied_weights_and_integer_buffers_returns_to_python() throws Exception {
    Weights weights = Weights.read(folder.resolve("tied.safetensors"));
    Objective<long[]> objective =
        (network, tokens, arrays) ->
            TorchLoss.crossEntropy(network.apply(arrays.create(tokens)), arrays.create(tokens));
    try (TorchModel<long[]> script =
            TorchModel.load(folder.resolve("tied.pt"), new Shape(8), objective);
        TorchModel<long[]> model = script.withWeights(weights)) {
      List<long[]> calibration = List.of(LongStream.range(0, 100).toArray());
      write(model.weights(model.initial(0), calibration), "exported.safetensors");
    }
    write(
        weights.renamed(name -> "x" + name).renamed(name -> name.substring(1)),
        "rewritten.safetensors");

    Python.run("weights.py", "exported", folder);
  }

  @Test
  void other_files_are_named_as_what_they_are() throws IOException {
    for (String name : List.of("pytorch_model.bin", "old.bin")) {
      assertThatThrownBy(() -> Weights.read(folder.resolve(name)))
          .hasMessageContainingAll(name, ".bin or .pt file", "save_file");
    }
    try (InputStream in = Files.newInputStream(folder.resolve(INDEX))) {
      assertThatThrownBy(() -> Weights.read(in)).hasMessageContaining("index of shards");
    }
    Path alone = Files.createDirectory(folder.resolve("alone"));
    Path index = Files.copy(folder.resolve(INDEX), alone.resolve(INDEX));
    assertThatThrownBy(() -> Weights.read(index))
        .hasMessageContaining("model-00001-of-00003.safetensors: no such file");
    Files.writeString(
        alone.resolve("model-00001-of-00003.safetensors"),
        "version https://git-lfs.github.com/spec/v1\noid sha256:00\nsize 12345\n");
    assertThatThrownBy(() -> Weights.read(index))
        .hasMessageContainingAll("model-00001-of-00003.safetensors", "pointer of Git LFS");
  }

  @Test
  void complete_weights_are_served_without_calibration() throws Exception {
    try (TorchModel<float[][]> model =
        TorchModel.of(
            () ->
                new SequentialBlock()
                    .add(Linear.builder().setUnits(3).build())
                    .add(BatchNorm.builder().build()),
            new Shape(3, 2),
            (network, rows, arrays) ->
                new TorchLoss(network.apply(arrays.create(rows)).sum(), 3))) {
      float[] parameters = model.initial(1);
      List<float[][]> calibration = List.<float[][]>of(new float[][] {{1, 9}, {4, 2}, {70, 5}});
      Weights complete = model.weights(parameters, calibration);
      List<Tensor> input = List.of(Tensor.row(3, 4));

      try (TorchModel<float[][]> loaded = model.withWeights(complete);
          Model<Tensor, Tensor> calibrated = model.open(parameters, calibration);
          Model<Tensor, Tensor> opened = model.open(complete);
          Model<Tensor, Tensor> given = loaded.open(parameters, List.of())) {
        assertThat(opened.predict(input).get(0).floats())
            .isEqualTo(calibrated.predict(input).get(0).floats())
            .isEqualTo(given.predict(input).get(0).floats());
      }
      assertThatThrownBy(() -> model.open(Weights.of(model.layout(), parameters)))
          .hasMessageContainingAll("1.running_mean", "TorchModel.weights");
    }
  }
}
