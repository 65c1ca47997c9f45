package io.quorate.torch;

import static io.quorate.torch.Exports.distance;
import static org.assertj.core.api.Assertions.assertThat;
import static org.assertj.core.api.Assertions.assertThatIllegalArgumentException;
import static org.assertj.core.api.Assertions.assertThatIllegalStateException;

import io.quorate.resilience.Deadline;
import io.quorate.resilience.serving.ModelServer;
import io.quorate.resilience.serving.ServingOptions;
import io.quorate.resilience.serving.Tensor;
import io.quorate.resilience.serving.Tensors;
import io.quorate.torch.Exports.Sample;
import java.nio.file.Files;
import java.nio.file.Path;
import java.time.Duration;
import java.util.ArrayList;
import java.util.Arrays;
import java.util.List;
import java.util.concurrent.CompletableFuture;
import org.junit.jupiter.api.BeforeAll;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.params.ParameterizedTest;
import org.junit.jupiter.params.provider.CsvSource;
import org.junit.jupiter.params.provider.ValueSource;

class ExportedModelTest {
  private static Torch torch;
  private static double tolerance;

  @BeforeAll
  static void load() throws Exception {
    torch = Exports.torch();
    tolerance = torch.gpuBytes().isPresent() ? 2e-3 : 1e-4; // A GPU convolves in TF32.
  }

  private static ExportedModel padding(String name) throws Exception {
    return ExportedModel.open(torch, Exports.file(name), true);
  }

  private static List<Tensors> requests(List<Sample> samples) {
    return samples.stream().map(Sample::request).toList();
  }

  @ParameterizedTest
  @ValueSource(strings = {"ranker", "encoder", "convolutions"})
  void a_single_request_gets_eager_pytorchs_answer(String name) throws Exception {
    try (ExportedModel model = ExportedModel.open(torch, Exports.file(name))) {
      for (Sample sample : Exports.samples(name)) {
        assertThat(distance(model.answer(sample.request()), sample.answer())).isLessThan(tolerance);
      }
    }
  }

  @ParameterizedTest
  @ValueSource(strings = {"ranker", "encoder", "convolutions"})
  void each_request_of_a_padded_batch_gets_its_own_answer(String name) throws Exception {
    List<Sample> samples = Exports.samples(name);
    try (ExportedModel model = padding(name)) {
      for (int count : List.of(2, 3, 7, 17, 33, samples.size())) {
        List<Tensors> answers = model.predict(requests(samples.subList(0, count)));
        for (int i = 0; i < count; i++) {
          assertThat(distance(answers.get(i), samples.get(i).answer())).isLessThan(tolerance);
          Tensors anotherRows = samples.get((i + 8) % samples.size()).answer();
          assertThat(distance(answers.get(i), anotherRows)).as("control").isGreaterThan(tolerance);
        }
      }
    }
  }

  @ParameterizedTest
  @ValueSource(strings = {"ranker", "encoder", "convolutions"})
  void concurrent_requests_to_a_server_get_their_own_answers(String name) throws Exception {
    List<Sample> samples = Exports.samples(name);
    ModelServer<Tensors, Tensors> server =
        ModelServer.open((_, _) -> padding(name), ServingOptions.memory(1L << 30));
    try {
      server.load("model", "1").join();
      List<CompletableFuture<Tensors>> answers = new ArrayList<>();
      for (int i = 0; i < 10 * samples.size(); i++) {
        answers.add(ask(server, samples.get(i % samples.size()).request()));
      }
      for (int i = 0; i < answers.size(); i++) {
        Tensors expected = samples.get(i % samples.size()).answer();
        assertThat(distance(answers.get(i).join(), expected)).isLessThan(tolerance);
      }
    } finally {
      server.shutdown().join();
    }
  }

  private static CompletableFuture<Tensors> ask(
      ModelServer<Tensors, Tensors> server, Tensors input) {
    return server.predict("model", "1", input, Deadline.after(Duration.ofMinutes(1)));
  }

  private static Tensors withId(Tensors request, int column, long value) {
    long[] ids = ((long[]) request.get("ids").values()).clone();
    ids[ids.length - 8 + column] = value;
    return request.with("ids", Tensor.of(ids, request.get("ids").shape()));
  }

  @ParameterizedTest
  @CsvSource(
      delimiter = '|',
      textBlock =
          """
          0 | 100         | the index 100 is outside embedding of table.weight, which takes 0 to 99
          0 | -1          | the index -1 is outside embedding of table.weight, which takes 0 to 99
          2 | 99999999999 | the index 99999999999 is outside _embedding_bag
          3 | -21         | the index -21 is outside index of rows, which takes -20 to 19
          4 | 5           | the index 5 is outside gather
          7 | 0           | an integer is divided by zero or overflows in remainder
          """)
  void an_invalid_index_fails_only_its_request(int column, long value, String message)
      throws Exception {
    List<Sample> samples = Exports.samples("ranker");
    List<Tensors> requests = new ArrayList<>(requests(samples));
    List<Integer> invalid = List.of(0, 5, samples.size() - 1); // The last one spans three runs.
    invalid.forEach(i -> requests.set(i, withId(requests.get(i), column, value)));
    try (ExportedModel model = padding("ranker")) {
      List<Tensors> answers = model.predict(requests);
      for (int i = 0; i < answers.size(); i++) {
        Tensors answer = answers.get(i);
        if (invalid.contains(i)) {
          assertThatIllegalArgumentException()
              .isThrownBy(() -> model.checkAnswer(answer))
              .withMessageStartingWith(message);
        } else {
          assertThat(distance(answer, samples.get(i).answer())).isLessThan(tolerance);
        }
      }
    }
  }

