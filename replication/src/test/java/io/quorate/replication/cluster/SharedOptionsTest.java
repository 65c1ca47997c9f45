package io.quorate.replication.cluster;

import static org.assertj.core.api.Assertions.assertThat;

import java.util.HexFormat;
import org.junit.jupiter.api.Test;

class SharedOptionsTest {
  @Test
  void options_keep_their_stored_form() {
    SharedOptions options = SharedOptions.in("x").with("b", 2).with("a", 1);
    String stored =
        "01" + "0178" + "02" + "0161" + "0000000000000001" + "0162" + "0000000000000002";

    assertThat(HexFormat.of().formatHex(options.encode())).isEqualTo(stored);
    assertThat(SharedOptions.decode(HexFormat.of().parseHex(stored))).isEqualTo(options);
  }
}
