package io.quorate.consensus.catalog;

import io.quorate.core.NodeId;
import io.quorate.core.codec.ByteReader;
import io.quorate.core.codec.ByteWriter;
import java.util.List;
import java.util.stream.Stream;

/**
 * The nodes of one component, in the form that 0f55ed9e reads and writes too: the version byte 1,
 * then both lists as in {@link CatalogCodec}.
 *
 * @param nodes the nodes after the last completed change
 * @param added the nodes that unfinished changes have begun to add
 */
record ComponentNodes(List<NodeId> nodes, List<NodeId> added) {
  static final ComponentNodes NONE = new ComponentNodes(List.of(), List.of());

  static ComponentNodes decode(byte[] bytes) {
    ByteReader in = new ByteReader(bytes);
    in.expectVersion(1, "nodes of a component");
    return new ComponentNodes(CatalogCodec.readNodes(in), CatalogCodec.readNodes(in));
  }

  byte[] encode() {
    ByteWriter out = new ByteWriter().int8(1);
    CatalogCodec.writeList(out, nodes);
    CatalogCodec.writeList(out, added);
    return out.toByteArray();
  }

  ComponentNodes adding(List<NodeId> next) {
    Stream<NodeId> joining = next.stream().filter(id -> !nodes.isEmpty() && !nodes.contains(id));
    return new ComponentNodes(
        nodes, Stream.concat(added.stream(), joining).distinct().sorted().toList());
  }

  /** A node may have taken writes before its addition had finished, so it hands off too. */
  List<NodeId> former(List<NodeId> next) {
    return Stream.concat(nodes.stream(), NodeListState.without(added, next).stream()).toList();
  }
}
