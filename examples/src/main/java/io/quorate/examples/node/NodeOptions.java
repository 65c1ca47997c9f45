package io.quorate.examples.node;

import io.quorate.core.NodeId;
import io.quorate.core.transport.Address;
import java.nio.file.Path;
import java.time.Duration;
import java.util.Arrays;
import java.util.Collections;
import java.util.List;
import java.util.Locale;
import java.util.Optional;
import java.util.Set;
import java.util.SortedMap;
import java.util.TreeMap;
import java.util.stream.Collectors;

/**
 * The arguments of a node's command line.
 *
 * @param id this node
 * @param listen where it accepts its peers
 * @param http where it serves users
 * @param directory its own, made if need be
 * @param cluster every member, this one included, and where this node dials those that it does not
 *     find by itself; empty for a node that joins
 * @param peers where it looks for the others; empty if it is told where each is
 * @param join where members of a running cluster serve users; empty for one that is in {@code
 *     cluster}
 * @param tls where {@code tls.crt}, {@code tls.key} and {@code ca.crt} are; empty for plain text
 * @param timeout how long an operation may take; 1 s to 10 min
 * @param names further host names of this node for clients on the same machine
 */
record NodeOptions(
    NodeId id,
    Address listen,
    Address http,
    Path directory,
    SortedMap<NodeId, Optional<Address>> cluster,
    List<Address> peers,
    List<Address> join,
    Optional<Path> tls,
    Duration timeout,
    Set<String> names) {
  private static final Duration MAX_TIMEOUT = Duration.ofMinutes(10);

  NodeOptions {
    peers = List.copyOf(peers);
    join = List.copyOf(join);
    names = names.stream().map(name -> name.toLowerCase(Locale.ROOT)).collect(Collectors.toUnmodifiableSet());
    cluster = Collections.unmodifiableSortedMap(new TreeMap<>(cluster));
    if (timeout.toSeconds() < 1 || timeout.compareTo(MAX_TIMEOUT) > 0) {
      throw new IllegalArgumentException(
          "--timeout must be 1 to "
              + MAX_TIMEOUT.toSeconds()
              + " seconds, was "
              + timeout.toSeconds());
    }
    if (cluster.isEmpty() && join.isEmpty()) {
      throw new IllegalArgumentException("--cluster or --join is required");
    }
    if (cluster.containsKey(id)) {
      join = List.of();
    } else if (join.isEmpty()) {
      throw new IllegalArgumentException(
          "--cluster must list this node, " + id + ", without --join, was " + cluster.keySet());
    } else {
      cluster = Collections.emptySortedMap();
    }
    if (peers.isEmpty() && cluster.containsValue(Optional.<Address>empty())) {
      throw new IllegalArgumentException(
          "--cluster must be id=host:port,... without --peers, was "
              + String.join(",", cluster.keySet().stream().map(NodeId::value).toList()));
    }
  }

  /** Returns whether this node is to be added to a cluster that runs already. */
  boolean joins() {
    return !join.isEmpty();
  }

  /**
   * Reads {@code host:port,host:port,...}.
   *
   * @throws IllegalArgumentException if it has another form
   */
  static List<Address> parseAddresses(String text) {
    return Arrays.stream(text.split(",", -1)).map(Address::parse).toList();
  }

  /** Where this node was told that the others are. */
  SortedMap<NodeId, Address> addresses() {
    TreeMap<NodeId, Address> addresses = new TreeMap<>();
    cluster.forEach((member, address) -> address.ifPresent(is -> addresses.put(member, is)));
    return addresses;
  }

  /**
   * Reads {@code n1=host:port,n2=host:port,...}, or names alone.
   *
   * @throws IllegalArgumentException if it has another form, or a node or an address twice
   */
  static SortedMap<NodeId, Optional<Address>> parseCluster(String text) {
    TreeMap<NodeId, Optional<Address>> cluster = new TreeMap<>();
    for (String member : text.split(",", -1)) {
      int equals = member.indexOf('=');
      NodeId id = NodeId.of(equals < 0 ? member : member.substring(0, equals));
      Optional<Address> address =
          equals < 0
              ? Optional.empty()
              : Optional.of(Address.parse(member.substring(equals + 1)));
      if (address.isPresent() && cluster.containsValue(address)) {
        throw new IllegalArgumentException("--cluster has the address " + address.get() + " twice");
      }
      if (cluster.put(id, address) != null) {
        throw new IllegalArgumentException("--cluster has the node " + id + " twice");
      }
    }
    return cluster;
  }
}
