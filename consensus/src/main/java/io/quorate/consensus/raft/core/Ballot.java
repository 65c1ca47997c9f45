package io.quorate.consensus.raft.core;

import io.quorate.core.NodeId;
import java.util.Collection;
import java.util.SortedMap;
import java.util.TreeMap;

/** The granted votes of one election. */
public final class Ballot {
  private final SortedMap<NodeId, Long> granted = new TreeMap<>();

  void grant(MemberIncarnation voter) {
    granted.put(voter.id(), voter.birth());
  }

  /** The directory id with which each voter has granted its vote. */
  SortedMap<NodeId, Long> births() {
    return granted;
  }

  /** Returns whether all of {@code voters} have granted their votes. */
  boolean isUnanimous(Collection<NodeId> voters) {
    return granted.keySet().containsAll(voters);
  }

  /**
   * Returns whether every voter has granted its vote, including those whose directory is a copy of
   * the valid one. Then all voters are present and none knows more than the candidate, which
   * therefore has all committed entries that still exist. Promises that copies may have lost belong
   * to earlier terms. So a group continues after all of its nodes were moved to other disks.
   */
  boolean isWhole(Electorate configuration) {
    return configuration.all((voter, birth) -> {
      Long its = granted.get(voter);
      // A directory that has never counted has made no promises.
      return its != null
          && (birth == Electorate.NO_BIRTH
              || Electorate.counts(birth, its)
              || Electorate.isCopy(birth, its));
    });
  }

  /** Returns whether enough voters have granted their votes, each with its valid directory. */
  boolean won(Electorate configuration) {
    return configuration.majority((voter, birth) -> {
      Long its = granted.get(voter);
      return its != null && Electorate.counts(birth, its);
    });
  }
}
