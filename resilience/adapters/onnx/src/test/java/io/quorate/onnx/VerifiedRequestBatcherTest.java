package io.quorate.onnx;

import static org.assertj.core.api.Assertions.assertThat;

import io.quorate.resilience.serving.Tensor;
import io.quorate.resilience.serving.Tensors;
import java.lang.reflect.Array;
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
}
