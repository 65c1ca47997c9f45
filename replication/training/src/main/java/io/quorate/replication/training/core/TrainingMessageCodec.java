package io.quorate.replication.training.core;

import static io.quorate.core.codec.format.Formats.BOOL;
import static io.quorate.core.codec.format.Formats.FLOAT64;
import static io.quorate.core.codec.format.Formats.INT32;
import static io.quorate.core.codec.format.Formats.INT64;
import static io.quorate.core.codec.format.Formats.NODE;
import static io.quorate.core.codec.format.Formats.TEXT;
import static io.quorate.core.codec.format.Formats.VARINT;
import static io.quorate.core.codec.format.Formats.VARLONG;
import static io.quorate.core.codec.format.Formats.field;
import static io.quorate.core.codec.format.Formats.implied;
import static io.quorate.core.codec.format.Formats.list;
import static io.quorate.core.codec.format.Formats.record;
import static io.quorate.core.codec.format.Formats.text;
import static io.quorate.replication.training.core.TrainingMessage.MAX_TEXT_BYTES;
import static io.quorate.replication.training.core.TrainingMessage.PART;
import static java.lang.invoke.MethodHandles.lookup;

import io.quorate.core.codec.Codec;
import io.quorate.core.codec.format.Formats;
import io.quorate.core.codec.format.MessageKinds;
import io.quorate.replication.training.core.PeerMessage.Member;
import io.quorate.replication.training.core.PeerMessage.Offer;
import io.quorate.replication.training.core.PeerMessage.Round;
import io.quorate.replication.training.core.ReplicaMessage.Pull;
import io.quorate.replication.training.core.ReplicaMessage.State;
import io.quorate.replication.training.core.ReplicaMessage.Sum;
import io.quorate.replication.training.core.ReplicaMessage.Total;
import io.quorate.replication.training.core.ShardSumTree.Subtree;
import io.quorate.replication.training.core.TrainingMessage.Fetch;
import io.quorate.replication.training.core.TrainingMessage.Part;
import io.quorate.replication.training.core.TrainingMessage.Task;
import io.quorate.replication.training.core.TrainingMessage.Work;
import java.nio.ByteOrder;
import java.util.List;
import java.util.function.Predicate;

/**
 * The kinds and fields of all {@link TrainingMessage}s. The messages that carry vectors can also
 * write their own heads, so that their senders need not copy the content.
 */
final class TrainingMessageCodec {
  static final Codec<Work> WORK =
      record(lookup(), Work.class, INT64, VARLONG, VARINT, VARINT, VARINT);
  static final Codec<Round> ROUND = record(lookup(), Round.class, INT64, VARLONG, VARLONG);

  private static final Codec<Member> MEMBER = record(lookup(), Member.class, NODE, TEXT);
  private static final Codec<List<Member>> MEMBERS = list("members", 1, MEMBER);
  private static final Codec<Subtree> SUBTREE = record(lookup(), Subtree.class, VARINT, VARINT);
  private static final Codec<String> DESCRIPTION = text(MAX_TEXT_BYTES, "description");
  private static final Codec<String> REASON = text(MAX_TEXT_BYTES, "reason");

  /** A block that is read without a copy. */
  private static final Codec<ByteArraySlice> SLICE =
      field(
          (out, slice) ->
              out.varint(slice.length()).bytes(slice.array(), slice.from(), slice.length()),
          in -> {
            int length = in.count(1, "bytes");
            return new ByteArraySlice(in.array(), in.skip(length), length);
          });

  static final Codec<TrainingMessage> INSTANCE = withReplicaKinds(withPeerKinds(workerKinds()));

  private TrainingMessageCodec() {}

