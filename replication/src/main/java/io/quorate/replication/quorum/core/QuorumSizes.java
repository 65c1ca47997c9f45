package io.quorate.replication.quorum.core;

import io.quorate.replication.quorum.QuorumOptions;
import io.quorate.replication.replica.SyncQuorumRule;

/**
 * The sizes of quorums, depending on the number of replicas of a key.
 *
 * @param readReplicas the number of replicas that answer a read at {@code QUORUM}; 0 for a majority
 * @param writeReplicas the number of replicas that store a write at {@code QUORUM}; 0 for a
 *     majority
 */
public record QuorumSizes(int readReplicas, int writeReplicas) implements SyncQuorumRule {
  public static QuorumSizes of(QuorumOptions options) {
    return new QuorumSizes(options.readReplicas(), options.writeReplicas());
  }

  int read(int replicas) {
    return readReplicas == 0 ? Quota.majority(replicas) : Math.min(readReplicas, replicas);
  }

  int write(int replicas) {
    return writeReplicas == 0 ? Quota.majority(replicas) : Math.min(writeReplicas, replicas);
  }

  /** The number of {@code replicas} that may fail while reads and writes still have a quorum. */
  public int spare(int replicas) {
    return replicas - Math.max(read(replicas), write(replicas));
  }

  @Override
  public int catchUp(int members) {
    return members - Math.min(write(members), Quota.majority(members)) + 1;
  }

  @Override
  public int move(int members) {
    return Math.max(catchUp(members), members - read(members) + 1);
  }

  /**
   * Rejects quorums that may not intersect.
   *
   * @throws IllegalArgumentException if a read of {@code replicas} can miss an acknowledged write,
   *     or there are more than 32
   */
  public void requireIntersection(int replicas) {
    if (replicas > Plan.MAX_REPLICAS) {
      throw new IllegalArgumentException(
          "a key must have at most " + Plan.MAX_REPLICAS + " replicas, had " + replicas);
    }
    if (read(replicas) + write(replicas) <= replicas) {
      throw new IllegalArgumentException(
          "readReplicas + writeReplicas must be more than the replicas, were "
              + read(replicas)
              + " + "
              + write(replicas)
              + " of "
              + replicas);
    }
  }
}
