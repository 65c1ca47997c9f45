package io.quorate.replication.replica;

/**
 * Determines how many members a replica must sync with before other nodes may rely on the replica.
 */
public interface SyncQuorumRule {
  /** The number of other members that includes one of every write quorum of {@code members}. */
  int catchUp(int members);

  /** The number of members that includes one of every read and every write quorum. */
  int move(int members);
}
