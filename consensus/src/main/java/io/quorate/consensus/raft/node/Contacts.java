package io.quorate.consensus.raft.node;

import io.quorate.consensus.raft.core.Electorate;
import io.quorate.core.NodeId;
import java.util.HashSet;
import java.util.Map;
import java.util.Set;
import java.util.SortedSet;
import java.util.TreeMap;
import java.util.TreeSet;

/**
 * Records the nodes from which this group's node has received messages, and those that it cannot
 * reach: explains to users why there is no leader. Owned by the group's loop.
 */
public final class Contacts {
  private final NodeId self;
  private final String group;
  private final long silenceNanos;

  /** When each node was heard last; each time alone in an array, which is written again. */
  private final Map<NodeId, long[]> heardNanos = new TreeMap<>();

  private final Set<NodeId> unreachable = new HashSet<>();

  /**
   * Contacts of a node that has heard no other yet.
   *
   * @param silenceNanos after which a node is named as silent
   */
  Contacts(NodeId self, String group, long silenceNanos) {
    this.self = self;
    this.group = group;
    this.silenceNanos = silenceNanos;
  }

  void heard(NodeId from, long nowNanos) {
    heardNanos.computeIfAbsent(from, unknown -> new long[1])[0] = nowNanos;
  }

  private boolean isSilent(NodeId node, long nowNanos) {
    long[] heard = heardNanos.get(node);
    return heard == null || nowNanos - heard[0] > silenceNanos;
  }

  /** True if the group has members and this node is not one of them. */
  boolean isStranger(Electorate members) {
    return !members.voters().isEmpty() && !members.members().contains(self);
  }

  /** Records whether a message to {@code to} could be sent. */
  void sent(NodeId to, boolean taken) {
    if (!taken) {
      unreachable.add(to);
    } else if (!unreachable.isEmpty()) {
      unreachable.remove(to);
    }
  }

  /** Explains why {@code members} have no leader, as far as this node can tell. */
  String whyNoLeader(Electorate members, long nowNanos) {
    if (members.voters().isEmpty()) {
      return self
          + " waits to be added to group "
          + group
          + "; call addMember on one of its members";
    }
    if (isStranger(members)) {
      return self + " is not a member of group " + group + "; the members are " + members.members();
    }
    SortedSet<NodeId> silent = new TreeSet<>(members.voters());
    silent.remove(self);
    silent.removeIf(node -> !isSilent(node, nowNanos));
    if (silent.isEmpty()) {
      return "no leader, though all members answer: an election is in progress, or the election"
          + " time-out is too short for the network, see RaftOptions.withElectionTimeout";
    }
    SortedSet<NodeId> reached = new TreeSet<>(silent);
    reached.removeAll(unreachable);
    silent.removeAll(reached);
    return "no leader"
        + (silent.isEmpty()
            ? ""
            : "; cannot reach " + silent + ": check that they are up and their addresses are set")
        + (reached.isEmpty()
            ? ""
            : "; no messages from "
                + reached
                + ": check that they run the group and know the address of "
                + self
                + ", and that no other process runs as "
                + self);
  }
}
