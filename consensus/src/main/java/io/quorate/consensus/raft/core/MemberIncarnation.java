package io.quorate.consensus.raft.core;

import io.quorate.core.NodeId;

/**
 * One incarnation of a member: a node and the id of its data directory. A node that has lost its
 * directory returns as a different member, because it has lost its votes too.
 *
 * @param birth the random id of the directory; at least 1
 */
public record MemberIncarnation(NodeId id, long birth) {
  public MemberIncarnation {
    if (birth < 1) {
      throw new IllegalArgumentException(
          "directory id of " + id + " must be at least 1, was " + birth);
    }
  }

  /**
   * Returns whether this member is {@code node} and its directory counts for majorities, see {@link
   * Electorate.Reached}.
   */
  boolean counts(NodeId node, long noted) {
    return id.equals(node) && Electorate.counts(noted, birth);
  }
}
