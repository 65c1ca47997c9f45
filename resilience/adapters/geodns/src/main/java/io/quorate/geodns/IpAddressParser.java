package io.quorate.geodns;

import io.netty.util.NetUtil;
import java.net.DatagramSocket;
import java.net.InetAddress;
import java.net.NetworkInterface;
import java.net.SocketException;
import java.net.UnknownHostException;
import java.util.LinkedHashSet;
import java.util.List;
import java.util.Set;
import java.util.stream.Collectors;
import java.util.stream.Stream;

/** Converts addresses between text and bytes, without name look-ups. */
final class IpAddressParser {
  private IpAddressParser() {}

  /** The bytes of an address given as text; null if the text is not an address. */
  static byte[] parse(String text) {
    return NetUtil.createByteArrayFromIpAddressString(text);
  }

  /**
   * The addresses of this machine that a socket bound to {@code address} listens at.
   *
   * @param candidates addresses that may be this machine's although no interface lists them, such
   *     as 127.0.0.2
   */
  static Set<InetAddress> behind(InetAddress address, List<InetAddress> candidates)
      throws SocketException {
    if (!address.isAnyLocalAddress()) {
      return Set.of(address);
    }
    return Stream.concat(
            NetworkInterface.networkInterfaces().flatMap(NetworkInterface::inetAddresses),
            candidates.stream())
        .filter(IpAddressParser::isOwn)
        .collect(Collectors.toCollection(LinkedHashSet::new));
  }

  /**
   * Returns whether a socket can be bound to {@code host}; an address that is being set up cannot
   * yet.
   */
  private static boolean isOwn(InetAddress host) {
    try (DatagramSocket probe = new DatagramSocket(0, host)) {
      return probe.isBound();
    } catch (SocketException e) {
      return false;
    }
  }

  /** Parses a number of up to three digits; -1 if {@code text} is not one. */
  static int number(String text) {
    return text.matches("[0-9]{1,3}") ? Integer.parseInt(text) : -1;
  }

  static InetAddress of(byte[] address) {
    try {
      return InetAddress.getByAddress(address);
    } catch (UnknownHostException e) {
      throw new AssertionError("address of " + address.length + " bytes", e);
    }
  }

  /** Parses an address. */
  static InetAddress of(String text) {
    byte[] address = parse(text);
    if (address == null) {
      throw new IllegalArgumentException("address must be an IP address, was " + text);
    }
    return of(address);
  }
}
