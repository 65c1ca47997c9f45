package io.quorate.consensus.raft;

import io.quorate.core.NodeId;
import java.util.Collection;
import java.util.Collections;
import java.util.List;
import java.util.SortedMap;
import java.util.SortedSet;
import java.util.TreeMap;
import java.util.TreeSet;

/**
 * The members of a group. During a change it is joint: every decision then needs a majority of the
 * voters and a majority of the outgoing voters. Learners receive the log and are never counted.
 *
 * @param voters the voting members; empty for a node that waits to be added
 * @param outgoing the voters from before the change in progress; empty if there is none
 * @param learners the members that receive the log but do not vote
 * @param births in which birth each voter counts: a number drawn when its directory was made. Empty
 *     in a new group, in which any counts until the first leader notes those of its majority; from
 *     then on one of whom none is noted does not count
 * @param outgoingBirths the same of the outgoing voters
 * @see <a href="https://raft.github.io/raft.pdf">Raft, section 6</a>
 */
public record Configuration(
    SortedSet<NodeId> voters,
    SortedSet<NodeId> outgoing,
    SortedSet<NodeId> learners,
    SortedMap<NodeId, Long> births,
    SortedMap<NodeId, Long> outgoingBirths) {
  public Configuration {
    voters = copy(voters);
    outgoing = copy(outgoing);
    learners = copy(learners);
    births = Collections.unmodifiableSortedMap(new TreeMap<>(births));
    outgoingBirths = Collections.unmodifiableSortedMap(new TreeMap<>(outgoingBirths));
    if (!outgoing.isEmpty() && voters.isEmpty()) {
      throw new IllegalArgumentException("a joint configuration needs voters");
    }
    if (!Collections.disjoint(voters, learners)) {
      throw new IllegalArgumentException(
          "learners must not vote, were " + learners + " beside voters " + voters);
    }
    if (!voters.containsAll(births.keySet()) || !outgoing.containsAll(outgoingBirths.keySet())) {
      throw new IllegalArgumentException(
          "first terms must belong to voters, were " + births + " and " + outgoingBirths);
    }
  }

  /** A configuration of voters alone. */
  public static Configuration of(Collection<NodeId> voters) {
    return of(voters, List.of());
  }

  /** A configuration of voters and learners. */
  public static Configuration of(Collection<NodeId> voters, Collection<NodeId> learners) {
    return new Configuration(
        new TreeSet<>(voters),
        new TreeSet<>(),
        new TreeSet<>(learners),
        new TreeMap<>(),
        new TreeMap<>());
  }

  /** Returns whether a change is under way. */
  public boolean isJoint() {
    return !outgoing.isEmpty();
  }

  /** Returns whether {@code node} votes, in either half of a joint configuration. */
  public boolean votes(NodeId node) {
    return voters.contains(node) || outgoing.contains(node);
  }

  /** All voters, outgoing voters and learners. */
  public SortedSet<NodeId> members() {
    SortedSet<NodeId> all = new TreeSet<>(voters);
    all.addAll(outgoing);
    all.addAll(learners);
    return all;
  }

  private static SortedSet<NodeId> copy(SortedSet<NodeId> nodes) {
    return Collections.unmodifiableSortedSet(new TreeSet<>(nodes));
  }
}
