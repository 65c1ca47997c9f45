package io.quorate.onnx;

import static org.assertj.core.api.Assertions.assertThat;
import static org.assertj.core.api.Assertions.assertThatThrownBy;

import io.quorate.resilience.Deadline;
import io.quorate.resilience.serving.BatchOptions;
import io.quorate.resilience.serving.Batcher;
import io.quorate.resilience.serving.Model;
import io.quorate.resilience.serving.Signature;
import io.quorate.resilience.serving.Tensor;
import io.quorate.resilience.serving.Tensors;
import java.nio.ByteBuffer;
import java.nio.ByteOrder;
import java.nio.file.FileSystem;
import java.nio.file.FileSystems;
import java.nio.file.Files;
import java.nio.file.NoSuchFileException;
import java.nio.file.Path;
import java.util.ArrayList;
import java.util.Arrays;
import java.util.List;
import java.util.Map;
import java.util.concurrent.CompletableFuture;
import java.util.concurrent.TimeUnit;
import java.util.function.UnaryOperator;
import java.util.stream.Stream;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.api.io.TempDir;

/** Tests models as frameworks export them. */
class OnnxModelTest {
  private static final int FLOAT = 1;
  private static final int INT64 = 7;
  private static final int STRING = 8;
  private static final int UINT32 = 12;
  private static final int ANY = 0;

  @TempDir private Path directory;

  private static OnnxProtoBuilder value(String name, int type, int rows, int width) {
    OnnxProtoBuilder dimension =
        rows == ANY
            ? new OnnxProtoBuilder().text(2, "batch")
            : new OnnxProtoBuilder().number(1, rows);
    OnnxProtoBuilder shape =
        new OnnxProtoBuilder()
            .message(1, dimension)
            .message(1, new OnnxProtoBuilder().number(1, width));
    OnnxProtoBuilder tensor = new OnnxProtoBuilder().number(1, type).message(2, shape);
    return new OnnxProtoBuilder()
        .text(1, name)
        .message(2, new OnnxProtoBuilder().message(1, tensor));
  }

  private static byte[] model(OnnxProtoBuilder graph) {
    return new OnnxProtoBuilder()
        .number(1, 8)
        .message(7, graph)
        .message(8, new OnnxProtoBuilder().text(1, "").number(2, 13))
        .toByteArray();
  }

  private static byte[] weights(float... values) {
    ByteBuffer bytes = ByteBuffer.allocate(4 * values.length).order(ByteOrder.LITTLE_ENDIAN);
    bytes.asFloatBuffer().put(values);
    return bytes.array();
  }

  /** The graph {@code y = x0 + 2 x1}, without its weights. */
  private static OnnxProtoBuilder sums(int rows) {
    return new OnnxProtoBuilder()
        .message(1, new OnnxProtoBuilder().text(1, "x").text(1, "w").text(2, "y").text(4, "MatMul"))
        .text(2, "sums")
        .message(11, value("x", FLOAT, rows, 2))
        .message(12, value("y", FLOAT, rows, 1));
  }

  private static OnnxProtoBuilder weight() {
    return new OnnxProtoBuilder().number(1, 2).number(1, 1).number(2, FLOAT).text(8, "w");
  }

  private static byte[] inOneFile(int rows) {
    return model(sums(rows).message(5, weight().bytes(9, weights(1, 2))));
  }

  private static Tensors row(float... values) {
    return Tensors.of("x", Tensor.row(values));
  }

  private static float[] answer(OnnxModel model, Tensors input) {
    return model.predict(List.of(input)).get(0).get("y").floats();
  }

  @Test
  void a_model_with_a_fixed_batch_serves_many_callers() throws Exception {
    for (int rows : new int[] {1, 3, ANY}) {
      OnnxModel model = OnnxModel.open(inOneFile(rows));
      try (Batcher<Tensors, Tensors> batcher = Batcher.of("sums", model, BatchOptions.defaults())) {
        List<CompletableFuture<Tensors>> answers = new ArrayList<>();
        for (int i = 0; i < 200; i++) {
          answers.add(batcher.submit(row(i, 1), Deadline.none()));
        }
        for (int i = 0; i < answers.size(); i++) {
          assertThat(answers.get(i).get(1, TimeUnit.MINUTES).get("y").floats())
              .containsExactly(i + 2);
        }
      }
      model.close();
    }
  }

