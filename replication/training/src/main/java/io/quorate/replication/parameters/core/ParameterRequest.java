package io.quorate.replication.parameters.core;

import static io.quorate.core.codec.format.Formats.FLOAT64;
import static io.quorate.core.codec.format.Formats.INT64;
import static io.quorate.core.codec.format.Formats.LONGS;
import static io.quorate.core.codec.format.Formats.TEXT;
import static io.quorate.core.codec.format.Formats.VARINT;
import static io.quorate.core.codec.format.Formats.VARLONG;
import static io.quorate.core.codec.format.Formats.field;
import static java.lang.invoke.MethodHandles.lookup;

import io.quorate.core.codec.ByteReader;
import io.quorate.core.codec.ByteWriter;
import io.quorate.core.codec.Codec;
import io.quorate.core.codec.MalformedException;
import io.quorate.core.codec.format.Formats;
import java.util.function.Consumer;

/**
 * The requests that the nodes of a job send each other. All are idempotent, so they can be
 * repeated.
 *
 * <pre>
 *  int8      version, 1
 *  int8      kind, by the order below
 *  fields    in the order of the record
 * </pre>
 */
public sealed interface ParameterRequest {
  int VERSION = 1;

  /** To the leader: the status of this node; asks for the plan. */
  record Hello(String description, RowServerStatus status) implements ParameterRequest {}

  /** Asks for the rows of these keys as needed for {@code step}. */
  record Fetch(long term, long step, int table, long[] keys) implements ParameterRequest {}

  /**
   * The gradients of one shard for some slots, including empty ones.
   *
   * @param slots the count, then each slot's number as a varint and its {@code Contribution}; the
   *     contributions refer to the array of the whole message
   */
  record Add(long term, long epoch, long step, int shard, double weight, ByteReader slots)
      implements ParameterRequest {}

  /** Asks for a part of a copy of a slot, for its new owner; {@code from} 0 starts a new copy. */
  record Copy(long term, long epoch, int slot, int from) implements ParameterRequest {}

  /**
   * Asks to make the snapshot durable; valid only for nodes that follow the placement with this
   * ticket and epoch.
   */
  record Snapshot(SnapshotId snapshot, long ticket, long epoch) implements ParameterRequest {}

  /** Asks for the rows of these keys as of a snapshot. */
  record Look(SnapshotId snapshot, int table, long[] keys) implements ParameterRequest {}

  /** Asks which rows of these keys differ between the snapshots {@code from} and {@code to}. */
  record Renew(SnapshotId from, SnapshotId to, int table, long[] keys)
      implements ParameterRequest {}

  /** Checks that a node is alive. Answered at once, however busy the rows are. */
  record Ping() implements ParameterRequest {}

  /** Asks how a snapshot is stored. */
  record Describe(SnapshotId snapshot) implements ParameterRequest {}

  /** To the leader: this node has lost its rows, with the reason. */
  record GaveUp(String reason) implements ParameterRequest {}

  /** Creates rows with these values for these keys. Valid only before the first step. */
  record Put(long term, long step, int table, long[] keys, float[] values)
      implements ParameterRequest {}

  /**
   * Asks for the rows of a slot as of a snapshot, in the order of their keys, starting at a key.
   */
  record Scan(SnapshotId snapshot, int table, int slot, long from) implements ParameterRequest {}

  /** The format without the limits of a job, which {@link #decode} adds. */
  Codec<ParameterRequest> FORMAT = describe();

  private static Codec<ParameterRequest> describe() {
    Codec<SnapshotId> snapshot = SnapshotId.FORMAT;
    Codec<ByteReader> rest =
        field(
            (out, slots) -> out.bytes(slots.array(), slots.position(), slots.remaining()),
            in -> {
              int length = in.remaining();
              return new ByteReader(in.array(), in.skip(length), length);
            });
    return Formats.<ParameterRequest>messages(lookup(), VERSION, "parameter question")
        .kind(0, Hello.class, TEXT, RowServerStatus.FORMAT)
        .kind(1, Fetch.class, INT64, VARLONG, VARINT, LONGS)
        .kind(2, Add.class, INT64, VARLONG, VARLONG, VARINT, FLOAT64, rest)
        .kind(3, Copy.class, INT64, VARLONG, VARINT, VARINT)
        .kind(4, Snapshot.class, snapshot, INT64, VARLONG)
        .kind(5, Look.class, snapshot, VARINT, LONGS)
        .kind(6, Renew.class, snapshot, snapshot, VARINT, LONGS)
        .kind(7, Ping.class)
        .kind(8, Describe.class, snapshot)
        .kind(9, GaveUp.class, TEXT)
        .kind(10, Put.class, INT64, VARLONG, VARINT, LONGS, RowFloatCodec.FLOATS)
        .kind(11, Scan.class, snapshot, VARINT, VARINT, INT64);
  }

  default byte[] encode() {
    return this instanceof Add add ? add.slots().array() : FORMAT.encode(this);
  }

  /**
   * Creates an {@link Add} whose slots the caller writes.
   *
   * @param slotBytes the length of the slots
   * @param slots writes them
   */
  static Add add(
      long term,
      long epoch,
      long step,
      int shard,
      double weight,
      int slotBytes,
      Consumer<ByteWriter> slots) {
    ByteWriter head = new ByteWriter().int8(VERSION).int8(2);
    head.int64(term).varint(epoch).varint(step).varint(shard).float64(weight);
    ByteWriter out = new ByteWriter(head.size() + slotBytes);
    slots.accept(out.bytes(head.array(), 0, head.size()));
    byte[] message = out.finish();
    ByteReader in = new ByteReader(message, head.size(), message.length - head.size());
    return new Add(term, epoch, step, shard, weight, in);
  }

  /**
   * Decodes a question; the slots of an {@link Add} are not copied.
   *
   * @throws MalformedException if the bytes are not a question
   */
  static ParameterRequest decode(byte[] bytes, ParameterJobSettings job) {
    ParameterRequest question = FORMAT.decode(bytes);
    int tables = Math.max(1, job.tables());
    switch (question) {
      case Fetch fetch -> requireBelow(tables, "table", fetch.table());
      case Add add -> requireBelow(job.shards, "shard", add.shard());
      case Copy copy -> requireBelow(job.slots, "slot", copy.slot());
      case Look look -> requireBelow(tables, "table", look.table());
      case Renew renew -> requireBelow(tables, "table", renew.table());
      case Put put -> requireBelow(tables, "table", put.table());
      case Scan scan -> {
        requireBelow(tables, "table", scan.table());
        requireBelow(job.slots, "slot", scan.slot());
      }
      case Hello _, Snapshot _, Ping _, Describe _, GaveUp _ -> {}
    }
    return question;
  }

  private static void requireBelow(int limit, String what, int value) {
    if (value >= limit) {
      throw new MalformedException(what + " must be below " + limit + ", was " + value);
    }
  }
}
