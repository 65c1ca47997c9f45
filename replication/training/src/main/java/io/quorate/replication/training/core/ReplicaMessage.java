package io.quorate.replication.training.core;

import static io.quorate.replication.training.core.TrainingMessage.number;

import io.quorate.core.NodeId;
import io.quorate.core.codec.ByteReader;
import io.quorate.core.codec.ByteWriter;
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
  record StateOffer(long term, String address, ReplicaStamp state) implements ReplicaMessage {
    @Override
    public void write(ByteWriter out) {
      state.write(out.int8(37).int64(term).text(address));
    }
  }

  /** Master to worker: copy this state from {@code source}, and answer when it is restored. */
  record Restore(long term, ReplicaStamp state, Member source) implements ReplicaMessage {
    @Override
    public void write(ByteWriter out) {
      source.write(state.write(out.int8(38).int64(term)));
    }
  }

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

    @Override
    public void write(ByteWriter out) {
      round.write(out.int8(39)).varint(members.size());
      members.forEach(member -> member.write(out));
      out.varint(holders.size());
      holders.forEach(out::varint);
      next.write(out);
    }
  }

  /**
   * Replica to replica: a request for {@code count} values of a vector. The answer is no message,
   * but the little-endian values alone. An empty answer means that they do not exist yet.
   */
  record Pull(Source source, long from, int count) implements ReplicaMessage {
    @Override
    public void write(ByteWriter out) {
      switch (source) {
        case Sum(Round round, Subtree shards) ->
            round.write(out.int8(40)).varint(shards.from()).varint(shards.to());
        case Total(Round round) -> round.write(out.int8(41));
        case State(ReplicaStamp stamp, int vector) -> stamp.write(out.int8(42)).varint(vector);
      }
      out.varint(from).varint(count);
    }
  }

  /** A vector that a replica serves to others. */
  sealed interface Source {}

  /** The sum of the gradients of some shards, in the precision of the job's codec. */
  record Sum(Round round, Subtree shards) implements Source {}

  /** The sum of all gradients, in the precision of the job's codec. */
  record Total(Round round) implements Source {}

  /** The parameters, or with {@code vector} above 0 one of the optimizer's slots, as floats. */
  record State(ReplicaStamp stamp, int vector) implements Source {}

  /** The answer to a roster or a {@link Restore} that has failed because of {@code culprit}. */
  record Blame(NodeId culprit, String reason) implements ReplicaMessage {
    @Override
    public void write(ByteWriter out) {
      out.int8(43).text(culprit.value()).text(reason);
    }
  }

  /** The answer to a {@link Commit}: the checksum of the state before it, or 0 if not requested. */
  record Applied(int checksum) implements ReplicaMessage {
    @Override
    public void write(ByteWriter out) {
      out.int8(44).int32(checksum);
    }
  }

  /** Reads the fields of a message of this kind. */
  static ReplicaMessage read(int kind, ByteReader in) {
    return switch (kind) {
      case 37 -> new StateOffer(in.int64(), in.text(), ReplicaStamp.read(in));
      case 38 -> new Restore(in.int64(), ReplicaStamp.read(in), Member.read(in));
      case 39 ->
          new HolderRoster(
              Round.read(in),
              PeerMessage.list(in, () -> Member.read(in)),
              PeerMessage.list(in, () -> number(in)),
              ReplicaStamp.read(in));
      case 40 -> pull(new Sum(Round.read(in), new Subtree(number(in), number(in))), in);
      case 41 -> pull(new Total(Round.read(in)), in);
      case 42 -> pull(new State(ReplicaStamp.read(in), number(in)), in);
      case 43 -> new Blame(NodeId.of(in.text()), in.text(MAX_TEXT_BYTES, "reason"));
      case 44 -> new Applied(in.int32());
      default -> throw in.malformed("message kind " + kind);
    };
  }

  private static Pull pull(Source source, ByteReader in) {
    return new Pull(source, in.varint(), number(in));
  }
}
