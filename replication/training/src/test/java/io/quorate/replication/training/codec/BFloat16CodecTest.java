package io.quorate.replication.training.codec;

import static org.assertj.core.api.Assertions.assertThat;

import io.quorate.core.codec.ByteReader;
import io.quorate.core.codec.ByteWriter;
import java.util.SplittableRandom;
import org.junit.jupiter.api.Test;

/** The rounding of the codec {@code bf16}. */
class BFloat16CodecTest {
  private static float sent(float value) {
    ByteWriter out = new ByteWriter();
    new BFloat16Codec().encode(new float[] {value}, out);
    float[] sum = new float[1];
    new BFloat16Codec().decodeAdd(new ByteReader(out.toByteArray()), sum);
    return sum[0];
  }

  @Test
  void ties_round_to_even_and_the_largest_floats_stay_finite() {
    assertThat(sent(1 + 0x1p-8f)).isEqualTo(1);
    assertThat(sent(1 + 0x3p-8f)).isEqualTo(1 + 0x1p-6f);
    assertThat(sent(-Float.MAX_VALUE)).isEqualTo(-0x1.FEp127f);
  }

  @Test
  void the_relative_error_is_at_most_one_in_256_at_any_scale() {
    SplittableRandom random = new SplittableRandom(1);
    for (int i = 0; i < 10_000; i++) {
      float value = Math.scalb((float) random.nextGaussian(), random.nextInt(-100, 100));
      assertThat(Math.abs(sent(value) - value)).isLessThanOrEqualTo(Math.abs(value) / 256);
    }
  }
}
