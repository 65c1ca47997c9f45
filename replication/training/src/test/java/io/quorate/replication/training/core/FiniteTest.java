package io.quorate.replication.training.core;

import static org.assertj.core.api.Assertions.assertThat;

import io.quorate.replication.training.codec.FloatVectorKernels;
import java.util.Arrays;
import org.junit.jupiter.params.ParameterizedTest;
import org.junit.jupiter.params.provider.ValueSource;

class FiniteTest {
  @ParameterizedTest
  @ValueSource(ints = {0, 1, 2_048, 2_049, 4_500})
  void one_entry_that_is_not_finite_is_found_at_any_index(int length) {
    float[] values = new float[length];
    Arrays.fill(values, -Float.MAX_VALUE);
    assertThat(FloatVectorKernels.isFinite(values)).isTrue();
    byte[] zeros = new byte[Float.BYTES * length];
    assertThat(FloatVectorKernels.add(values, 0, length, zeros, 0)).isTrue();
    float[] cleared = values.clone();
    assertThat(FloatVectorKernels.checkAndClear(values, cleared, 0, length)).isTrue();
    assertThat(cleared).isEqualTo(new float[length]);
    for (int i = 0; i < length; i++) {
      values[i] = i % 2 == 0 ? Float.NaN : Float.POSITIVE_INFINITY;
      assertThat(FloatVectorKernels.isFinite(values)).isFalse();
      assertThat(FloatVectorKernels.checkAndClear(values, cleared, 0, length)).isFalse();
      assertThat(FloatVectorKernels.add(values, 0, length, zeros, 0)).isFalse();
      values[i] = 1;
    }
  }
}