  @Test
  void a_fixed_first_dimension_whose_rows_affect_each_other_is_neither_filled_nor_split() {
    OnnxProtoBuilder axis =
        new OnnxProtoBuilder().number(2, INT64).text(8, "axis").bytes(9, new byte[8]);
    OnnxProtoBuilder runningSum =
        new OnnxProtoBuilder()
            .message(
                1,
                new OnnxProtoBuilder().text(1, "x").text(1, "axis").text(2, "y").text(4, "CumSum"))
            .text(2, "sequence")
            .message(5, axis)
            .message(11, value("x", FLOAT, 3, 1))
            .message(12, value("y", FLOAT, 3, 1));
    try (OnnxModel model = OnnxModel.open(model(runningSum))) {
      for (int steps : new int[] {6, 2}) {
        Tensors other = Tensors.of("x", Tensor.of(new float[steps], steps, 1));
        assertThatThrownBy(() -> answer(model, other))
            .isInstanceOf(IllegalArgumentException.class)
            .hasMessageContainingAll(
                "input x must be float[3, 1]", "CumSum", "withIndependentRows");
      }
      assertThat(answer(model, Tensors.of("x", Tensor.of(new float[] {1, 2, 3}, 3, 1))))
          .containsExactly(1, 3, 6);
    }
  }

  @Test
  void a_folder_orders_versions_and_takes_no_name_for_a_path() throws Exception {
    Path models = directory.resolve("models");
    for (String version : List.of("10", "9", "9.bak", ".upload")) {
      Files.write(
          Files.createDirectories(models.resolve("sums/" + version)).resolve("model.onnx"),
          inOneFile(ANY));
    }
    Files.write(directory.resolve("outside.onnx"), inOneFile(ANY));
    OnnxFolder folder = OnnxFolder.of(models);

    assertThat(folder.versions("sums")).containsExactly("9.bak", "9", "10");
    assertThatThrownBy(() -> folder.load("../outside", "1"))
        .isInstanceOf(NoSuchFileException.class);
    assertThatThrownBy(() -> folder.load("sums", "../sums/9"))
        .isInstanceOf(NoSuchFileException.class);
    try (Model<Tensors, Tensors> model = folder.load("sums", "9")) {
      assertThat(model.signature().orElseThrow().inputs())
          .containsExactly(new Signature.Port("x", Tensor.Type.FP32, List.of(-1L, 2L)));
    }
  }

  /** Finds the places of numbers other than 0, as detectors find objects in images. */
  private static byte[] detector() {
    OnnxProtoBuilder find = new OnnxProtoBuilder().text(1, "x").text(2, "n").text(4, "NonZero");
    OnnxProtoBuilder turn =
        new OnnxProtoBuilder().text(1, "n").text(2, "found").text(4, "Transpose");
    return model(
        new OnnxProtoBuilder()
            .message(1, find)
            .message(1, turn)
            .text(2, "detector")
            .message(11, value("x", FLOAT, ANY, 4))
            .message(12, value("found", INT64, ANY, 2)));
  }

  @Test
  void a_folder_orders_the_numbers_within_versions(@TempDir Path folder) throws Exception {
    for (String order : List.of("3.0-rc1 9.bak 1.9.0 1.10.0 2 2.0.0", "v9.old v9 v10")) {
      String name = "of" + order.length();
      for (String version : order.split(" ")) {
        Files.createFile(
            Files.createDirectories(folder.resolve(name).resolve(version)).resolve("model.onnx"));
      }
      assertThat(String.join(" ", OnnxFolder.of(folder).versions(name))).isEqualTo(order);
    }
  }

  @Test
  void a_fingerprint_changes_with_the_model_and_with_its_weights(@TempDir Path folder)
      throws Exception {
    Path file = Files.write(folder.resolve("a.onnx"), new byte[1]);
    Files.write(folder.resolve("b.onnx"), new byte[1]);
    OnnxFolder loader = OnnxFolder.ofFile(file);
    String first = loader.fingerprint("a", "1");
    assertThat(loader.fingerprint("a", "1")).isEqualTo(first);
    Files.write(folder.resolve("a.onnx.data"), new byte[1]);
    String second = loader.fingerprint("a", "1");
    Files.write(file, new byte[2]);

    assertThat(List.of(first, second, loader.fingerprint("a", "1"), "")).doesNotHaveDuplicates();
    assertThat(loader.names()).containsExactly("a");
    assertThat(OnnxFolder.of(folder).names()).containsExactly("a", "b");
    assertThat(loader.fingerprint("b", "1")).isEmpty();
  }

  @Test
  void requests_get_their_own_objects_however_many_a_detector_finds() {
    List<Tensors> images =
        List.of(row(1, 0, 0, 0), row(1, 0, 0, 1), row(0, 0, 0, 0), row(0, 1, 0, 0));
    try (OnnxModel model = OnnxModel.open(detector())) {
      assertThat(model.predict(images))
          .extracting(answer -> (long[]) answer.get("found").values())
          .containsExactly(
              new long[] {0, 0}, new long[] {0, 0, 0, 3}, new long[] {}, new long[] {0, 1});
    }
  }

