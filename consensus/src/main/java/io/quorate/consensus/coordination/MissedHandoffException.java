package io.quorate.consensus.coordination;

import io.quorate.core.IndeterminateException;
import io.quorate.core.NodeId;
import io.quorate.core.catalog.ComponentId;
import java.util.List;
import java.util.SortedMap;
import java.util.stream.Collectors;
import java.util.stream.Stream;

/**
 * A reachable node has left the list without handing off all its data. Keep its disk. To recover
 * the data, restart the node, add it, and remove it again.
 *
 * @since 0.2.0
 */
public final class MissedHandoffException extends IndeterminateException {
  private static final long serialVersionUID = 1L;

  private final String[] components;

  MissedHandoffException(NodeId node, SortedMap<ComponentId, String> lost) {
    super(
        node
            + " has not handed off "
            + lost.entrySet().stream()
                .map(each -> each.getKey() + " (" + each.getValue() + ")")
                .collect(Collectors.joining(", "))
            + ". Writes that have reached no other node are lost, unless you keep its disk, add "
            + node
            + " again and remove it. After a disk error, restart it first");
    this.components = lost.keySet().stream().map(ComponentId::toString).toArray(String[]::new);
  }

  /** The components of which the node may have the only copy of some writes. */
  public List<ComponentId> components() {
    return Stream.of(components).map(ComponentId::parse).toList();
  }
}