  private static MessageKinds<TrainingMessage> workerKinds() {
    Codec<Boolean> no = implied(false);
    Codec<ByteOrder> big = implied(ByteOrder.BIG_ENDIAN);
    Codec<ByteOrder> little = implied(ByteOrder.LITTLE_ENDIAN);
    Predicate<Fetch> isBig = fetch -> fetch.order() == ByteOrder.BIG_ENDIAN;
    return Formats.<TrainingMessage>messages(lookup(), TrainingMessage.VERSION, "training message")
        .kind(0, TrainingMessage.Join.class, DESCRIPTION, VARINT)
        .kind(1, TrainingMessage.Poll.class, INT64, VARINT)
        .kindIf(2, Fetch.class, isBig, INT64, VARLONG, VARINT, VARINT, VARINT, big)
        .kind(29, Fetch.class, INT64, VARLONG, VARINT, VARINT, VARINT, little)
        .kind(PART, Part.class, WORK, VARINT, VARINT, FLOAT64, FLOAT64, INT32, SLICE)
        .kind(4, TrainingMessage.Busy.class, WORK)
        .kind(5, TrainingMessage.Failed.class, WORK, REASON)
        .kind(6, TrainingMessage.Welcome.class, INT64)
        .kindIf(32, Task.class, task -> task.round() > 0, WORK, VARLONG, BOOL, no, VARLONG, BOOL)
        .kindIf(17, Task.class, Task::exact, WORK, VARLONG, BOOL, BOOL, VARLONG, no)
        .kind(7, Task.class, WORK, VARLONG, BOOL, no, implied(0L), no)
        .kind(8, TrainingMessage.Idle.class)
        .kind(TrainingMessage.FLOATS, TrainingMessage.Floats.class, SLICE)
        .kind(10, TrainingMessage.Taken.class)
        .kind(11, TrainingMessage.Stale.class)
        .kind(12, TrainingMessage.JoinAgain.class)
        .kind(13, TrainingMessage.Finished.class)
        .kind(14, TrainingMessage.Rejected.class, REASON)
        .kind(15, TrainingMessage.Leave.class, INT64)
        .kind(16, TrainingMessage.OtherData.class, REASON);
  }

  private static MessageKinds<TrainingMessage> withPeerKinds(MessageKinds<TrainingMessage> kinds) {
    Codec<Task> task =
        record(lookup(), Task.class, WORK, VARLONG, BOOL, BOOL, implied(0L), implied(false));
    Codec<List<Subtree>> subtrees = list("subtrees", 1, SUBTREE);
    return kinds
        .kindIf(31, Offer.class, Offer::replicates, INT64, TEXT, implied(true))
        .kind(18, Offer.class, INT64, TEXT, implied(false))
        .kind(25, PeerMessage.Leaving.class, INT64)
        .kind(26, PeerMessage.Handover.class, INT64, list("residuals", 1, WORK))
        .kind(27, PeerMessage.Next.class, WORK)
        .kind(28, PeerMessage.Supplied.class, task, SLICE)
        .kind(30, PeerMessage.Data.class, DESCRIPTION)
        .kind(33, PeerMessage.Ready.class, WORK, VARLONG, FLOAT64, FLOAT64, INT32)
        .kind(34, PeerMessage.Roster.class, ROUND, MEMBERS, VARINT)
        .kind(PeerMessage.EXCHANGE, PeerMessage.Exchange.class, ROUND, INT32, BOOL, subtrees, SLICE)
        .kind(36, PeerMessage.Commit.class, ROUND, FLOAT64, VARINT, INT32, SLICE);
  }

  private static MessageKinds<TrainingMessage> withReplicaKinds(
      MessageKinds<TrainingMessage> kinds) {
    Codec<ReplicaStamp> stamp =
        record(lookup(), ReplicaStamp.class, VARLONG, VARLONG, VARLONG, OptimizerTuning.FIELDS);
    Codec<List<Integer>> holders = list("holders", 1, VARINT);
    Codec<Sum> sum = record(lookup(), Sum.class, ROUND, SUBTREE);
    Codec<Total> total = record(lookup(), Total.class, ROUND);
    Codec<State> state = record(lookup(), State.class, stamp, VARINT);
    return kinds
        .kind(37, ReplicaMessage.StateOffer.class, INT64, TEXT, stamp)
        .kind(38, ReplicaMessage.Restore.class, INT64, stamp, MEMBER)
        .kind(39, ReplicaMessage.HolderRoster.class, ROUND, MEMBERS, holders, stamp)
        .kindIf(40, Pull.class, pull -> pull.source() instanceof Sum, sum, VARLONG, VARINT)
        .kindIf(41, Pull.class, pull -> pull.source() instanceof Total, total, VARLONG, VARINT)
        .kindIf(42, Pull.class, pull -> pull.source() instanceof State, state, VARLONG, VARINT)
        .kind(43, ReplicaMessage.Blame.class, NODE, REASON)
        .kind(44, ReplicaMessage.Applied.class, INT32);
  }
}
