package io.quorate.consensus.raft.client;

import io.quorate.core.codec.ByteReader;
import io.quorate.core.codec.ByteWriter;

/**
 * The state of a group on one node, for decisions about bootstrap and voters. It is encoded as one
 * byte for each component, in their order.
 *
 * @param works false if the group has stopped on the node, or has waited long for its disk
 * @param listening true while members of an existing cluster may not have reached the node yet
 * @param knowsCluster true if the node belongs to a cluster, or has met one
 */
public record GroupReplicaReport(Log log, boolean works, boolean listening, boolean knowsCluster) {
  /** The log of the group. The order of the constants is part of the protocol. */
  public enum Log {
    NOT_OPEN,
    /** The node is still reading its files, or cannot read them. */
    UNKNOWN,
    EMPTY,
    PRESENT
  }

  byte[] encode() {
    ByteWriter out = new ByteWriter().int8(log.ordinal());
    return out.bool(works).bool(listening).bool(knowsCluster).toByteArray();
  }

  static GroupReplicaReport read(byte[] answer) {
    ByteReader in = new ByteReader(answer);
    Log log = Log.values()[in.varint(Log.PRESENT.ordinal(), "state of the log")];
    return new GroupReplicaReport(log, in.bool(), in.bool(), in.bool());
  }
}
