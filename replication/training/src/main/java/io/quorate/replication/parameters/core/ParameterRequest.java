package io.quorate.replication.parameters.core;

import io.quorate.core.codec.ByteReader;
import io.quorate.core.codec.ByteWriter;
import io.quorate.core.codec.MalformedException;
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

  default byte[] encode() {
    if (this instanceof Add add) {
      return add.slots().array();
    }
    ByteWriter out = new ByteWriter(1_024).int8(VERSION);
    if (this instanceof Hello hello) {
      out.int8(0).text(hello.description());
      hello.status().write(out);
    } else if (this instanceof Fetch fetch) {
      out.int8(1).int64(fetch.term()).varint(fetch.step()).varint(fetch.table());
      writeKeys(out, fetch.keys());
    } else if (this instanceof Copy copy) {
      out.int8(3).int64(copy.term()).varint(copy.epoch()).varint(copy.slot()).varint(copy.from());
    } else if (this instanceof Snapshot snapshot) {
      snapshot.snapshot().write(out.int8(4));
      out.int64(snapshot.ticket()).varint(snapshot.epoch());
    } else if (this instanceof Look look) {
      look.snapshot().write(out.int8(5));
      writeKeys(out.varint(look.table()), look.keys());
    } else if (this instanceof Renew renew) {
      renew.from().write(out.int8(6));
      renew.to().write(out);
      writeKeys(out.varint(renew.table()), renew.keys());
    } else if (this instanceof Ping) {
      out.int8(7);
    } else if (this instanceof Describe describe) {
      describe.snapshot().write(out.int8(8));
    } else if (this instanceof GaveUp gaveUp) {
      out.int8(9).text(gaveUp.reason());
    } else if (this instanceof Put put) {
      out.int8(10).int64(put.term()).varint(put.step()).varint(put.table());
      writeKeys(out, put.keys());
      RowFloatCodec.write(put.values(), out);
    } else if (this instanceof Scan scan) {
      scan.snapshot().write(out.int8(11));
      out.varint(scan.table()).varint(scan.slot()).int64(scan.from());
    } else {
      throw new AssertionError("unhandled question " + this);
    }
    return out.toByteArray();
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

  static void writeKeys(ByteWriter out, long[] keys) {
    out.varint(keys.length);
    for (long key : keys) {
      out.int64(key);
    }
  }

  static long[] readKeys(ByteReader in) {
    long[] keys = new long[in.count(Long.BYTES, "keys")];
    for (int i = 0; i < keys.length; i++) {
      keys[i] = in.int64();
    }
    return keys;
  }

  /**
   * Decodes a question; the slots of an {@link Add} are not copied.
   *
   * @throws MalformedException if the bytes are not a question
   */
  static ParameterRequest decode(byte[] bytes, ParameterJobSettings job) {
    ByteReader in = new ByteReader(bytes);
    in.expectVersion(VERSION, "parameter question");
    int kind = in.uint8();
    int last = Math.max(0, job.tables() - 1);
    ParameterRequest question =
        switch (kind) {
          case 0 -> new Hello(in.text(), RowServerStatus.read(in));
          case 1 -> new Fetch(in.int64(), in.varint(), in.varint(last, "table"), readKeys(in));
          case 2 ->
              new Add(
                  in.int64(),
                  in.varint(),
                  in.varint(),
                  in.varint(job.shards - 1, "shard"),
                  in.float64(),
                  in);
          case 3 ->
              new Copy(
                  in.int64(),
                  in.varint(),
                  in.varint(job.slots - 1, "slot"),
                  in.varint(Integer.MAX_VALUE, "from"));
          case 4 -> new Snapshot(SnapshotId.read(in), in.int64(), in.varint());
          case 5 -> new Look(SnapshotId.read(in), in.varint(last, "table"), readKeys(in));
          case 6 ->
              new Renew(
                  SnapshotId.read(in), SnapshotId.read(in), in.varint(last, "table"), readKeys(in));
          case 7 -> new Ping();
          case 8 -> new Describe(SnapshotId.read(in));
          case 9 -> new GaveUp(in.text());
          case 10 ->
              new Put(
                  in.int64(),
                  in.varint(),
                  in.varint(last, "table"),
                  readKeys(in),
                  RowFloatCodec.read(in));
          case 11 ->
              new Scan(
                  SnapshotId.read(in),
                  in.varint(last, "table"),
                  in.varint(job.slots - 1, "slot"),
                  in.int64());
          default -> throw in.malformed("a question of kind " + kind);
        };
    if (!(question instanceof Add)) {
      in.expectEnd();
    }
    return question;
  }
}
