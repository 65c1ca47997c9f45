package io.quorate.core.codec;

import static org.assertj.core.api.Assertions.assertThat;
import static org.assertj.core.api.Assertions.assertThatThrownBy;

import org.junit.jupiter.api.Test;

class BooleanCodecTest {
  @Test
  void a_boolean_is_one_byte() {
    assertThat(Codec.BOOLEAN.encode(true)).containsExactly(1);
    assertThat(Codec.BOOLEAN.encode(false)).containsExactly(0);
    assertThat(Codec.BOOLEAN.decode(new byte[] {1})).isTrue();
    assertThat(Codec.BOOLEAN.decode(new byte[] {0})).isFalse();
  }

  @Test
  void the_values_of_other_codecs_are_refused() {
    for (byte[] other : new byte[][] {{}, {2}, Codec.LONG.encode(1L)}) {
      assertThatThrownBy(() -> Codec.BOOLEAN.decode(other)).isInstanceOf(MalformedException.class);
    }
  }
}
