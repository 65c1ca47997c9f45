package io.quorate.core.codec.block;

import static org.assertj.core.api.Assertions.assertThat;
import static org.assertj.core.api.Assertions.assertThatThrownBy;

import io.quorate.core.codec.ByteWriter;
import java.io.ByteArrayInputStream;
import java.io.ByteArrayOutputStream;
import java.io.IOException;
import java.util.Arrays;
import java.util.HexFormat;
import java.util.Random;
import org.junit.jupiter.api.Test;

class BlockStreamTest {
  private static final int MAGIC = 0x51544531;
  private static final int BLOCKS = 5;

  private static byte[] written(int seed) throws IOException {
    Random random = new Random(seed);
    ByteArrayOutputStream out = new ByteArrayOutputStream();
    BlockStream.Writer writer = new BlockStream.Writer(out, MAGIC);
    for (int i = 0; i < BLOCKS; i++) {
      byte[] contents = new byte[random.nextInt(300)];
      random.nextBytes(contents);
      writer.write(new ByteWriter().bytes(contents));
    }
    return out.toByteArray();
  }

  private static BlockStream.Reader reader(byte[] bytes) {
    return new BlockStream.Reader(new ByteArrayInputStream(bytes), MAGIC, "test", 1_000);
  }

  private static void readAll(byte[] bytes) throws IOException {
    BlockStream.Reader reader = reader(bytes);
    for (int i = 0; i < BLOCKS; i++) {
      reader.next();
    }
  }

  @Test
  void its_bytes_are_these() throws IOException {
    ByteArrayOutputStream out = new ByteArrayOutputStream();
    new BlockStream.Writer(out, MAGIC).write(new ByteWriter().int8(7));

    assertThat(HexFormat.of().formatHex(out.toByteArray())).isEqualTo("5154453100000001821a8aa907");
  }

  @Test
  void no_changed_bit_and_no_missing_end_goes_unnoticed() throws IOException {
    for (int seed = 0; seed < 50; seed++) {
      byte[] bytes = written(seed);
      readAll(bytes);
      Random random = new Random(seed);
      for (int round = 0; round < 50; round++) {
        byte[] damaged = bytes.clone();
        damaged[random.nextInt(bytes.length)] ^= (byte) (1 << random.nextInt(8));
        assertThatThrownBy(() -> readAll(damaged)).isInstanceOf(IOException.class);
        byte[] cut = Arrays.copyOf(bytes, random.nextInt(bytes.length));
        assertThatThrownBy(() -> readAll(cut)).hasMessageContaining("ends early, at offset");
      }
    }
  }

  @Test
  void another_stream_and_another_version_are_told_apart() throws IOException {
    byte[] newer = written(1);
    newer[3]++;

    assertThatThrownBy(() -> readAll(newer))
        .hasMessage("a test of version 2, this release reads 1");
    assertThatThrownBy(() -> readAll(new byte[100])).hasMessage("not a test");
  }
}
