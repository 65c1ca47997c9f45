package io.quorate.onnx;

import static org.assertj.core.api.Assertions.assertThat;
import static org.assertj.core.api.Assertions.assertThatIllegalArgumentException;

import io.quorate.resilience.serving.Tensor;
import io.quorate.resilience.serving.Tensors;
import java.util.ArrayList;
import java.util.List;
import java.util.concurrent.atomic.AtomicLong;
import java.util.function.UnaryOperator;
import org.junit.jupiter.api.Test;

/** Tests the bounds on the work and the answer of one request. */
class LargeRequestSplitterTest {
  private final AtomicLong nanos = new AtomicLong();
  private final List<Integer> computedRows = new ArrayList<>();

  private LargeRequestSplitter steps(long maxAnswerBytes) {
    return new LargeRequestSplitter(nanos::get, new OutputSizeLimit(maxAnswerBytes));
  }

  private static Tensors column(float[] values) {
    return Tensors.of("x", Tensor.of(values, values.length, 1));
  }

  private static Tensors counting(int rows) {
    float[] values = new float[rows];
    for (int i = 0; i < rows; i++) {
      values[i] = i + 1f;
    }
    return column(values);
  }

  private UnaryOperator<Tensors> echo(long nanosForEachRow) {
    return input -> {
      computedRows.add(input.rows());
      nanos.addAndGet(nanosForEachRow * input.rows());
      return input;
    };
  }

  @Test
  void a_costly_model_gets_1024_rows_at_once() {
    Tensors answer = steps(1 << 20).compute(echo(1_000_000), counting(5_000));

    assertThat(answer.get("x").floats()).isEqualTo(counting(5_000).get("x").floats());
    assertThat(computedRows).contains(1_024).allMatch(rows -> rows <= 1_024);
  }

  @Test
  void steps_grow_only_while_they_are_short() {
    Tensors answer = steps(1 << 20).compute(echo(100), counting(100_000));

    assertThat(answer.get("x").floats()).isEqualTo(counting(100_000).get("x").floats());
    assertThat(computedRows).contains(8_192).allMatch(rows -> rows <= 8_192);
  }

  @Test
  void no_step_has_a_single_row() {
    for (int rows : new int[] {1_025, 2_049, 3_073}) {
      Tensors answer = steps(1 << 20).compute(echo(1_000_000), counting(rows));

      assertThat(answer.get("x").floats()).isEqualTo(counting(rows).get("x").floats());
    }
    assertThat(computedRows).allMatch(rows -> rows > 1 && rows <= 1_024);
  }

  @Test
  void an_oversized_answer_is_refused_after_the_first_step() {
    LargeRequestSplitter steps = steps(40_000);

    assertThatIllegalArgumentException()
        .isThrownBy(() -> steps.compute(echo(0), counting(10_001)))
        .withMessageContainingAll("at most 40000 bytes", "needs 40004");
    assertThat(computedRows).allMatch(rows -> rows <= 1_024);
    assertThat(steps.compute(echo(0), counting(10_000)).rows()).isEqualTo(10_000);
  }

  @Test
  void a_model_refuses_a_small_request_whose_answer_would_fill_the_heap() {
    Layer wide = new Layer(1, 16_384, Layer.Activation.RELU);
    int rows = Math.toIntExact(Runtime.getRuntime().maxMemory() / (4 * 16_384));
    try (OnnxModel model =
        OnnxModel.open(OnnxExport.dense(new float[wide.parameters()], List.of(wide)))) {
      assertThatIllegalArgumentException()
          .isThrownBy(() -> model.predict(List.of(counting(rows))))
          .withMessageContaining("an eighth of the heap");
      assertThat(model.predict(List.of(counting(65))).get(0).rows()).isEqualTo(65);
    }
  }
}
