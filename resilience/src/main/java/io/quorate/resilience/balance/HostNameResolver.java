package io.quorate.resilience.balance;

import java.net.Inet6Address;
import java.net.InetAddress;
import java.net.InetSocketAddress;
import java.net.StandardProtocolFamily;
import java.net.UnknownHostException;
import java.util.Arrays;
import java.util.Collection;
import java.util.Optional;
import java.util.stream.Stream;

/** Resolves a host name with the machine's resolver. */
final class HostNameResolver implements Resolver<InetSocketAddress> {
  private static final int MAX_PORT = 65_535;

  private final String host;
  private final int port;

  /** If empty, the family of the first address is used. */
  private final Optional<StandardProtocolFamily> family;

  HostNameResolver(String host, int port, Optional<StandardProtocolFamily> family) {
    if (host.isBlank()) {
      throw new IllegalArgumentException("host must not be blank");
    }
    if (port < 0 || port > MAX_PORT) {
      throw new IllegalArgumentException("port must be 0 to " + MAX_PORT + ", was " + port);
    }
    this.host = host;
    this.port = port;
    this.family = family;
    if (family.isPresent() && family.get() == StandardProtocolFamily.UNIX) {
      throw new IllegalArgumentException("family must be INET or INET6, was UNIX");
    }
  }

  private static StandardProtocolFamily familyOf(InetAddress address) {
    return address instanceof Inet6Address
        ? StandardProtocolFamily.INET6
        : StandardProtocolFamily.INET;
  }

  @Override
  public Collection<Replica<InetSocketAddress>> resolve() throws UnknownHostException {
    InetAddress[] addresses = InetAddress.getAllByName(host);
    StandardProtocolFamily wanted = family.orElse(familyOf(addresses[0]));
    // Servers return addresses in changing order; a subset of the replicas needs the same order
    // everywhere.
    return Stream.of(addresses)
        .filter(address -> familyOf(address) == wanted)
        .sorted((a, b) -> Arrays.compareUnsigned(a.getAddress(), b.getAddress()))
        .distinct()
        .map(address -> Replica.of(new InetSocketAddress(address, port)))
        .toList();
  }

  @Override
  public String toString() {
    return host + ":" + port;
  }
}
