package io.quorate.core.checksum;

import static java.nio.charset.StandardCharsets.US_ASCII;
import static org.assertj.core.api.Assertions.assertThat;

import io.quorate.core.codec.ByteWriter;
import org.junit.jupiter.api.Test;

class HashesTest {
  @Test
  void each_form_of_the_checksum_gives_the_check_value_of_crc32c() {
    byte[] digits = "123456789".getBytes(US_ASCII);

    assertThat(Crc.of(digits)).isEqualTo(0xe3069283);
    assertThat(Crc.of(new ByteWriter().bytes(digits))).isEqualTo(0xe3069283);
    assertThat(Crc.of("01234567890".getBytes(US_ASCII), 1, 9)).isEqualTo(0xe3069283);
  }

  @Test
  void the_finalizer_gives_the_numbers_of_splitmix64_for_seed_zero() {
    long gamma = 0x9e3779b97f4a7c15L;

    assertThat(SplitMix.mix(gamma)).isEqualTo(0xe220a8397b1dcdafL);
    assertThat(SplitMix.mix(gamma + gamma)).isEqualTo(0x6e789e6aa1b965f4L);
  }
}
