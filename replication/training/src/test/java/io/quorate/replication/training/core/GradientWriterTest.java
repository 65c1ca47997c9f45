package io.quorate.replication.training.core;

import static org.assertj.core.api.Assertions.assertThat;
import static org.assertj.core.api.Assertions.assertThatThrownBy;

import io.quorate.replication.training.Loss;
import io.quorate.replication.training.StepContext;
import io.quorate.replication.training.buffer.BufferGradient;
import io.quorate.replication.training.codec.FloatVectorKernels;
import java.nio.FloatBuffer;
import java.util.Arrays;
import java.util.function.Consumer;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.params.ParameterizedTest;
import org.junit.jupiter.params.provider.ValueSource;

class GradientWriterTest {
  private static final int LENGTH = FloatVectorKernels.BLOCK + 3;

  /** Passes on its batch as the gradient, in two buffers. */
  private static final class Echo implements BufferGradient<float[]> {
    @Override
    public Loss put(
        float[] parameters, float[] batch, Consumer<FloatBuffer> gradient, StepContext context) {
      gradient.accept(FloatBuffer.wrap(batch, 0, 1));
      gradient.accept(FloatBuffer.wrap(batch, 1, batch.length - 1));
      return new Loss(1, 1);
    }

    @Override
    public Loss compute(float[] parameters, float[] batch, float[] sum, StepContext context) {
      throw new AssertionError("the buffers were not used");
    }
  }

  private static float[] write(float[] entries) throws Exception {
    float[] into = new float[LENGTH + 2];
    Arrays.fill(into, Float.NaN);
    GradientWriter.write(
        new Echo(), new float[0], entries, into, new StepContext(0, 0, 0, 0, 1, () -> false));
    return into;
  }

  @Test
  void buffers_replace_the_content_and_missing_entries_are_zero() throws Exception {
    float[] entries = new float[LENGTH];
    for (int i = 0; i < LENGTH; i++) {
      entries[i] = i + 1;
    }

    assertThat(write(entries)).isEqualTo(Arrays.copyOf(entries, LENGTH + 2));
  }

  @ParameterizedTest
  @ValueSource(ints = {0, 1, FloatVectorKernels.BLOCK, LENGTH - 1})
  void an_infinite_entry_is_found_in_any_block(int index) {
    float[] entries = new float[LENGTH];
    entries[index] = Float.NEGATIVE_INFINITY;

    assertThatThrownBy(() -> write(entries)).hasMessage("the gradient has NaN or infinity");
  }
}
