package io.quorate.replication.training.core;

import static io.quorate.replication.training.core.TrainingMessage.block;
import static io.quorate.replication.training.core.TrainingMessage.number;

import io.quorate.core.NodeId;
import io.quorate.core.codec.ByteReader;
import io.quorate.core.codec.ByteWriter;
import io.quorate.replication.training.core.ShardSumTree.Subtree;
import io.quorate.replication.training.core.TrainingMessage.Work;
import java.util.ArrayList;
import java.util.List;
import java.util.function.Supplier;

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
  long term();

  /** Writes the kind and the fields. */
  void write(ByteWriter out);

  /**
   * Worker to master: the host and port at which other workers reach this one.
   *
   * @param replicates true if the job allows replicas. A master of 0.3.0 refuses such an offer, and
   *     then adds all gradients itself
   */
  record Offer(long term, String address, boolean replicates) implements PeerMessage {
    @Override
    public void write(ByteWriter out) {
      out.int8(replicates ? 31 : 18).int64(term).text(address);
    }
  }

  /** Worker to master: a gradient is ready. After {@link Taken}, the worker adds it to its sums. */
  record Ready(Work work, long round, double lossSum, double weight, int crc)
      implements PeerMessage {
    @Override
    public long term() {
      return work.term();
    }

    @Override
    public void write(ByteWriter out) {
      work.write(out.int8(33));
      out.varint(round).float64(lossSum).float64(weight).int32(crc);
    }
  }

  /** One attempt to take a step among the workers. */
  record Round(long term, long step, long number) {
    ByteWriter write(ByteWriter out) {
      return out.int64(term).varint(step).varint(number);
    }

    static Round read(ByteReader in) {
      return new Round(in.int64(), in.varint(), in.varint());
    }
  }

  /** A request to a worker. */
  sealed interface OfRound extends PeerMessage {
    Round round();

    @Override
    default long term() {
      return round().term();
    }
  }

  /** A worker and its address. */
  record Member(NodeId id, String address) {
    void write(ByteWriter out) {
      out.text(id.value()).text(address);
    }

    static Member read(ByteReader in) {
      return new Member(NodeId.of(in.text()), in.text());
    }
  }

  /**
   * Master to member: all gradients are ready. The member answers once it has the whole sum.
   *
   * @param members the workers that have gradients. Member m of n owns the segments m, m + n, ...
   * @param length the entries of each segment but the last
   */
  record Roster(Round round, List<Member> members, int length) implements OfRound {
    @Override
    public void write(ByteWriter out) {
      round.write(out.int8(34)).varint(members.size());
      members.forEach(member -> member.write(out));
      out.varint(length);
    }
  }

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
      round.write(out.int8(35)).int32(segment).bool(wantsTotal).varint(subtrees.size());
      subtrees.forEach(subtree -> out.varint(subtree.from()).varint(subtree.to()));
      return out.varint(floats.length());
    }

    @Override
    public void write(ByteWriter out) {
      writeHead(out).bytes(floats.array(), floats.from(), floats.length());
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
      implements OfRound {
    @Override
    public void write(ByteWriter out) {
      round.write(out.int8(36)).float64(weight).varint(slots).int32(checksum);
      out.varint(optimizer.length()).bytes(optimizer.array(), optimizer.from(), optimizer.length());
    }
  }

  /** Worker to master: the worker stops, and asks which residuals to hand over. */
  record Leaving(long term) implements PeerMessage {
    @Override
    public void write(ByteWriter out) {
      out.int8(25).int64(term);
    }
  }

  /** The answer to {@link Leaving}: one {@linkplain Work#handover upload} for each residual. */
  record Handover(long term, List<Work> residuals) implements PeerMessage {
    @Override
    public void write(ByteWriter out) {
      out.int8(26).int64(term).varint(residuals.size());
      residuals.forEach(work -> work.write(out));
    }
  }

  /**
   * Worker to master, right behind the result of {@code done}: a {@link Poll} that does not wait
   * for the answer to that result. The master answers {@link Idle} if it still lacks the result.
   */
  record Next(Work done) implements PeerMessage {
    @Override
    public long term() {
      return done.term();
    }

    @Override
    public void write(ByteWriter out) {
      done.write(out.int8(27));
    }
  }

  /** Master to worker: a task without a round, and the parameters of a small model. */
  record Supplied(Task task, ByteArraySlice parameters) implements PeerMessage {
    @Override
    public long term() {
      return task.work().term();
    }

    @Override
    public void write(ByteWriter out) {
      task.work().write(out.int8(28));
      out.varint(task.version()).bool(task.checkpoint()).bool(task.exact());
      out.varint(parameters.length());
      out.bytes(parameters.array(), parameters.from(), parameters.length());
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

    @Override
    public void write(ByteWriter out) {
      out.int8(30).text(description);
    }
  }

  /** Reads the fields of a message of this kind. */
  static PeerMessage read(int kind, ByteReader in) {
    try {
      return switch (kind) {
        case 18, 31 -> new Offer(in.int64(), in.text(), kind == 31);
        case 25 -> new Leaving(in.int64());
        case 26 -> new Handover(in.int64(), list(in, () -> Work.read(in)));
        case 27 -> new Next(Work.read(in));
        case 28 ->
            new Supplied(
                new Task(Work.read(in), in.varint(), in.bool(), in.bool(), 0, false), block(in));
        case 30 -> new Data(in.text(MAX_TEXT_BYTES, "description"));
        case 33 -> new Ready(Work.read(in), in.varint(), in.float64(), in.float64(), in.int32());
        case 34 -> new Roster(Round.read(in), list(in, () -> Member.read(in)), number(in));
        case 35 ->
            new Exchange(
                Round.read(in),
                in.int32(),
                in.bool(),
                list(in, () -> new Subtree(number(in), number(in))),
                block(in));
        case 36 -> new Commit(Round.read(in), in.float64(), number(in), in.int32(), block(in));
        default -> ReplicaMessage.read(kind, in);
      };
    } catch (IllegalArgumentException e) {
      throw in.malformed(e.getMessage());
    }
  }

  static <T> List<T> list(ByteReader in, Supplier<T> element) {
    List<T> list = new ArrayList<>();
    for (int left = in.count(1, "elements"); left > 0; left--) {
      list.add(element.get());
    }
    return list;
  }
}
