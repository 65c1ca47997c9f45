package io.quorate.geodns;

import java.net.InetAddress;
import java.util.List;

/** Provides the addresses of one host name. */
@FunctionalInterface
interface HostAddressSource {
  /**
   * The addresses for one client.
   *
   * @param prefixLength the number of leading bits of the client's address for which they are valid
   */
  record Found(List<InetAddress> addresses, int prefixLength) {}

  Found addressesFor(DnsClientLocation client);

  /** The same addresses for all clients. */
  record Fixed(List<InetAddress> addresses) implements HostAddressSource {
    public Fixed {
      addresses = List.copyOf(addresses);
    }

    @Override
    public Found addressesFor(DnsClientLocation client) {
      return new Found(addresses, 0);
    }
  }
}
