package io.quorate.replication.quorum.core;

import static io.quorate.core.codec.format.Formats.NODES;
import static io.quorate.core.codec.format.Formats.VARLONG;
import static io.quorate.core.codec.format.Formats.field;
import static io.quorate.core.codec.format.Formats.list;
import static io.quorate.core.codec.format.Formats.record;
import static java.lang.invoke.MethodHandles.lookup;

import io.quorate.core.codec.Codec;
import io.quorate.core.codec.format.Formats;
import io.quorate.replication.quorum.MoveProgress;
import java.util.List;

/**
 * The messages between nodes about a change of the placement.
 *
 * <pre>
 * 1 byte    version, 1
 * 1 byte    kind
 * Ask       (1) epoch of the asker (varint)
 * Report    (2) epoch (varint), flags (1: 1 received, 2 serving, 4 writable), problem (text),
 *               count, then of each range its nodes (count, texts), keys, keys in all, bytes and
 *               bytes in all (varints)
 * </pre>
 */
public sealed interface MoveMessage {
  /** A question for the progress of a node. */
  record Ask(long epoch) implements MoveMessage {}

  /**
   * The progress of a node.
   *
   * @param epoch of the placement it goes by
   * @param received whether it has received all keys that move to it under that epoch
   * @param serving whether it has caught up, so that it answers quorums
   */
  record Report(
      long epoch,
      boolean received,
      boolean serving,
      boolean writable,
      String problem,
      List<MoveProgress.Range> ranges)
      implements MoveMessage {}

  /** The table above. */
  Codec<MoveMessage> CODEC = describe();

  private static Codec<MoveMessage> describe() {
    Codec<MoveProgress.Range> range =
        record(lookup(), MoveProgress.Range.class, NODES, VARLONG, VARLONG, VARLONG, VARLONG);
    Codec<List<MoveProgress.Range>> ranges = list("ranges", 5, range);
    Codec<Report> report =
        field(
            (out, its) -> {
              int flags = (its.received ? 1 : 0) | (its.serving ? 2 : 0) | (its.writable ? 4 : 0);
              ranges.write(out.varint(its.epoch).int8(flags).text(its.problem), its.ranges);
            },
            in -> {
              long epoch = in.varint();
              int flags = in.uint8();
              String problem = in.text(4_096, "problem");
              List<MoveProgress.Range> all = ranges.read(in);
              return new Report(
                  epoch, (flags & 1) != 0, (flags & 2) != 0, (flags & 4) != 0, problem, all);
            });
    return Formats.<MoveMessage>messages(lookup(), 1, "move message")
        .kind(1, Ask.class, VARLONG)
        .kindAs(2, Report.class, report);
  }
}
