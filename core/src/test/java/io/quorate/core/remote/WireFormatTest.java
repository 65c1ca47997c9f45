package io.quorate.core.remote;

import static org.assertj.core.api.Assertions.assertThat;
import static org.assertj.core.api.Assertions.assertThatThrownBy;

import io.quorate.core.codec.ByteReader;
import io.quorate.core.codec.ByteWriter;
import io.quorate.core.codec.Codec;
import io.quorate.core.codec.MalformedException;
import org.junit.jupiter.api.Test;

class WireFormatTest {

  @Test
  void a_message_of_another_type_is_malformed() {
    Codec<Number> numbers =
        new Codec<>() {
          @Override
          public void write(ByteWriter out, Number number) {
            out.varint(number.longValue());
          }

          @Override
          public Number read(ByteReader in) {
            return in.varint();
          }
        };
    byte[] seven = numbers.encode(7L);

    assertThat(WireFormat.of(numbers, Long.class).decoder().apply(seven)).isEqualTo(7L);
    assertThatThrownBy(() -> WireFormat.of(numbers, Double.class).decoder().apply(seven))
        .isInstanceOf(MalformedException.class)
        .hasMessageContaining("Double");
  }
}
