package io.quorate.consensus.raft.node;

import io.quorate.consensus.raft.Configuration;
import io.quorate.consensus.raft.core.Electorate;
import io.quorate.core.NodeId;
import java.util.Arrays;
import java.util.List;
import java.util.Optional;
import java.util.Set;
import java.util.SortedMap;
import java.util.SortedSet;
import java.util.TreeSet;

/**
 * Tracks the peers from which this node has received messages of one group, and the peers that it
 * cannot reach, in order to explain to users why there is no leader. Owned by the group's loop.
 */
public final class PeerContactTracker {
  private final NodeId self;
  private final String group;
  private final long silenceNanos;

  /** The time of a node's last message, and the id of its directory then. */
  private static final class Contact {
    final NodeId node;
    long nanos;
    long birth;

    Contact(NodeId node) {
      this.node = node;
    }
  }

  /** A group has few nodes, so a search is faster than a map. */
  private Contact[] heard = {};

  private final Set<NodeId> unreachable = new TreeSet<>();

  /**
   * Creates a tracker without any contacts.
   *
   * @param silenceNanos the time without a message after which a node is reported as unreachable
   */
  PeerContactTracker(NodeId self, String group, long silenceNanos) {
    this.self = self;
    this.group = group;
    this.silenceNanos = silenceNanos;
  }

  void heard(NodeId from, long birth, long nowNanos) {
    Contact contact = find(from);
    if (contact == null) {
      contact = new Contact(from);
      heard = Arrays.copyOf(heard, heard.length + 1);
      heard[heard.length - 1] = contact;
    }
    contact.nanos = nowNanos;
    contact.birth = birth;
  }

  /** The last contact with {@code node}, or null. */
  private Contact find(NodeId node) {
    for (Contact contact : heard) {
      if (contact.node.equals(node)) {
        return contact;
      }
    }
    return null;
  }

  /** Returns whether a message from {@code node} has arrived after {@code nanos}. */
  boolean heardAfter(NodeId node, long nanos) {
    Contact contact = find(node);
    return contact != null && contact.nanos - nanos > 0;
  }

  private boolean isUnreachable(NodeId node, long nowNanos) {
    Contact contact = find(node);
    return contact == null || nowNanos - contact.nanos > silenceNanos;
  }

  /** The voters that answer with another directory than that in {@code births}, if half do. */
  private Optional<List<NodeId>> withoutVote(SortedMap<NodeId, Long> births, int voters) {
    List<NodeId> nodes =
        births.keySet().stream()
            .filter(node -> find(node) != null && find(node).birth != births.get(node))
            .toList();
    return nodes.isEmpty() || 2 * nodes.size() < voters ? Optional.empty() : Optional.of(nodes);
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
      return "no members yet: in a new cluster, start all initial members. Otherwise "
          + self
          + " waits to be added to group "
          + group
          + "; see NodeList.add or RaftNode.addMember."
          + " A group of a Cluster begins once each node has passed it to Cluster.follow";
    }
    if (isStranger(members)) {
      return self + " is not a member of group " + group + "; the members are " + members.members();
    }
    SortedSet<NodeId> unresponsive = new TreeSet<>(members.voters());
    unresponsive.remove(self);
    unresponsive.removeIf(node -> !isUnreachable(node, nowNanos));
    Configuration known = members.configuration();
    Optional<List<NodeId>> withoutVote =
        withoutVote(known.births(), known.voters().size())
            .or(() -> withoutVote(known.outgoingBirths(), known.outgoing().size()));
    if (unresponsive.isEmpty() && withoutVote.isPresent()) {
      return "no leader: "
          + withoutVote.get()
          + " have new directories, which have no vote; start them with their former directories"
          + " or, if those are lost, see RaftNode.unsafeForceMembers";
    }
    if (unresponsive.isEmpty()) {
      return "no leader, though all members answer: an election is in progress, or the election"
          + " time-out is too short for the network, see RaftOptions.withElectionTimeout";
    }
    SortedSet<NodeId> reached = new TreeSet<>(unresponsive);
    reached.removeAll(unreachable);
    unresponsive.removeAll(reached);
    return "no leader"
        + (unresponsive.isEmpty()
            ? ""
            : "; cannot reach "
                + unresponsive
                + ": check that they are up and their addresses are set. To shrink a cluster,"
                + " remove nodes before they stop; if they are lost, see the command recover")
        + (reached.isEmpty()
            ? ""
            : "; no messages from "
                + reached
                + ": check that they run the group and know the address of "
                + self
                + ", and that no other process runs as "
                + self
                + "; failed connections are logged");
  }
}