  @Test
  void a_server_finds_the_request_of_an_index_whose_row_is_unknown() throws Exception {
    List<Sample> samples = Exports.samples("ranker").subList(0, 20);
    List<Tensors> requests = new ArrayList<>(requests(samples));
    requests.set(3, withId(requests.get(3), 6, 777));
    ExportedModel model = padding("ranker");
    assertThatIllegalArgumentException()
        .isThrownBy(() -> model.predict(requests))
        .withMessageNotContaining("777");
    ModelServer<Tensors, Tensors> server =
        ModelServer.open((_, _) -> model, ServingOptions.memory(1L << 30));
    try {
      var answers = requests.stream().map(request -> ask(server, request)).toList();
      for (int i = 0; i < answers.size(); i++) {
        if (i == 3) {
          assertThat(answers.get(i).handle((_, failure) -> failure).join())
              .hasMessageContaining("the index 777 is outside embedding of table.weight");
        } else {
          assertThat(distance(answers.get(i).join(), samples.get(i).answer()))
              .isLessThan(tolerance);
        }
      }
    } finally {
      server.shutdown().join();
    }
  }

  @Test
  void a_request_that_is_not_finite_spoils_no_other() throws Exception {
    List<Sample> samples = Exports.samples("ranker").subList(0, 3);
    float[] gaps = new float[5];
    Arrays.fill(gaps, Float.NaN);
    List<Tensors> requests = new ArrayList<>(requests(samples));
    requests.set(0, requests.getFirst().with("dense", Tensor.row(gaps)));
    try (ExportedModel model = padding("ranker")) {
      List<Tensors> answers = model.predict(requests);
      assertThat(answers.getFirst().firstNonFinite()).isPresent();
      assertThat(distance(answers.get(1), samples.get(1).answer())).isLessThan(tolerance);
    }
  }

  @Test
  void an_input_that_does_not_fit_the_signature_is_refused_with_the_difference() throws Exception {
    Tensors valid = Exports.samples("encoder").get(2).request();
    try (ExportedModel model = padding("encoder")) {
      assertRefused(model, Tensors.of("input_ids", valid.get("input_ids")), "were [input_ids]");
      assertRefused(
          model,
          valid.with("input_ids", Tensor.row(1, 2, 3)),
          "input_ids must be INT64[rows, length], was float[1, 3]");
      assertRefused(model, valid.with("input_ids", Tensor.of(new long[3], 3)), "was long[3]");
      assertRefused(model, valid.with("input_ids", Tensor.of(new long[6], 2, 3)), "was long[2, 3]");
      assertRefused(model, valid.with("input_ids", Tensor.of(new long[4], 1, 4)), "long[1, 4]");
      assertRefused(
          model,
          valid.with("input_ids", Tensor.of(new long[41], 1, 41)),
          "the length of input_ids must be 1 to 40, was 41");
      Tensor none = Tensor.of(new long[0], 0, 3);
      assertRefused(model, Tensors.of("input_ids", none).with("attention_mask", none), "were 0");
    }
    try (ExportedModel model = padding("convolutions")) {
      Tensors nine = Tensors.of("image", Tensor.of(new byte[9 * 108], 9, 6, 6, 3));
      assertRefused(model, nine, "rows must be 1 to 8, were 9");
    }
  }

  private static void assertRefused(ExportedModel model, Tensors input, String message) {
    assertThatIllegalArgumentException()
        .isThrownBy(() -> model.check(input))
        .withMessageContaining(message);
    assertThatIllegalArgumentException().isThrownBy(() -> model.answer(input));
  }

  @Test
  void only_the_requested_outputs_are_copied() throws Exception {
    Tensors request = Exports.samples("encoder").getFirst().request();
    try (ExportedModel model = padding("encoder")) {
      Tensors answer = model.answer(request.withRequestedOutputs(List.of("pooler_output")));
      assertThat(answer.byName()).containsOnlyKeys("pooler_output");
    }
  }

  @Test
  void a_hundred_versions_share_their_code_and_their_threads() throws Exception {
    Tensors request = Exports.samples("ranker").getFirst().request();
    padding("ranker").close();
    List<Long> before = libraryMappingsAndLanes();
    for (int i = 0; i < 100; i++) {
      ExportedModel model = padding("ranker");
      model.close();
      assertThatIllegalStateException().isThrownBy(() -> model.answer(request));
    }
    assertThat(libraryMappingsAndLanes()).isEqualTo(before).doesNotContain(0L);
  }

  private static List<Long> libraryMappingsAndLanes() throws Exception {
    return List.of(
        Files.readAllLines(Path.of("/proc/self/maps")).stream()
            .filter(line -> line.matches(".*quorate-torch\\d+\\.so.*"))
            .count(),
        Thread.getAllStackTraces().keySet().stream()
            .filter(thread -> thread.getName().startsWith("quorate-torch-lane"))
            .count());
  }
}