  @Test
  void a_request_may_have_more_rows_than_the_model_was_exported_for() {
    try (OnnxModel model = OnnxModel.open(inOneFile(3))) {
      Tensors four = Tensors.of("x", Tensor.of(new float[] {1, 1, 2, 2, 3, 3, 4, 4}, 4, 2));

      assertThat(answer(model, four)).containsExactly(3, 6, 9, 12);
    }
  }

  @Test
  void a_request_without_rows_gets_an_answer_without_rows() {
    for (int rows : new int[] {3, ANY}) {
      try (OnnxModel model = OnnxModel.open(inOneFile(rows))) {
        Tensors none = Tensors.of("x", Tensor.of(new float[0], 0, 2));

        assertThat(model.predict(List.of(none)).get(0).get("y").shape()).containsExactly(0, 1);
      }
    }
  }

  /** For example one that was exported in training mode, with the statistics of each batch. */
  @Test
  void requests_to_a_model_that_compares_its_rows_do_not_change_each_other() {
    OnnxProtoBuilder axis =
        new OnnxProtoBuilder().text(1, "axes").bytes(8, new byte[] {0}).number(20, 7);
    OnnxProtoBuilder graph =
        new OnnxProtoBuilder()
            .message(
                1,
                new OnnxProtoBuilder()
                    .text(1, "x")
                    .text(2, "m")
                    .text(4, "ReduceMean")
                    .message(5, axis))
            .message(
                1, new OnnxProtoBuilder().text(1, "x").text(1, "m").text(2, "y").text(4, "Sub"))
            .text(2, "centred")
            .message(11, value("x", FLOAT, ANY, 1))
            .message(12, value("y", FLOAT, ANY, 1));
    try (OnnxModel model = OnnxModel.open(model(graph))) {
      for (List<Tensors> requests :
          List.of(List.of(row(5), row(5)), List.of(row(5), row(5), row(1), row(2)))) {
        assertThat(model.predict(requests))
            .allSatisfy(answer -> assertThat(answer.get("y").floats()).containsExactly(0));
      }
    }
  }

  @Test
  void a_model_that_declares_no_shapes_takes_inputs_of_any_shape() {
    OnnxProtoBuilder unknown =
        new OnnxProtoBuilder().message(1, new OnnxProtoBuilder().number(1, FLOAT));
    OnnxProtoBuilder graph =
        new OnnxProtoBuilder()
            .message(1, new OnnxProtoBuilder().text(1, "x").text(2, "y").text(4, "Neg"))
            .text(2, "shapeless")
            .message(11, new OnnxProtoBuilder().text(1, "x").message(2, unknown))
            .message(12, new OnnxProtoBuilder().text(1, "y").message(2, unknown));
    try (OnnxModel model = OnnxModel.open(model(graph))) {
      assertThat(answer(model, row(1, 2))).containsExactly(-1, -2);
      Signature signature = model.signature().orElseThrow();
      assertThat(signature.inputs())
          .containsExactly(new Signature.Port("x", Tensor.Type.FP32, List.of(), false));
      assertThat(signature.outputs())
          .containsExactly(new Signature.Port("y", Tensor.Type.FP32, List.of(), false));
      assertThat(answer(model, Tensors.of("x", Tensor.of(new float[] {3}, 1, 1, 1))))
          .containsExactly(-3);
    }
  }

  @Test
  void an_input_of_another_name_is_refused_and_closing_twice_is_allowed() {
    OnnxModel model = OnnxModel.open(inOneFile(ANY));
    assertThatThrownBy(() -> answer(model, Tensors.of("input", Tensor.row(1, 2))))
        .isInstanceOf(IllegalArgumentException.class)
        .hasMessage("inputs must be [x], were [input]");
    model.close();
    model.close();
  }

