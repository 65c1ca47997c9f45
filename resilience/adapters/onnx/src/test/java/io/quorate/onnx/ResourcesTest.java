package io.quorate.onnx;

import static org.assertj.core.api.Assertions.assertThat;
import static org.assertj.core.api.Assertions.assertThatThrownBy;

import io.quorate.resilience.Deadline;
import io.quorate.resilience.serving.ModelServer;
import io.quorate.resilience.serving.ServingOptions;
import io.quorate.resilience.serving.Signature;
import io.quorate.resilience.serving.Tensor;
import io.quorate.resilience.serving.Tensors;
import java.io.ByteArrayInputStream;
import java.io.IOException;
import java.nio.ByteBuffer;
import java.nio.file.Files;
import java.nio.file.Path;
import java.time.Duration;
import java.util.List;
import java.util.Random;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.api.condition.EnabledOnOs;
import org.junit.jupiter.api.condition.OS;

/** Tests the processor time, memory and files that a model holds. */
class ResourcesTest {
  private static final int FLOAT = 1;
  private static final int INT64 = 7;
  private static final int BOOL = 9;
  private static final Duration MINUTE = Duration.ofMinutes(1);

  private static OnnxProtoBuilder scalar(String name, int type) {
    OnnxProtoBuilder tensor =
        new OnnxProtoBuilder().number(1, type).message(2, new OnnxProtoBuilder());
    return new OnnxProtoBuilder()
        .text(1, name)
        .message(2, new OnnxProtoBuilder().message(1, tensor));
  }

  private static OnnxProtoBuilder node(String operator, String output, String... inputs) {
    OnnxProtoBuilder node = new OnnxProtoBuilder();
    List.of(inputs).forEach(input -> node.text(1, input));
    return node.text(2, output).text(4, operator);
  }

  /** Completes a graph from the integer {@code x} to the float {@code y}. */
  private static byte[] model(OnnxProtoBuilder graph) {
    graph.text(2, "graph").message(11, scalar("x", INT64)).message(12, scalar("y", FLOAT));
    return new OnnxProtoBuilder()
        .number(1, 8)
        .message(7, graph)
        .message(8, new OnnxProtoBuilder().number(2, 13))
        .toByteArray();
  }

  /** Takes the cosine {@code x} times, beginning with 0. */
  private static byte[] loop() {
    OnnxProtoBuilder body =
        new OnnxProtoBuilder()
            .message(1, node("Identity", "again", "condition"))
            .message(1, node("Cos", "next", "value"))
            .text(2, "body")
            .message(11, scalar("step", INT64))
            .message(11, scalar("condition", BOOL))
            .message(11, scalar("value", FLOAT))
            .message(12, scalar("again", BOOL))
            .message(12, scalar("next", FLOAT));
    OnnxProtoBuilder attribute =
        new OnnxProtoBuilder().text(1, "body").message(6, body).number(20, 5);
    return model(
        new OnnxProtoBuilder()
            .message(1, node("Loop", "y", "x", "true", "zero").message(5, attribute))
            .message(
                5, new OnnxProtoBuilder().number(2, BOOL).text(8, "true").bytes(9, new byte[] {1}))
            .message(
                5, new OnnxProtoBuilder().number(2, FLOAT).text(8, "zero").bytes(9, new byte[4])));
  }

  private static Tensors input(long x) {
    return Tensors.of("x", Tensor.of(new long[] {x}));
  }

  @Test
  void late_runs_on_all_cores_are_terminated() {
    try (ModelServer<Tensors, Tensors> server =
        ModelServer.open(
            (name, version) -> OnnxModel.open(loop()), ServingOptions.memory(1 << 30))) {
      server.load("loop", "1").join();
      for (int i = 0; i <= Runtime.getRuntime().availableProcessors(); i++) {
        Deadline soon = Deadline.after(Duration.ofMillis(100));
        assertThat(server.predict("loop", "1", input(Long.MAX_VALUE), soon)).failsWithin(MINUTE);
      }

      Tensors answer = server.predict("loop", "1", input(1), Deadline.after(MINUTE)).join();

      assertThat(answer.get("y").floats()).containsExactly(1);
    }
  }

