package io.quorate.core.transport.tcp;

import io.quorate.core.transport.Address;
import java.util.Comparator;
import java.util.List;
import java.util.regex.Pattern;

/**
 * The address at which other nodes reach this node. Thread-safe.
 *
 * <p>A node that listens on all interfaces begins with a guess, and replaces the guess with a local
 * address that its peers use. An address of a virtual bridge is provisional, because only the
 * containers and virtual machines of this host can reach it.
 */
final class AdvertisedAddress {
  /** The default names of the bridges of container runtimes and hypervisors. */
  private static final Pattern VIRTUAL_BRIDGE =
      Pattern.compile(
          "(docker|podman|cni|flannel|cilium|kube-|br-|bridge|virbr|lx[cd]br|vmnet|vboxnet).*");

  /** An address of this machine, and the name of its network interface. */
  record Local(String host, String device) {
    boolean isOnVirtualBridge() {
      return VIRTUAL_BRIDGE.matcher(device).matches();
    }
  }

  /** The origin of an address, from the least to the most reliable. */
  private enum Source {
    GUESS,
    VIRTUAL_BRIDGE,
    CERTAIN
  }

  private volatile Address address;
  private volatile Source source;

  private AdvertisedAddress(Address address, Source source) {
    this.address = address;
    this.source = source;
  }

  /** An address that never changes. */
  static AdvertisedAddress fixed(Address address) {
    return new AdvertisedAddress(address, Source.CERTAIN);
  }

  /**
   * Guesses the first of {@code candidates}, and avoids virtual bridges if possible.
   *
   * @param listening supplies the port, and the host if there is no candidate
   */
  static AdvertisedAddress guessed(List<Local> candidates, Address listening) {
    String host =
        candidates.stream()
            .sorted(Comparator.comparing(Local::isOnVirtualBridge))
            .findFirst()
            .map(Local::host)
            .orElse(listening.host());
    return new AdvertisedAddress(new Address(host, listening.port()), Source.GUESS);
  }

  Address current() {
    return address;
  }

  /** Returns whether {@link #usedWithPeer} may still change the address. */
  boolean isProvisional() {
    return source != Source.CERTAIN;
  }

  /** Notes that this node and a peer reach each other at {@code local}. */
  synchronized void usedWithPeer(Local local) {
    Source found = local.isOnVirtualBridge() ? Source.VIRTUAL_BRIDGE : Source.CERTAIN;
    if (found.compareTo(source) > 0) {
      address = new Address(local.host(), address.port());
      source = found;
    }
  }
}