  @Test
  void a_model_in_two_files_opens_by_its_path() throws Exception {
    OnnxProtoBuilder outside =
        weight()
            .message(13, new OnnxProtoBuilder().text(1, "location").text(2, "model.onnx.data"))
            .message(13, new OnnxProtoBuilder().text(1, "offset").text(2, "0"))
            .message(13, new OnnxProtoBuilder().text(1, "length").text(2, "8"))
            .number(14, 1);
    byte[] bytes = model(sums(ANY).message(5, outside));
    Path file = Files.write(directory.resolve("model.onnx"), bytes);
    Files.write(directory.resolve("model.onnx.data"), weights(1, 2));

    try (OnnxModel model = OnnxModel.open(file);
        OnnxReplica replica = OnnxReplica.open("a", file, 8)) {
      assertThat(answer(model, row(3, 4))).containsExactly(11);
      assertThat(OnnxFolder.of(directory).bytes("model", "1")).isEqualTo(bytes.length + 8);
      assertThat(model.bytes()).isGreaterThanOrEqualTo(bytes.length + 8);
      assertThat(replica.predict(new float[] {3, 4}).get(1, TimeUnit.MINUTES)).containsExactly(11);
    }
    assertThatThrownBy(() -> OnnxReplica.open("a", bytes, 8))
        .hasMessageContaining("open it by its path")
        .hasMessageContaining("external_data=False");
  }

  @Test
  void several_inputs_of_other_types_are_served_and_a_replica_of_rows_refuses_them() {
    OnnxProtoBuilder graph =
        new OnnxProtoBuilder()
            .message(
                1, new OnnxProtoBuilder().text(1, "a").text(1, "b").text(2, "y").text(4, "Add"))
            .text(2, "two")
            .message(11, value("a", INT64, ANY, 2))
            .message(11, value("b", INT64, ANY, 2))
            .message(12, value("y", INT64, ANY, 2));
    try (OnnxModel model = OnnxModel.open(model(graph))) {
      Tensors input =
          Tensors.of("a", Tensor.of(new long[] {1, 2}, 1, 2))
              .with("b", Tensor.of(new long[] {10, 20}, 1, 2));

      assertThat((long[]) model.predict(List.of(input)).get(0).get("y").values())
          .containsExactly(11, 22);
      assertThatThrownBy(() -> model.check(Tensors.of("a", Tensor.row(1, 2))))
          .hasMessageContaining("inputs must be [a, b], were [a]");
      assertThatThrownBy(() -> model.check(input.with("a", Tensor.row(1, 2))))
          .hasMessageContaining("input a must be int64[any, 2], was float[1, 2]");
    }
    assertThatThrownBy(() -> OnnxReplica.open("a", model(graph), 8))
        .hasMessageContaining("takes models of rows of floats")
        .hasMessageContaining("Use OnnxModel instead");
  }

  private static OnnxProtoBuilder node(String operator, List<String> inputs, String... outputs) {
    OnnxProtoBuilder node = new OnnxProtoBuilder().text(4, operator);
    inputs.forEach(input -> node.text(1, input));
    List.of(outputs).forEach(output -> node.text(2, output));
    return node;
  }

  /** A graph from {@code x} to {@code y}, both of which are declared as any rows of two floats. */
  private static OnnxProtoBuilder graph(OnnxProtoBuilder... nodes) {
    OnnxProtoBuilder graph = new OnnxProtoBuilder().text(2, "graph");
    List.of(nodes).forEach(node -> graph.message(1, node));
    return graph.message(11, value("x", FLOAT, ANY, 2)).message(12, value("y", FLOAT, ANY, 2));
  }

  private static void assertAnswersAsAlone(OnnxModel model, Tensors... requests) {
    assertThat(model.predict(List.of(requests)))
        .extracting(answer -> answer.get("y").floats())
        .containsExactlyElementsOf(Stream.of(requests).map(each -> answer(model, each)).toList());
  }

  @Test
  void an_outlier_does_not_spoil_other_requests_to_a_model_with_dynamic_quantisation() {
    byte[] quantised =
        model(
            graph(
                node("DynamicQuantizeLinear", List.of("x"), "q", "scale", "zero"),
                node("DequantizeLinear", List.of("q", "scale", "zero"), "y")));
    Tensors noRows = Tensors.of("x", Tensor.of(new float[0], 0, 2));
    for (Tensors early : List.of(row(1.1f, 2.1f), row(2, 1), row(1, 2), noRows)) {
      try (OnnxModel model = OnnxModel.open(quantised)) {
        model.predict(List.of(row(1, 2), early));

        assertAnswersAsAlone(model, row(1, 2), row(9_000, 1));
      }
    }
  }

  /** A model that declares any number of rows, and works only for {@code rows}. */
  private static byte[] traced(int rows) {
    OnnxProtoBuilder shape =
        new OnnxProtoBuilder()
            .number(1, 2)
            .number(2, INT64)
            .number(7, rows)
            .number(7, 2)
            .text(8, "shape");
    return model(
        graph(node("Reshape", List.of("x", "shape"), "r"), node("Mul", List.of("r", "x"), "y"))
            .message(5, shape));
  }

