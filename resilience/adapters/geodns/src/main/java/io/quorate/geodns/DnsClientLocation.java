package io.quorate.geodns;

import java.net.InetAddress;

/**
 * The location of a client.
 *
 * @param address the client's network if the resolver sends it, otherwise the resolver's address
 * @param mappedBits 96 if the resolver has sent an IPv4 network in IPv6 form, otherwise 0
 */
record DnsClientLocation(InetAddress address, InetAddress resolver, int mappedBits) {
  private static final Networks PRIVATE =
      Networks.builder()
          .network("10.0.0.0/8", "private")
          .network("100.64.0.0/10", "private")
          .network("127.0.0.0/8", "private")
          .network("169.254.0.0/16", "private")
          .network("172.16.0.0/12", "private")
          .network("192.168.0.0/16", "private")
          .network("::1/128", "private")
          .network("fc00::/7", "private")
          .network("fe80::/10", "private")
          .build();

  /** Locates the client by {@code subnet}, which is null if the query has none. */
  static DnsClientLocation of(EdnsClientSubnet subnet, InetAddress resolver) {
    if (subnet == null || subnet.prefixLength() == 0) {
      return new DnsClientLocation(resolver, resolver, 0);
    }
    InetAddress address = IpAddressParser.of(subnet.address());
    return new DnsClientLocation(
        address, resolver, 8 * (subnet.address().length - address.getAddress().length));
  }

  /** Returns whether the address has no location on the internet. */
  boolean isPrivate() {
    return !PRIVATE.regionsFor(address).regions().isEmpty();
  }

  /** The number of leading bits of the address that decide {@link #isPrivate}. */
  int privateBits() {
    return PRIVATE.regionsFor(address).prefixLength();
  }

  /** Converts a number of leading bits of the address to the form that the resolver has sent. */
  int scope(int prefixLength) {
    return prefixLength == 0 ? 0 : mappedBits + prefixLength;
  }
}
