package io.quorate.core.cluster;

import io.quorate.core.NodeId;
import io.quorate.core.transport.Address;
import java.util.Collections;
import java.util.Objects;
import java.util.Optional;
import java.util.SortedMap;
import java.util.TreeMap;

/**
 * An entry in a cluster's membership. The cluster stores it, so it is known while the node is down.
 *
 * @param address empty until the node has run as a member
 * @param zone empty if the node has stated none
 * @param labels stated by the application, such as its HTTP address
 */
public record ListedNode(
    NodeId id, Optional<Address> address, Optional<String> zone, SortedMap<String, String> labels) {
  public ListedNode {
    Objects.requireNonNull(id, "id");
    Objects.requireNonNull(address, "address");
    Objects.requireNonNull(zone, "zone");
    labels = Collections.unmodifiableSortedMap(new TreeMap<>(labels));
  }

  /** The entry of a node that has not described itself. */
  public static ListedNode of(NodeId id) {
    return new ListedNode(id, Optional.empty(), Optional.empty(), new TreeMap<>());
  }
}