  @Test
  void a_model_that_was_traced_for_one_row_computes_requests_alone() {
    try (OnnxModel model = OnnxModel.open(traced(1))) {
      assertAnswersAsAlone(model, row(1, 2), row(3, 4));
    }
  }

  @Test
  void a_replica_keeps_its_model_if_the_next_one_cannot_answer_a_row() throws Exception {
    try (OnnxReplica replica = OnnxReplica.open("a", inOneFile(ANY), 8)) {
      assertThatThrownBy(() -> replica.load(traced(32)))
          .isInstanceOf(IllegalArgumentException.class)
          .hasMessageContaining("answers a single row");

      assertThat(replica.predict(new float[] {3, 4}).get(1, TimeUnit.MINUTES)).containsExactly(11);
    }
  }

  @Test
  void the_inputs_of_a_request_may_have_different_numbers_of_rows() {
    OnnxProtoBuilder graph =
        graph(node("Mul", List.of("x", "documents"), "y"))
            .message(11, value("documents", FLOAT, ANY, 2));
    Tensor documents = Tensor.of(new float[] {1, 1, 2, 2, 3, 3}, 3, 2);
    try (OnnxModel model = OnnxModel.open(model(graph))) {
      assertAnswersAsAlone(
          model, row(1, 2).with("documents", documents), row(3, 4).with("documents", documents));
    }
  }

  @Test
  void a_path_in_a_jar_is_refused_with_the_remedy() throws Exception {
    try (FileSystem jar =
        FileSystems.newFileSystem(directory.resolve("app.jar"), Map.of("create", "true"))) {
      Path file = Files.write(jar.getPath("model.onnx"), inOneFile(ANY));

      assertThatThrownBy(() -> OnnxModel.open(file)).hasMessageContaining("by its bytes");
    }
  }

  @Test
  void independent_rows_are_still_computed_together() {
    List<Integer> rows = new ArrayList<>();
    UnaryOperator<Tensors> model =
        input -> {
          rows.add(input.rows());
          return input;
        };

    RequestJoiner.predict(model, List.of(row(1, 2), row(3, 4), row(5), row(6, 7)));

    assertThat(rows).containsExactly(3, 1);
  }

  @Test
  void an_input_that_java_cannot_create_is_refused_when_the_model_is_opened() {
    OnnxProtoBuilder graph =
        new OnnxProtoBuilder()
            .message(1, node("Identity", List.of("x"), "y"))
            .text(2, "hashes")
            .message(11, value("x", UINT32, ANY, 1))
            .message(12, value("y", UINT32, ANY, 1));

    assertThatThrownBy(() -> OnnxModel.open(model(graph)))
        .hasMessageContaining("input x has unsigned");
  }

  @Test
  void requests_that_agree_by_accident_prove_nothing() {
    OnnxProtoBuilder graph =
        new OnnxProtoBuilder()
            .message(1, node("ReduceMax", List.of("x"), "most"))
            .message(1, node("Sub", List.of("x", "most"), "y"))
            .text(2, "shifted")
            .message(11, value("x", INT64, ANY, 2))
            .message(12, value("y", INT64, ANY, 2));
    try (OnnxModel model = OnnxModel.open(model(graph))) {
      model.predict(List.of(tokens(0, 1), tokens(1, 0)));

      Tensors answer = model.predict(List.of(tokens(0, 1), tokens(9, 0))).get(0);

      assertThat((long[]) answer.get("y").values()).containsExactly(-1, 0);
    }
  }

  private static Tensors tokens(long... values) {
    return Tensors.of("x", Tensor.of(values, 1, values.length));
  }

  /** A graph of one node from {@code x} to {@code y}, both of which have one column. */
  private static OnnxProtoBuilder column(OnnxProtoBuilder node, int type, int rows) {
    return new OnnxProtoBuilder()
        .message(1, node)
        .text(2, "column")
        .message(11, value("x", type, rows, 1))
        .message(12, value("y", type, rows, 1));
  }

  @Test
  void a_text_that_is_null_is_refused() {
    try (OnnxModel model =
        OnnxModel.open(model(column(node("Identity", List.of("x"), "y"), STRING, ANY)))) {
      Tensors missing = Tensors.of("x", Tensor.of(new String[] {"a", null}, 2, 1));

      assertThatThrownBy(() -> model.check(missing)).hasMessage("input x must not contain null");
    }
  }

