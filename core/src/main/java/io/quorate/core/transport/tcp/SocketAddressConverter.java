package io.quorate.core.transport.tcp;

import io.quorate.core.transport.Address;
import java.net.InetSocketAddress;

/** Converts the ends of channels to addresses. The ends of a wire's channels are unresolved. */
final class SocketAddressConverter {
  private SocketAddressConverter() {}

  static InetSocketAddress unresolved(Address address) {
    return InetSocketAddress.createUnresolved(address.host(), address.port());
  }

  static Address addressOf(InetSocketAddress place) {
    String host =
        place.isUnresolved() ? place.getHostString() : place.getAddress().getHostAddress();
    return new Address(host, place.getPort());
  }
}
