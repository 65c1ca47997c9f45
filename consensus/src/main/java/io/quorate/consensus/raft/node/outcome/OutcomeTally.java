package io.quorate.consensus.raft.node.outcome;

import io.quorate.core.NodeId;
import java.util.ArrayList;
import java.util.List;
import java.util.Map;
import java.util.SortedMap;
import java.util.TreeMap;

/**
 * Counts the votes of one comparison. A vote is the checksum of a voter minus that of this replica,
 * so 0 agrees. Stopped state machines abstain.
 */
final class OutcomeTally {
  private final int voters;
  private final SortedMap<Long, List<NodeId>> votes = new TreeMap<>();
  private int abstentions;

  OutcomeTally(int voters) {
    this.voters = voters;
  }

  void vote(NodeId voter, long difference) {
    votes.computeIfAbsent(difference, first -> new ArrayList<>()).add(voter);
  }

  void abstain() {
    abstentions++;
  }

  /**
   * Returns whether further votes cannot change the winners: a side has a majority, or all voters
   * have answered.
   */
  boolean isDecided() {
    return 2 * winners().size() > voters
        || votes.values().stream().mapToInt(List::size).sum() + abstentions == voters;
  }

  /** Returns whether this replica is on the largest side, or no voter has voted. */
  boolean agrees() {
    return votes.isEmpty() || winners().equals(votes.get(0L));
  }

  /** Returns whether no voter has objected, and a majority has answered. */
  boolean isUnopposed() {
    int agreeing = votes.getOrDefault(0L, List.of()).size();
    return votes.size() == Math.min(1, agreeing) && 2 * (agreeing + abstentions) > voters;
  }

  /** The voters that have voted, grouped by their checksums. */
  List<List<NodeId>> sides() {
    return List.copyOf(votes.values());
  }

  /** The largest side. Of equal sides, the one that threw least, so that applied commands stay. */
  List<NodeId> winners() {
    List<NodeId> winners = List.of();
    for (Map.Entry<Long, List<NodeId>> side : votes.entrySet()) {
      if (side.getValue().size() > winners.size()) {
        winners = side.getValue();
      }
    }
    return winners;
  }
}