  @Test
  void inputs_of_a_fixed_batch_must_have_equal_numbers_of_rows() {
    OnnxProtoBuilder graph =
        column(node("Mul", List.of("x", "z"), "y"), FLOAT, 1).message(11, value("z", FLOAT, 1, 1));
    try (OnnxModel model = OnnxModel.open(model(graph))) {
      Tensors uneven = Tensors.of("x", Tensor.of(new float[3], 3, 1)).with("z", Tensor.row(1));

      assertThatThrownBy(() -> model.check(uneven)).hasMessageContaining("z must have 3 rows");
    }
  }

  @Test
  void a_fixed_batch_is_filled_with_rows_that_the_model_accepts() {
    // The index 0 - 100 is out of range.
    OnnxProtoBuilder graph =
        column(node("Sub", List.of("x", "first"), "index"), INT64, 4)
            .message(1, node("Gather", List.of("table", "index"), "y"))
            .message(5, new OnnxProtoBuilder().number(2, INT64).number(7, 100).text(8, "first"))
            .message(
                5,
                new OnnxProtoBuilder().number(1, 1).number(2, INT64).number(7, 7).text(8, "table"));
    try (OnnxModel model = OnnxModel.open(model(graph))) {
      assertThat((long[]) model.predict(List.of(tokens(100))).get(0).get("y").values())
          .containsExactly(7);
    }
  }

  @Test
  void a_request_without_rows_does_not_make_a_fixed_batch_divide_by_zero() {
    try (OnnxModel model =
        OnnxModel.open(model(column(node("Div", List.of("x", "x"), "y"), INT64, 4)))) {
      Tensors empty = Tensors.of("x", Tensor.of(new long[0], 0, 1));

      assertThat(model.predict(List.of(empty)).get(0).rows()).isZero();
    }
  }

  @Test
  void weights_count_as_memory_whatever_the_name_of_their_file() throws Exception {
    OnnxProtoBuilder location = new OnnxProtoBuilder().text(1, "location").text(2, "weights.bin");
    byte[] bytes = model(sums(ANY).message(5, weight().message(13, location).number(14, 1)));
    Files.write(directory.resolve("weights.bin"), weights(1, 2));

    try (OnnxModel model = OnnxModel.open(Files.write(directory.resolve("model.onnx"), bytes))) {
      assertThat(OnnxFolder.of(directory).bytes("model", "1")).isEqualTo(bytes.length + 8);
      assertThat(model.bytes()).isGreaterThanOrEqualTo(bytes.length + 8);
    }
  }

  @Test
  void a_failing_operator_is_not_attributed_to_the_caller() {
    try (OnnxModel reshapes = OnnxModel.open(traced(32));
        OnnxModel divides =
            OnnxModel.open(model(column(node("Div", List.of("x", "x"), "y"), INT64, ANY)))) {
      assertThatThrownBy(() -> answer(reshapes, row(1, 2))).isInstanceOf(ModelFailure.class);
      assertThatThrownBy(() -> divides.predict(List.of(tokens(0)))).hasMessageContaining("zero");
    }
  }

  private static OnnxProtoBuilder classLabels(String encoding, int count) {
    OnnxProtoBuilder labels = new OnnxProtoBuilder();
    byte[] packed = new byte[count];
    for (int i = 0; i < count; i++) {
      packed[i] = (byte) i;
      if (encoding.equals("texts")) {
        labels.text(9, "class" + i);
      } else if (encoding.equals("integers")) {
        labels.number(8, i);
      }
    }
    if (encoding.equals("packed")) {
      labels.bytes(8, packed);
    }
    return encoding.equals("texts")
        ? labels.text(1, "classlabels_strings").number(20, 8)
        : labels.text(1, "classlabels_int64s").number(20, 7);
  }

  private static byte[] classifier(String encoding, int classes) {
    OnnxProtoBuilder floats =
        new OnnxProtoBuilder().message(1, new OnnxProtoBuilder().number(1, FLOAT));
    OnnxProtoBuilder map =
        new OnnxProtoBuilder()
            .number(1, encoding.equals("texts") ? STRING : INT64)
            .message(2, floats);
    OnnxProtoBuilder sequence =
        new OnnxProtoBuilder().message(1, new OnnxProtoBuilder().message(5, map));
    OnnxProtoBuilder zipMap = node("ZipMap", List.of("x"), "y").text(7, "ai.onnx.ml");
    OnnxProtoBuilder graph =
        new OnnxProtoBuilder()
            .message(1, zipMap.message(5, classLabels(encoding, classes)))
            .text(2, "classifier")
            .message(11, value("x", FLOAT, ANY, classes))
            .message(
                12,
                new OnnxProtoBuilder()
                    .text(1, "y")
                    .message(2, new OnnxProtoBuilder().message(4, sequence)));
    return new OnnxProtoBuilder()
        .fields(ByteBuffer.wrap(model(graph)))
        .message(8, new OnnxProtoBuilder().text(1, "ai.onnx.ml").number(2, 1))
        .toByteArray();
  }

