package io.quorate.core.cluster;

import io.quorate.core.NodeId;
import java.util.List;

/**
 * One step in a change of a component's nodes.
 *
 * @param nodes the nodes that the component should use
 * @param former the nodes that may have data from before this step; empty if they are unknown
 * @param interim true while {@code nodes} has both a successor and its predecessor. The next step
 *     removes the predecessor, so a component may wait for it and move its data only once
 * @param inPlace true if a successor should take exactly its predecessor's share of the data
 * @since 0.2.0
 */
public record Reconfiguration(
    List<ListedNode> nodes, List<NodeId> former, boolean interim, boolean inPlace) {
  public Reconfiguration {
    nodes = List.copyOf(nodes);
    former = List.copyOf(former);
  }
}
