package io.quorate.replication.training.core;

import io.quorate.core.NodeId;
import io.quorate.core.codec.ByteWriter;
import io.quorate.replication.training.core.ShardSumTree.Subtree;
import io.quorate.replication.training.core.TrainingMessage.Work;
import java.util.List;

/**
 * The messages for replicas, for the handover of residuals and for short steps, in the format of
 * {@link TrainingMessage}. A worker sends {@link Offer} after it has joined. If the master refuses
 * that request, neither side uses these messages. Only 0.3.0 uses the kinds 19 to 24.
 */
public sealed interface PeerMessage extends TrainingMessage
    permits ReplicaMessage,
        PeerMessage.Offer,
        PeerMessage.Ready,
        PeerMessage.OfRound,
        PeerMessage.Leaving,
        PeerMessage.Handover,
        PeerMessage.Next,
        PeerMessage.Supplied,
        PeerMessage.Data {
  int EXCHANGE = 35;

  long term();

  /**
   * Worker to master: the host and port at which other workers reach this one.
   *
   * @param replicates true if the job allows replicas. A master of 0.3.0 refuses such an offer, and
   *     then adds all gradients itself
   */
  record Offer(long term, String address, boolean replicates) implements PeerMessage {}

  /** Worker to master: a gradient is ready. After {@link Taken}, the worker adds it to its sums. */
  record Ready(Work work, long round, double lossSum, double weight, int crc)
      implements PeerMessage {
    @Override
    public long term() {
      return work.term();
    }
  }

  /** One attempt to take a step among the workers. */
  record Round(long term, long step, long number) {}

  /** A request to a worker. */
  sealed interface OfRound extends PeerMessage {
    Round round();

    @Override
    default long term() {
      return round().term();
    }
  }

  /** A worker and its address. */
  record Member(NodeId id, String address) {}

  /**
   * Master to member: all gradients are ready. The member answers once it has the whole sum.
   *
   * @param members the workers that have gradients. Member m of n owns the segments m, m + n, ...
   * @param length the entries of each segment but the last
   */
  record Roster(Round round, List<Member> members, int length) implements OfRound {}

  /**
   * To the owner of a segment, which answers with the segment's sum over all shards.
   *
   * @param wantsTotal false for an empty answer, if the sender could not apply the total
   * @param subtrees the sums that the sender has; none from the master
   * @param floats the segment of each of these sums, as little-endian floats or as bfloat16
   */
  record Exchange(
      Round round, int segment, boolean wantsTotal, List<Subtree> subtrees, ByteArraySlice floats)
      implements OfRound {
    /** Writes all but the floats, which follow. */
    public ByteWriter writeHead(ByteWriter out) {
      TrainingMessageCodec.ROUND.write(out.int8(EXCHANGE), round);
      out.int32(segment).bool(wantsTotal).varint(subtrees.size());
      subtrees.forEach(subtree -> out.varint(subtree.from()).varint(subtree.to()));
      return out.varint(floats.length());
    }
  }

  /**
   * Master to member: the sum counts, so each replica applies it.
   *
   * @param slots the number of the optimizer's state vectors
   * @param checksum of the master's state before the step; 0 except at a checkpoint. In a job of
   *     replicas, 1 requests the checksum from the member
   * @param optimizer its settings in this step; empty for a user's optimizer
   */
  record Commit(Round round, double weight, int slots, int checksum, ByteArraySlice optimizer)
      implements OfRound {}

  /** Worker to master: the worker stops, and asks which residuals to hand over. */
  record Leaving(long term) implements PeerMessage {}

  /** The answer to {@link Leaving}: one {@linkplain Work#handover upload} for each residual. */
  record Handover(long term, List<Work> residuals) implements PeerMessage {}

  /**
   * Worker to master, right behind the result of {@code done}: a {@link Poll} that does not wait
   * for the answer to that result. The master answers {@link Idle} if it still lacks the result.
   */
  record Next(Work done) implements PeerMessage {
    @Override
    public long term() {
      return done.term();
    }
  }

  /** Master to worker: a task without a round, and the parameters of a small model. */
  record Supplied(Task task, ByteArraySlice parameters) implements PeerMessage {
    @Override
    public long term() {
      return task.work().term();
    }
  }

  /**
   * The {@linkplain DataDescription description} of data with pinned settings. A worker sends its
   * own before it joins, and the master answers with that of the job.
   */
  record Data(String description) implements PeerMessage {
    @Override
    public long term() {
      return -1;
    }
  }
}