  @Test
  void the_signature_of_a_zip_map_has_its_classes_in_the_order_of_the_columns() {
    for (String encoding : List.of("texts", "integers", "packed")) {
      for (int classes : new int[] {2, 100}) {
        Stream<Integer> numbers = Stream.iterate(0, i -> i + 1).limit(classes);
        List<String> names =
            encoding.equals("texts")
                ? numbers.map(i -> "class" + i).sorted().toList()
                : numbers.map(String::valueOf).toList();
        try (OnnxModel model = OnnxModel.open(classifier(encoding, classes))) {
          assertThat(model.signature().orElseThrow().outputs())
              .as(encoding)
              .containsExactly(
                  new Signature.Port("y", Tensor.Type.FP32, List.of(-1L, (long) classes))
                      .withClasses(names));
        }
      }
    }
  }

  @Test
  void missing_weights_are_named_with_the_remedy() throws Exception {
    OnnxProtoBuilder location = new OnnxProtoBuilder().text(1, "location").text(2, "weights.bin");
    byte[] bytes = model(sums(ANY).message(5, weight().message(13, location).number(14, 1)));
    Path file = Files.write(directory.resolve("model.onnx"), bytes);

    assertThatThrownBy(() -> OnnxModel.open(file))
        .isInstanceOf(IllegalArgumentException.class)
        .hasMessageEndingWith("ONNX file: its weights are missing; put [weights.bin] beside it");
  }

  @Test
  void bytes_that_are_not_utf_8_are_refused_for_that_reason() {
    try (OnnxModel model =
        OnnxModel.open(model(column(node("Identity", List.of("x"), "y"), STRING, ANY)))) {
      Tensors binary = Tensors.of("x", Tensor.of(new byte[][] {{(byte) 0xFF}}, 1, 1));

      assertThatThrownBy(() -> model.check(binary)).hasMessageContaining("must be texts in UTF-8");
    }
  }

  @Test
  void only_a_damaged_file_is_called_incomplete() throws Exception {
    byte[] unknown = model(graph(node("Unheard", List.of("x"), "y")));
    Path whole = Files.write(directory.resolve("whole.onnx"), unknown);
    Path half = Files.write(directory.resolve("half.onnx"), Arrays.copyOf(unknown, 30));

    assertThatThrownBy(() -> OnnxModel.open(whole))
        .hasMessageContaining("Unheard")
        .hasMessageNotContaining("complete");
    assertThatThrownBy(() -> OnnxModel.open(half)).hasMessageContaining("complete ONNX file");
  }

  /** Subtracts the largest integer of the request. No test on zeros can see that. */
  private static OnnxModel relativeToLargest() {
    return OnnxModel.open(
        model(
            column(node("ReduceMax", List.of("x"), "most"), INT64, ANY)
                .message(1, node("Sub", List.of("x", "most"), "y"))));
  }

  /** Returns whether the first row of an answer depends on the last rows of its request. */
  private static boolean isComputedWhole(OnnxModel model, int rows) {
    long[] series = new long[rows];
    Arrays.fill(series, 1_024, rows, 1);
    Tensors answer = model.predict(List.of(Tensors.of("x", Tensor.of(series, rows, 1)))).get(0);
    return ((long[]) answer.get("y").values())[0] == -1;
  }

  @Test
  void an_unproved_model_is_split_and_joined_only_after_a_declaration() {
    List<Tensors> callers = List.of(tokens(1), tokens(9));
    try (OnnxModel model = relativeToLargest().withBatchSize(64);
        OnnxModel declared = relativeToLargest().withIndependentRows()) {
      assertThat(isComputedWhole(model, 70_000)).isTrue();
      assertThat((long[]) model.predict(callers).get(0).get("y").values()).containsExactly(0);
      assertThat(model.maxRows()).isOne();

      assertThat(isComputedWhole(declared, 4_096)).isTrue();
      assertThat(isComputedWhole(declared, 4_098)).isFalse();
      assertThat((long[]) declared.predict(callers).get(0).get("y").values()).containsExactly(-8);
    }
  }

