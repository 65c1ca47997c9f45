package io.quorate.core.codec;

import static org.assertj.core.api.Assertions.assertThat;
import static org.assertj.core.api.Assertions.assertThatThrownBy;

import java.util.HexFormat;
import java.util.UUID;
import org.junit.jupiter.api.Test;

class FixedWidthCodecTest {
  private static <T> void assertBytes(Codec<T> codec, T value, String hex) {
    assertThat(HexFormat.of().formatHex(codec.encode(value))).isEqualTo(hex);
    assertThat(codec.decode(HexFormat.of().parseHex(hex))).isEqualTo(value);
    assertThatThrownBy(() -> codec.decode(HexFormat.of().parseHex(hex + "00")))
        .isInstanceOf(MalformedException.class);
  }

  @Test
  void values_have_their_documented_bytes() {
    assertBytes(Codec.INTEGER, -2, "fffffffe");
    assertBytes(Codec.DOUBLE, 1.5, "3ff8000000000000");
    assertBytes(
        Codec.UUID,
        UUID.fromString("00112233-4455-6677-8899-aabbccddeeff"),
        "00112233445566778899aabbccddeeff");
  }

  @Test
  void all_nans_have_the_same_bytes() {
    assertBytes(Codec.DOUBLE, Double.longBitsToDouble(0x7ff8000000000001L), "7ff8000000000000");
  }
}
