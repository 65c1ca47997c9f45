package io.quorate.core.peers;

import static org.assertj.core.api.Assertions.assertThat;
import static org.assertj.core.api.Assertions.assertThatThrownBy;

import io.quorate.core.NodeId;
import io.quorate.core.codec.MalformedException;
import io.quorate.core.transport.Address;
import java.util.Arrays;
import java.util.HexFormat;
import java.util.List;
import org.junit.jupiter.api.Test;

class AnnouncedAddressTest {
  private static final List<AnnouncedAddress> ALL =
      List.of(
          new AnnouncedAddress(NodeId.of("a"), 1, new Address("10.0.0.1", 7_400)),
          new AnnouncedAddress(NodeId.of("b"), 2, new Address("::1", 1)));

  /** {@link #ALL} in the format described in {@link AnnouncedAddress}. */
  private static final String BYTES =
      "01"
          + "02"
          + "0161"
          + "0000000000000001"
          + "0831302e302e302e31"
          + "e839"
          + "0162"
          + "0000000000000002"
          + "033a3a31"
          + "01";

  @Test
  void the_bytes_are_those_that_are_drawn() {
    assertThat(HexFormat.of().formatHex(AnnouncedAddress.MESSAGE.encode(ALL))).isEqualTo(BYTES);
    assertThat(AnnouncedAddress.MESSAGE.decode(HexFormat.of().parseHex(BYTES))).isEqualTo(ALL);
  }

  @Test
  void what_is_cut_off_or_of_another_version_or_no_address_is_refused() {
    byte[] bytes = HexFormat.of().parseHex(BYTES);
    for (int length = 0; length < bytes.length; length++) {
      byte[] cut = Arrays.copyOf(bytes, length);
      assertThatThrownBy(() -> AnnouncedAddress.MESSAGE.decode(cut))
          .isInstanceOf(MalformedException.class);
    }
    for (String bad : List.of("0200", "01010161000000000000000101" + "20" + "01")) {
      assertThatThrownBy(() -> AnnouncedAddress.MESSAGE.decode(HexFormat.of().parseHex(bad)))
          .isInstanceOf(MalformedException.class);
    }
  }
}