  @Test
  void a_request_that_cannot_be_split_is_refused_if_a_layer_would_take_gigabytes() {
    OnnxProtoBuilder wide =
        new OnnxProtoBuilder().number(1, 1).number(1, 8_192).number(2, FLOAT).text(8, "w");
    OnnxProtoBuilder graph =
        column(node("MatMul", List.of("x", "w"), "hidden"), FLOAT, ANY)
            .message(1, node("ReduceMax", List.of("hidden"), "most"))
            .message(1, node("Sub", List.of("x", "most"), "y"))
            .message(5, wide.bytes(9, new byte[4 * 8_192]));
    try (OnnxModel model = OnnxModel.open(model(graph))) {
      Tensors bulk = Tensors.of("x", Tensor.of(new float[1_000_000], 1_000_000, 1));

      assertThatThrownBy(() -> answer(model, bulk))
          .isInstanceOf(IllegalArgumentException.class)
          .hasMessageContainingAll("at most 65536 rows", "ReduceMax", "withIndependentRows");
    }
  }

  /** A series of 2,000 equal values, with a zero at one index. */
  private static Tensors series(long value, int zeroAt) {
    long[] series = new long[2_000];
    Arrays.fill(series, value);
    series[zeroAt] = 0;
    return Tensors.of("x", Tensor.of(series, series.length, 1));
  }

  @Test
  void long_requests_are_not_joined_even_if_they_have_agreed_so_far() {
    try (OnnxModel model = relativeToLargest()) {
      model.predict(List.of(series(1, 5), series(1, 6)));
      model.predict(List.of(series(1, 5), series(1, 6)));

      List<Tensors> answers = model.predict(List.of(series(0, 5), series(1, 6)));

      assertThat((long[]) answers.get(0).get("y").values()).containsOnly(0);
    }
  }

  @Test
  void with_a_batch_size_of_one_no_request_is_split() {
    try (OnnxModel own = relativeToLargest().withIndependentRows().withBatchSize(1);
        OnnxModel first = relativeToLargest().withIndependentRows();
        OnnxModel second = relativeToLargest().withIndependentRows();
        Batcher<Tensors, Tensors> batcher =
            Batcher.of("series", first, BatchOptions.defaults().withMaxRows(1))) {
      batcher.replace(second).join();

      assertThat(List.of(own, first, second)).allMatch(model -> isComputedWhole(model, 70_000));
      assertThat(own.chooseBatchRows(64)).isOne();
      assertThatThrownBy(() -> own.withBatchSize(0)).hasMessage("rows must be at least 1, was 0");
    }
  }

  private static Tensors asking(Tensors input, String... outputs) {
    return input.withRequestedOutputs(List.of(outputs));
  }

  @Test
  void each_request_of_a_batch_gets_the_outputs_that_it_names() {
    byte[] file =
        model(
            graph(node("Neg", List.of("x"), "y"), node("Abs", List.of("x"), "z"))
                .message(12, value("z", FLOAT, ANY, 2)));
    List<Tensors> batch =
        List.of(
            asking(row(1, 2), "y"),
            asking(row(3, 4), "z"),
            row(5, 6),
            asking(row(7, 8), "y"),
            asking(row(9, 9), "unknown"));
    try (OnnxModel plain = OnnxModel.open(file);
        OnnxModel wrapped = OnnxModel.open(file).withRequestedOutputsOnly();
        OnnxModel served = OnnxModel.open(file).withRequestedOutputsOnly()) {
      plain.chooseBatchRows(64);
      served.chooseBatchRows(64);
      List<Tensors> answers = served.predict(batch);

      assertThat(answers)
          .extracting(answer -> String.join("", answer.byName().keySet()))
          .containsExactly("y", "z", "yz", "y", "yz");
      assertThat(answers.get(3).get("y").floats()).containsExactly(-7, -8);
      assertThat(plain.predict(batch)).allMatch(answer -> answer.byName().size() == 2);
      assertThat(wrapped.predict(batch)).allMatch(answer -> answer.byName().size() == 2);
    }
  }

  @Test
  void a_folder_keeps_unrequested_outputs_by_default() throws Exception {
    byte[] file =
        model(
            graph(node("Neg", List.of("x"), "y"), node("Abs", List.of("x"), "z"))
                .message(12, value("z", FLOAT, ANY, 2)));
    OnnxFolder folder = OnnxFolder.ofFile(Files.write(directory.resolve("m.onnx"), file));
    List<Tensors> batch = List.of(asking(row(1, 2), "y"));
    try (Model<Tensors, Tensors> plain = folder.load("m", "1");
        Model<Tensors, Tensors> selective = folder.withRequestedOutputsOnly().load("m", "1")) {
      plain.chooseBatchRows(64);
      selective.chooseBatchRows(64);

      assertThat(plain.predict(batch).get(0).byName()).containsOnlyKeys("y", "z");
      assertThat(selective.predict(batch).get(0).byName()).containsOnlyKeys("y");
    }
  }
}
