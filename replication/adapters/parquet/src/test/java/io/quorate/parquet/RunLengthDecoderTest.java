package io.quorate.parquet;

import static org.assertj.core.api.Assertions.assertThat;
import static org.assertj.core.api.Assertions.assertThatThrownBy;

import java.io.IOException;
import java.nio.ByteBuffer;
import java.util.Arrays;
import java.util.SplittableRandom;
import org.apache.parquet.bytes.HeapByteBufferAllocator;
import org.apache.parquet.column.values.rle.RunLengthBitPackingHybridEncoder;
import org.apache.parquet.io.ParquetDecodingException;
import org.junit.jupiter.api.Test;

/** The decoder of runs, compared with Parquet's encoder. */
class RunLengthDecoderTest {
  private final SplittableRandom random = new SplittableRandom(1);

  @Test
  void reads_skips_and_counts_agree_with_the_encoded_values_for_every_width() throws IOException {
    for (int width = 0; width <= Integer.SIZE; width++) {
      int[] values = new int[10_000];
      for (int at = 0; at < values.length; ) {
        int length = random.nextInt(200) == 0 ? random.nextInt(300) : 1;
        int end = Math.min(values.length, at + length);
        Arrays.fill(values, at, end, (int) random.nextLong(1L << width));
        at = end;
      }
      RunLengthDecoder runs = new RunLengthDecoder(width, encode(width, values));

      for (int at = 0; at < values.length; at++) {
        int count = random.nextInt(Math.min(1 << random.nextInt(11), values.length - at));
        int wanted = values[at];
        if (random.nextBoolean()) {
          runs.skip(count);
        } else {
          assertThat(runs.count(count, wanted))
              .isEqualTo(Arrays.stream(values, at, at + count).filter(v -> v == wanted).count());
        }
        at += count;
        assertThat(runs.next()).as("value %d of width %d", at, width).isEqualTo(values[at]);
      }
    }
  }

  private static ByteBuffer encode(int width, int[] values) throws IOException {
    try (RunLengthBitPackingHybridEncoder encoder =
        new RunLengthBitPackingHybridEncoder(width, 64, 1 << 20, new HeapByteBufferAllocator())) {
      for (int value : values) {
        encoder.writeInt(value);
      }
      return ByteBuffer.wrap(encoder.toBytes().toInputStream().readAllBytes());
    }
  }

  @Test
  void random_bytes_end_with_a_decoding_error() {
    for (int round = 0; round < 2_000; round++) {
      byte[] bytes = new byte[random.nextInt(40)];
      random.nextBytes(bytes);
      int width = random.nextInt(1, 35);

      assertThatThrownBy(
              () -> {
                RunLengthDecoder runs = new RunLengthDecoder(width, ByteBuffer.wrap(bytes));
                for (int i = 0; i < 1_000; i++) {
                  runs.count(20, 0);
                  runs.skip(Integer.MAX_VALUE);
                }
              })
          .isInstanceOf(ParquetDecodingException.class);
    }
  }
}
