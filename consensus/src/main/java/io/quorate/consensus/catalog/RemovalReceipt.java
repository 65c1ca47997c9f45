package io.quorate.consensus.catalog;

import io.quorate.core.NodeId;
import io.quorate.core.catalog.ComponentId;
import java.util.Optional;

/**
 * The outcome of one node's removal from one component.
 *
 * @param loss the reason why writes may be lost; empty after a handoff
 */
public record RemovalReceipt(NodeId node, ComponentId component, Optional<String> loss) {
  /** The stored reason for a replica that has not been rebuilt; part of the catalog's format. */
  static final String CLOSED = "no reachable node had it open";

  /** Returns whether the node has left a closed component, which still lacks that replica. */
  public boolean isUnrepaired() {
    return loss.equals(Optional.of(CLOSED));
  }

  /** This receipt after the component has been opened, and has rebuilt the replica. */
  RemovalReceipt repaired() {
    return new RemovalReceipt(node, component, Optional.of("the node left while it was closed"));
  }
}
