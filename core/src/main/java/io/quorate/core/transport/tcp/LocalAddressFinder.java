package io.quorate.core.transport.tcp;

import io.quorate.core.transport.tcp.AdvertisedAddress.Local;
import java.io.UncheckedIOException;
import java.net.DatagramSocket;
import java.net.Inet4Address;
import java.net.InetAddress;
import java.net.InetSocketAddress;
import java.net.NetworkInterface;
import java.net.SocketException;
import java.util.Comparator;
import java.util.List;
import java.util.Optional;

/** The names and addresses of this machine in its networks. */
final class LocalAddressFinder {
  private LocalAddressFinder() {}

  /** Returns whether {@code host} is an address of this machine. */
  static boolean isOwn(InetAddress host) {
    try {
      return host.isLoopbackAddress() || NetworkInterface.getByInetAddress(host) != null;
    } catch (SocketException e) {
      // The node then connects to itself, and refuses that connection.
      NettyLoops.log.debug("unknown whether an address belongs to this machine", e);
      return false;
    }
  }

  /**
   * The address of this machine from which {@code target} is reached; empty if there is no route,
   * or only the loopback. Sends nothing.
   */
  static Optional<InetAddress> towards(InetSocketAddress target) {
    try (DatagramSocket probe = new DatagramSocket()) {
      probe.connect(target);
      return Optional.of(probe.getLocalAddress()).filter(LocalAddressFinder::isForOthers);
    } catch (SocketException | UncheckedIOException e) {
      NettyLoops.log.debug("no route to an address target={}", target, e);
      return Optional.empty();
    }
  }

  /** Returns whether other machines may reach this one at {@code host}. */
  static boolean isForOthers(InetAddress host) {
    return !host.isLoopbackAddress() && !host.isLinkLocalAddress() && !host.isAnyLocalAddress();
  }

  /** The addresses at which other machines may reach this one, those of IPv4 first. */
  static List<Local> candidates() {
    try {
      return NetworkInterface.networkInterfaces()
          .flatMap(NetworkInterface::inetAddresses)
          .filter(LocalAddressFinder::isForOthers)
          .sorted(Comparator.comparing(host -> !(host instanceof Inet4Address)))
          .map(LocalAddressFinder::describe)
          .toList();
    } catch (SocketException e) {
      NettyLoops.log.debug("addresses of this machine not listed", e);
      return List.of();
    }
  }

  /** Finds the interface of {@code host}, an address of this machine; its name may be empty. */
  static Local describe(InetAddress host) {
    try {
      NetworkInterface device = NetworkInterface.getByInetAddress(host);
      return new Local(host.getHostAddress(), device == null ? "" : device.getName());
    } catch (SocketException e) {
      NettyLoops.log.debug("interface of an address not found host={}", host, e);
      return new Local(host.getHostAddress(), "");
    }
  }
}
