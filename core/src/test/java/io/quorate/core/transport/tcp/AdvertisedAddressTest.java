package io.quorate.core.transport.tcp;

import static org.assertj.core.api.Assertions.assertThat;

import io.quorate.core.transport.Address;
import io.quorate.core.transport.tcp.AdvertisedAddress.Local;
import java.util.List;
import org.junit.jupiter.api.Test;

class AdvertisedAddressTest {
  private static final Address ALL = new Address("0.0.0.0", 7_100);
  private static final Local BRIDGE = new Local("203.0.113.1", "docker0");
  private static final Local FIRST = new Local("192.0.2.7", "eth0");
  private static final Local SECOND = new Local("198.51.100.7", "eth1");

  private final AdvertisedAddress advertised =
      AdvertisedAddress.guessed(List.of(BRIDGE, FIRST, SECOND), ALL);

  @Test
  void the_guess_avoids_a_virtual_bridge() {
    assertThat(advertised.current()).isEqualTo(new Address(FIRST.host(), ALL.port()));
  }

  @Test
  void the_guess_is_a_bridge_or_the_listening_address_if_there_is_no_other() {
    assertThat(AdvertisedAddress.guessed(List.of(BRIDGE), ALL).current().host())
        .isEqualTo(BRIDGE.host());
    assertThat(AdvertisedAddress.guessed(List.of(), ALL).current()).isEqualTo(ALL);
  }

  @Test
  void a_bridge_is_advertised_only_until_a_peer_uses_another_interface() {
    advertised.usedWithPeer(BRIDGE);
    assertThat(advertised.current().host()).isEqualTo(BRIDGE.host());
    assertThat(advertised.isProvisional()).isTrue();

    advertised.usedWithPeer(SECOND);

    assertThat(advertised.current().host()).isEqualTo(SECOND.host());
    assertThat(advertised.isProvisional()).isFalse();
  }

  @Test
  void later_peers_do_not_change_a_confirmed_address() {
    advertised.usedWithPeer(SECOND);

    advertised.usedWithPeer(BRIDGE);
    advertised.usedWithPeer(FIRST);

    assertThat(advertised.current().host()).isEqualTo(SECOND.host());
  }

  @Test
  void a_configured_address_never_changes() {
    Address configured = new Address("node-1", 7_100);
    AdvertisedAddress fixed = AdvertisedAddress.fixed(configured);

    fixed.usedWithPeer(FIRST);

    assertThat(fixed.current()).isEqualTo(configured);
  }
}
