package io.quorate.onnx;

import static org.assertj.core.api.Assertions.assertThat;

import io.quorate.resilience.serving.Tensor;
import io.quorate.resilience.serving.Tensors;
import java.lang.reflect.Array;
import java.util.ArrayList;
import java.util.List;
import java.util.function.IntUnaryOperator;
import java.util.function.UnaryOperator;
import java.util.stream.IntStream;
import org.junit.jupiter.api.Test;

class VerifiedRequestBatcherTest {
  private static boolean isLike(Object one, Object other) {
    return VerifiedRequestBatcher.isLike(answer(one), answer(other));
  }

  private static Tensors answer(Object values) {
    return Tensors.of("y", Tensor.of(values, Array.getLength(values)));
  }

  @Test
  void floating_point_answers_may_differ_by_rounding() {
    assertThat(isLike(new float[] {1, Float.NaN}, new float[] {Math.nextUp(1f), Float.NaN}))
        .isTrue();
    assertThat(isLike(new double[] {1}, new double[] {Math.nextUp(1d)})).isTrue();
    assertThat(isLike(new float[] {1, 2}, new float[] {1, 3})).isFalse();
    assertThat(isLike(new double[] {1}, new double[] {1, 1})).isFalse();
  }

  @Test
  void an_infinite_answer_matches_only_itself() {
    float infinity = Float.POSITIVE_INFINITY;
    assertThat(isLike(new float[] {1, infinity}, new float[] {Math.nextUp(1f), infinity})).isTrue();
    assertThat(isLike(new float[] {infinity}, new float[] {1})).isFalse();
    assertThat(isLike(new float[] {infinity}, new float[] {-infinity})).isFalse();
  }

  @Test
  void other_answers_must_be_equal() {
    assertThat(isLike(new String[] {"cat"}, new String[] {"cat"})).isTrue();
    assertThat(isLike(new long[] {1_000_000_000}, new long[] {1_000_000_001})).isFalse();
  }

  private static List<Tensors> batch(int size, IntUnaryOperator score) {
    return IntStream.range(0, size).mapToObj(i -> answer(new int[] {score.applyAsInt(i)})).toList();
  }

  /** Replaces all scores except the best 40 by 0. */
  private static Tensors best40(Tensors input) {
    int[] scores = (int[]) input.get("y").values();
    int least = IntStream.of(scores).sorted().toArray()[Math.max(0, scores.length - 40)];
    return answer(IntStream.of(scores).map(score -> score < least ? 0 : score).toArray());
  }

  @Test
  void an_effect_that_needs_many_rows_reaches_no_caller_even_after_a_warm_up() {
    VerifiedRequestBatcher batcher = new VerifiedRequestBatcher("ranker");
    batcher.predict(VerifiedRequestBatcherTest::best40, batch(64, i -> 1));
    for (int size = 2; size <= 64; size++) {
      assertThat(batcher.predict(VerifiedRequestBatcherTest::best40, batch(size, i -> i + 1)))
          .extracting(answer -> ((int[]) answer.get("y").values())[0])
          .isEqualTo(IntStream.rangeClosed(1, size).boxed().toList());
    }
  }

  @Test
  void a_test_costs_at_most_eight_runs_and_a_tested_size_costs_none() {
    List<Integer> runs = new ArrayList<>();
    UnaryOperator<Tensors> echo =
        input -> {
          runs.add(input.rows());
          return input;
        };
    VerifiedRequestBatcher batcher = new VerifiedRequestBatcher("echo");
    IntStream.range(0, 4).forEach(round -> batcher.predict(echo, batch(2, i -> i)));
    runs.clear();

    IntStream.of(64, 64, 30).forEach(size -> batcher.predict(echo, batch(size, i -> i)));

    assertThat(runs).containsExactly(64, 1, 9, 9, 9, 9, 9, 9, 9, 64, 30);
  }
}
