package io.quorate.consensus.raft.node;

import static org.assertj.core.api.Assertions.assertThat;

import io.quorate.core.NodeId;
import io.quorate.core.codec.ByteReader;
import io.quorate.core.codec.ByteWriter;
import io.quorate.core.codec.MalformedException;
import java.util.HexFormat;
import java.util.List;
import org.junit.jupiter.api.Test;

class ChainEnvelopeTest {
  private static final String GOLDEN = "0161050201620163";

  @Test
  void the_format_is_fixed() {
    ChainEnvelope envelope =
        new ChainEnvelope(NodeId.of("a"), 0b101, List.of(NodeId.of("b"), NodeId.of("c")));
    ByteWriter out = new ByteWriter(16);
    envelope.write(out);

    assertThat(HexFormat.of().formatHex(out.toByteArray())).isEqualTo(GOLDEN);
    assertThat(ChainEnvelope.read(new ByteReader(out.toByteArray()))).isEqualTo(envelope);
  }

  @Test
  void any_changed_byte_is_malformed_or_gives_a_route_that_ends() {
    int malformed = 0;
    for (int change = 0; change < 256 * GOLDEN.length() / 2; change++) {
      byte[] bytes = HexFormat.of().parseHex(GOLDEN);
      bytes[change / 256] = (byte) change;
      try {
        for (ChainEnvelope at = ChainEnvelope.read(new ByteReader(bytes));
            at.goesFurther();
            at = at.next()) {
          assertThat(at.further()).isNotEmpty();
        }
      } catch (MalformedException e) {
        malformed++;
      }
    }
    assertThat(malformed).isPositive();
  }
}
