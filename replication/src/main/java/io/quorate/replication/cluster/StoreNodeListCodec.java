package io.quorate.replication.cluster;

import static io.quorate.core.codec.format.Formats.NODES;

import io.quorate.core.NodeId;
import io.quorate.core.cluster.ListedNode;
import io.quorate.core.codec.ByteReader;
import io.quorate.core.codec.ByteWriter;
import java.util.Collection;
import java.util.List;
import java.util.Map;
import java.util.TreeMap;

/** Writes and reads the members of a store: a count (varint), then the names (texts). */
public final class StoreNodeListCodec {
  private StoreNodeListCodec() {}

  public static ByteWriter write(ByteWriter out, Collection<NodeId> nodes) {
    out.varint(nodes.size());
    nodes.forEach(node -> out.text(node.value()));
    return out;
  }

  public static List<NodeId> read(ByteReader in) {
    return List.copyOf(NODES.read(in));
  }

  /** The names of {@code nodes}. */
  public static List<NodeId> idsOf(List<ListedNode> nodes) {
    return nodes.stream().map(ListedNode::id).toList();
  }

  /** The zones of those {@code nodes} that have stated one. */
  public static Map<NodeId, String> zonesOf(List<ListedNode> nodes) {
    Map<NodeId, String> zones = new TreeMap<>();
    nodes.forEach(node -> node.zone().ifPresent(zone -> zones.put(node.id(), zone)));
    return zones;
  }
}
