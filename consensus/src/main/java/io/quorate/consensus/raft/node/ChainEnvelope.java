package io.quorate.consensus.raft.node;

import io.quorate.core.NodeId;
import io.quorate.core.codec.ByteReader;
import io.quorate.core.codec.ByteWriter;
import java.util.ArrayList;
import java.util.List;

/**
 * The route of a leader's message along a chain.
 *
 * <pre>
 * field       encoding
 * leader      text
 * recipients  a byte: bit 0 for the node that receives this, bit i for the i-th further node
 * further     a count below {@link ChainPlan#MAX_NODES}, then the text of each node
 * </pre>
 */
record ChainEnvelope(NodeId leader, int recipients, List<NodeId> further) {
  boolean isForReceiver() {
    return (recipients & 1) != 0;
  }

  boolean goesFurther() {
    return recipients > 1;
  }

  /** The envelope for the first of the further nodes. */
  ChainEnvelope next() {
    return new ChainEnvelope(leader, recipients >> 1, further.subList(1, further.size()));
  }

  void write(ByteWriter out) {
    out.text(leader.value()).int8(recipients).varint(further.size());
    further.forEach(node -> out.text(node.value()));
  }

  static ChainEnvelope read(ByteReader in) {
    NodeId leader = readNode(in);
    int recipients = in.uint8();
    List<NodeId> further = new ArrayList<>();
    for (int left = in.varint(ChainPlan.MAX_NODES - 1, "nodes of a chain"); left > 0; left--) {
      further.add(readNode(in));
    }
    if (recipients >= 2 << further.size()) {
      throw in.malformed("a recipient beyond the end of a chain");
    }
    return new ChainEnvelope(leader, recipients, further);
  }

  private static NodeId readNode(ByteReader in) {
    String name = in.text();
    try {
      return NodeId.of(name);
    } catch (IllegalArgumentException e) {
      throw in.malformed("an invalid node in a chain: " + e.getMessage());
    }
  }
}
