package io.quorate.replication.parameters.core;

import io.quorate.core.codec.ByteReader;
import io.quorate.core.codec.ByteWriter;
import java.nio.FloatBuffer;
import java.util.BitSet;

/** The answer to a {@link ParameterRequest}, in the same format. */
public sealed interface ParameterResponse {
  record Planned(SlotAssignmentPlan plan) implements ParameterResponse {}

  /**
   * Rows, concatenated in the order of their keys.
   *
   * @param message the encoded answer
   * @param floats the rows in the message
   */
  record Values(byte[] message, FloatBuffer floats) implements ParameterResponse {
    /** Creates an answer with {@code count} floats, which the caller fills in. */
    public static Values of(int count) {
      int head = 2 + ByteWriter.varintBytes(count);
      ByteWriter out = new ByteWriter(head + Float.BYTES * count);
      out.int8(ParameterRequest.VERSION).int8(1).varint(count).reserve(Float.BYTES * count);
      return new Values(out.finish(), RowFloatCodec.in(out.array(), head, count));
    }
  }

  /** The contribution counts, exactly once. */
  record Taken() implements ParameterResponse {}

  /** Not available here at the moment: fetch the plan, then try again. */
  record Later(String reason) implements ParameterResponse {}

  /** Refused for good. */
  record Refused(String reason) implements ParameterResponse {}

  /** The step is completed, so the question is obsolete. */
  record Over() implements ParameterResponse {}

  /** A part of a copy with {@code total} bytes. */
  record Part(int total, byte[] bytes) implements ParameterResponse {}

  /** The snapshot is durable and contains these slots. */
  record Written(BitSet slots) implements ParameterResponse {}

  /** The rows that have changed, with a bit for each key of the question. */
  record Renewed(BitSet changed, float[] floats) implements ParameterResponse {}

  /**
   * The format in which a node has stored a snapshot.
   *
   * @param layout its {@link RowLayout}; empty if the node has no such snapshot or cannot read it
   * @param problem the reason why the node cannot use the snapshot; empty if it can, or has no such
   *     snapshot
   */
  record Described(String layout, String problem) implements ParameterResponse {}

  /**
   * Rows of a slot, concatenated.
   *
   * @param last whether these are the last rows of the slot
   * @param next the key from which to continue
   */
  record Scanned(long[] keys, float[] values, boolean last, long next)
      implements ParameterResponse {}

  default byte[] encode() {
    if (this instanceof Values values) {
      return values.message();
    }
    ByteWriter out = new ByteWriter().int8(ParameterRequest.VERSION);
    if (this instanceof Planned planned) {
      planned.plan().write(out.int8(0));
    } else if (this instanceof Taken) {
      out.int8(2);
    } else if (this instanceof Later later) {
      out.int8(3).text(later.reason());
    } else if (this instanceof Refused refused) {
      out.int8(4).text(refused.reason());
    } else if (this instanceof Part part) {
      out.int8(5).varint(part.total()).block(part.bytes());
    } else if (this instanceof Written written) {
      out.int8(6).block(written.slots().toByteArray());
    } else if (this instanceof Over) {
      out.int8(7);
    } else if (this instanceof Renewed renewed) {
      RowFloatCodec.write(renewed.floats(), out.int8(8).block(renewed.changed().toByteArray()));
    } else if (this instanceof Described described) {
      out.int8(9).text(described.layout()).text(described.problem());
    } else if (this instanceof Scanned scanned) {
      ParameterRequest.writeKeys(out.int8(10), scanned.keys());
      RowFloatCodec.write(scanned.values(), out);
      out.bool(scanned.last()).int64(scanned.next());
    } else {
      throw new AssertionError("unhandled answer " + this);
    }
    return out.finish();
  }

  /**
   * Decodes an answer.
   *
   * @throws io.quorate.core.codec.MalformedException if the bytes are not an answer
   */
  static ParameterResponse decode(byte[] bytes) {
    ByteReader in = new ByteReader(bytes);
    in.expectVersion(ParameterRequest.VERSION, "parameter answer");
    int kind = in.uint8();
    ParameterResponse answer =
        switch (kind) {
          case 0 -> new Planned(SlotAssignmentPlan.read(in));
          case 1 -> new Values(bytes, RowFloatCodec.next(in));
          case 2 -> new Taken();
          case 3 -> new Later(in.text());
          case 4 -> new Refused(in.text());
          case 5 -> new Part(in.varint(Integer.MAX_VALUE, "total"), in.block());
          case 6 -> new Written(BitSet.valueOf(in.block()));
          case 7 -> new Over();
          case 8 -> new Renewed(BitSet.valueOf(in.block()), RowFloatCodec.read(in));
          case 9 -> new Described(in.text(), in.text());
          case 10 ->
              new Scanned(
                  ParameterRequest.readKeys(in), RowFloatCodec.read(in), in.bool(), in.int64());
          default -> throw in.malformed("an answer of kind " + kind);
        };
    in.expectEnd();
    return answer;
  }
}