  @Test
  void a_declared_scalar_keeps_its_rank() {
    try (OnnxModel model = OnnxModel.open(loop())) {
      Signature signature = model.signature().orElseThrow();
      assertThat(signature.inputs())
          .containsExactly(new Signature.Port("x", Tensor.Type.INT64, List.of()));
      assertThat(signature.outputs())
          .containsExactly(new Signature.Port("y", Tensor.Type.FP32, List.of()));
    }
  }

  @Test
  @EnabledOnOs(OS.LINUX)
  void a_small_file_that_expands_on_loading_counts_with_its_memory() {
    // The runtime folds the constant into a table of 64 MiB.
    OnnxProtoBuilder size =
        new OnnxProtoBuilder().number(1, 1).number(2, INT64).number(7, 16 << 20);
    byte[] file =
        model(
            new OnnxProtoBuilder()
                .message(1, node("ConstantOfShape", "table", "size"))
                .message(1, node("Gather", "y", "table", "x"))
                .message(5, size.text(8, "size")));
    for (int load = 0; load < 2; load++) {
      try (OnnxModel model = OnnxModel.open(file)) {
        assertThat(model.bytes()).isBetween(48L << 20, 160L << 20);
        assertThatThrownBy(() -> model.predict(List.of(input(1L << 40))))
            .isInstanceOf(IllegalArgumentException.class);
      }
    }
  }

  @Test
  @EnabledOnOs(OS.LINUX)
  void the_unpacked_libraries_are_deleted_while_the_process_runs() throws IOException {
    OnnxModel.open(loop()).close();

    assertThat(Files.readAllLines(Path.of("/proc/self/maps")))
        .filteredOn(line -> line.contains("libonnxruntime"))
        .isNotEmpty()
        .allMatch(line -> line.endsWith("(deleted)"));
  }

  @Test
  void the_readers_of_model_files_accept_any_damage() throws IOException {
    Random random = new Random(1);
    int intact = 0;
    for (int i = 0; i < 5_000; i++) {
      byte[] file = loop();
      file[random.nextInt(file.length)] = (byte) random.nextInt();
      boolean hasShape = ModelOutline.of(new ByteArrayInputStream(file)).declaresShape("x");
      intact += hasShape && !ModelTextRecoder.of(ByteBuffer.wrap(file)).readsCharacters() ? 1 : 0;
    }
    assertThat(intact).isBetween(1_000, 4_900);
  }

  /** Needs 256 KiB of working memory for each row. */
  private static OnnxModel wide() {
    Layer hidden = new Layer(1, 65_536, Layer.Activation.RELU);
    Layer last = new Layer(65_536, 1, Layer.Activation.RELU);
    return OnnxModel.open(
        OnnxExport.dense(
            new float[hidden.parameters() + last.parameters()], List.of(hidden, last)));
  }

  @Test
  @EnabledOnOs(OS.LINUX)
  void a_large_first_request_returns_its_memory_and_a_repeated_one_keeps_it() {
    List<Tensors> request = List.of(Tensors.of("x", Tensor.of(new float[512], 512, 1)));
    try (OnnxModel model = wide();
        NativeMemoryMeter memory = new NativeMemoryMeter()) {
      model.predict(request);
      assertThat(memory.grownBytes()).isLessThan(64L << 20);

      // A pause of this process may let the memory expire, so the request is repeated.
      long keptBytes = 0;
      for (int i = 0; i < 10 && keptBytes < 100L << 20; i++) {
        model.predict(request);
        keptBytes = memory.grownBytes();
      }
      assertThat(keptBytes).isGreaterThanOrEqualTo(100L << 20);
    }
  }
}
