package io.quorate.replication.training.core;

import io.quorate.core.NodeId;
import io.quorate.replication.training.core.ShardSumTree.Subtree;
import java.util.List;

/**
 * The messages that only jobs of replicas use, in the format of {@link TrainingMessage}. Tasks,
 * {@link Ready} and {@link Commit} are those of jobs on arrays.
 */
public sealed interface ReplicaMessage extends PeerMessage {
  @Override
  default long term() {
    return -1;
  }

  /** Worker to master, in place of an {@link Offer}: the worker's address and its state. */
  record StateOffer(long term, String address, ReplicaStamp state) implements ReplicaMessage {}

  /** Master to worker: copy this state from {@code source}, and answer when it is restored. */
  record Restore(long term, ReplicaStamp state, Member source) implements ReplicaMessage {}

  /**
   * Master to member, in place of a {@link Roster}: all gradients are ready. The member answers
   * once it has the total.
   *
   * @param members all replicas that take the step, even those without a gradient
   * @param holders for each shard, the index of the member that has its gradient
   * @param next the stamp of the state after a commit of this round
   */
  record HolderRoster(Round round, List<Member> members, List<Integer> holders, ReplicaStamp next)
      implements ReplicaMessage {
    public HolderRoster {
      if (holders.stream().anyMatch(index -> index >= members.size())) {
        throw new IllegalArgumentException("holders must be members, were " + holders);
      }
    }

    @Override
    public long term() {
      return round.term();
    }

    /** The node that has the gradient of each shard. */
    public List<NodeId> holderIds() {
      return holders.stream().map(index -> members.get(index).id()).toList();
    }
  }

  /**
   * Replica to replica: a request for {@code count} values of a vector. The answer is no message,
   * but the little-endian values alone. An empty answer means that they do not exist yet.
   */
  record Pull(Source source, long from, int count) implements ReplicaMessage {}

  /** A vector that a replica serves to others. */
  sealed interface Source {}

  /** The sum of the gradients of some shards, in the precision of the job's codec. */
  record Sum(Round round, Subtree shards) implements Source {}

  /** The sum of all gradients, in the precision of the job's codec. */
  record Total(Round round) implements Source {}

  /** The parameters, or with {@code vector} above 0 one of the optimizer's slots, as floats. */
  record State(ReplicaStamp stamp, int vector) implements Source {}

  /** The answer to a roster or a {@link Restore} that has failed because of {@code culprit}. */
  record Blame(NodeId culprit, String reason) implements ReplicaMessage {}

  /** The answer to a {@link Commit}: the checksum of the state before it, or 0 if not requested. */
  record Applied(int checksum) implements ReplicaMessage {}
}
