package io.quorate.replication.training.core;

import io.quorate.core.NodeId;
import io.quorate.core.codec.ByteReader;
import io.quorate.core.codec.ByteWriter;
import io.quorate.replication.training.core.TrainingMessage.Work;
import java.util.ArrayList;
import java.util.List;
import java.util.function.Supplier;

/**
 * The messages for reduction among workers, for the handover of residuals and for short steps, in
 * the format of {@link TrainingMessage}. A worker sends {@link Offer} after it has joined. An older
 * master refuses that request, and neither side then uses these messages.
 */
public sealed interface PeerMessage extends TrainingMessage {
  long term();

  /** Writes the kind and the fields. */
  void write(ByteWriter out);

  /** Worker to master: the host and port at which other workers reach this one. */
  record Offer(long term, String address) implements PeerMessage {
    @Override
    public void write(ByteWriter out) {
      out.int8(18).int64(term).text(address);
    }
  }

  /** Worker to master: the result of {@code work} is ready, and stays at the worker. */
  record Held(Work work, double lossSum, double weight, int crc) implements PeerMessage {
    public static Held of(Work work, ShardComputer.Computed result) {
      return new Held(work, result.loss().sum(), result.loss().weight(), result.crc());
    }

    @Override
    public long term() {
      return work.term();
    }

    @Override
    public void write(ByteWriter out) {
      work.write(out.int8(19));
      out.float64(lossSum).float64(weight).int32(crc);
    }
  }

  /** Worker to master: asks for a {@link Roster}. */
  record AskRoster(long term, int roster) implements PeerMessage {
    @Override
    public void write(ByteWriter out) {
      out.int8(20).int64(term).varint(roster);
    }
  }

  /** A worker and its address. */
  record Member(NodeId id, String address) {}

  /** The workers that own segments. Within a term, a number always means the same members. */
  record Roster(long term, int number, List<Member> members) implements PeerMessage {
    /** The index of {@code worker} among the members, or -1. */
    public int indexOf(NodeId worker) {
      return members.stream().map(Member::id).toList().indexOf(worker);
    }

    @Override
    public void write(ByteWriter out) {
      out.int8(21).int64(term).varint(number).varint(members.size());
      members.forEach(member -> out.text(member.id().value()).text(member.address()));
    }
  }

  /** A range of the parameters, or of a gradient, in one step. */
  record Segment(long step, int from, int count) {
    private ByteWriter write(ByteWriter out) {
      return out.varint(step).varint(from).varint(count);
    }

    private static Segment read(ByteReader in) {
      return new Segment(in.varint(), TrainingMessage.number(in), TrainingMessage.number(in));
    }
  }

  /**
   * Master to owner: asks for the sum of a segment over all shards.
   *
   * @param holders for each shard, the index of the member that holds its gradient
   */
  record Sum(long term, Segment segment, int roster, List<Integer> holders) implements PeerMessage {
    @Override
    public void write(ByteWriter out) {
      segment.write(out.int8(22).int64(term)).varint(roster).varint(holders.size());
      holders.forEach(out::varint);
    }
  }

  /** Owner to holder: asks for a segment of one shard's gradient, as the codec encodes it. */
  record Contribution(long term, Segment segment, int shard) implements PeerMessage {
    @Override
    public void write(ByteWriter out) {
      segment.write(out.int8(23).int64(term)).varint(shard);
    }
  }

  /** Worker to owner: asks for a segment of the parameters. */
  record Relay(long term, Segment segment, int roster) implements PeerMessage {
    @Override
    public void write(ByteWriter out) {
      segment.write(out.int8(24).int64(term)).varint(roster);
    }
  }

  /** Worker to master: the worker stops, and asks which results or residuals to hand over. */
  record Leaving(long term) implements PeerMessage {
    @Override
    public void write(ByteWriter out) {
      out.int8(25).int64(term);
    }
  }

  /**
   * The answer to {@link Leaving}: one {@linkplain Work#handover upload} for each residual, or the
   * work under which each held result is to be delivered.
   */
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

  /** Master to worker: a task without a roster, and the parameters of a small model. */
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
   * own before it joins, and the master answers with that of the job. Masters up to 0f55ed9e refuse
   * it.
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
        case 18 -> new Offer(in.int64(), in.text());
        case 19 -> new Held(Work.read(in), in.float64(), in.float64(), in.int32());
        case 20 -> new AskRoster(in.int64(), TrainingMessage.number(in));
        case 21 ->
            new Roster(
                in.int64(),
                TrainingMessage.number(in),
                list(in, () -> new Member(NodeId.of(in.text()), in.text())));
        case 22 ->
            new Sum(
                in.int64(),
                Segment.read(in),
                TrainingMessage.number(in),
                list(in, () -> TrainingMessage.number(in)));
        case 23 -> new Contribution(in.int64(), Segment.read(in), TrainingMessage.number(in));
        case 24 -> new Relay(in.int64(), Segment.read(in), TrainingMessage.number(in));
        case 25 -> new Leaving(in.int64());
        case 26 -> new Handover(in.int64(), list(in, () -> Work.read(in)));
        case 27 -> new Next(Work.read(in));
        case 28 ->
            new Supplied(
                new Task(Work.read(in), in.varint(), in.bool(), in.bool(), 0),
                TrainingMessage.block(in));
        case 30 -> new Data(in.text(MAX_TEXT_BYTES, "description"));
        default -> throw in.malformed("message kind " + kind);
      };
    } catch (IllegalArgumentException e) {
      throw in.malformed(e.getMessage());
    }
  }

  private static <T> List<T> list(ByteReader in, Supplier<T> element) {
    List<T> list = new ArrayList<>();
    for (int left = in.count(1, "elements"); left > 0; left--) {
      list.add(element.get());
    }
    return list;
  }
}
