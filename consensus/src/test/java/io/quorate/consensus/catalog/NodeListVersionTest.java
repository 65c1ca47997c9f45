package io.quorate.consensus.catalog;

import static org.assertj.core.api.Assertions.assertThat;

import io.quorate.core.NodeId;
import java.util.HexFormat;
import java.util.List;
import org.junit.jupiter.api.Test;

class NodeListVersionTest {
  @Test
  void a_membership_keeps_its_bytes() {
    NodeListVersion version =
        NodeListVersion.of(300, List.of(NodeId.of("b"), NodeId.of("a")))
            .withComponents(List.of("c"));
    byte[] bytes = NodeListVersion.CODEC.encode(version);

    assertThat(HexFormat.of().formatHex(bytes))
        .isEqualTo("01ac02" + "0201610162" + "010163" + "00");
    assertThat(NodeListVersion.CODEC.decode(bytes)).isEqualTo(version);
  }
}
