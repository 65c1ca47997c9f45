package io.quorate.replication.parameters.core;

import static io.quorate.core.codec.format.Formats.BITS;
import static io.quorate.core.codec.format.Formats.BLOCK;
import static io.quorate.core.codec.format.Formats.BOOL;
import static io.quorate.core.codec.format.Formats.INT64;
import static io.quorate.core.codec.format.Formats.LONGS;
import static io.quorate.core.codec.format.Formats.TEXT;
import static io.quorate.core.codec.format.Formats.VARINT;
import static io.quorate.core.codec.format.Formats.field;
import static java.lang.invoke.MethodHandles.lookup;

import io.quorate.core.codec.ByteWriter;
import io.quorate.core.codec.Codec;
import io.quorate.core.codec.format.Formats;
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

  Codec<ParameterResponse> FORMAT = describe();

  private static Codec<ParameterResponse> describe() {
    // The message of these values begins with the version and the kind.
    Codec<Values> values =
        field(
            (out, rows) -> out.bytes(rows.message(), 2, rows.message().length - 2),
            in -> new Values(in.array(), RowFloatCodec.next(in)));
    return Formats.<ParameterResponse>messages(
            lookup(), ParameterRequest.VERSION, "parameter answer")
        .kind(0, Planned.class, SlotAssignmentPlan.FORMAT)
        .kindAs(1, Values.class, values)
        .kind(2, Taken.class)
        .kind(3, Later.class, TEXT)
        .kind(4, Refused.class, TEXT)
        .kind(5, Part.class, VARINT, BLOCK)
        .kind(6, Written.class, BITS)
        .kind(7, Over.class)
        .kind(8, Renewed.class, BITS, RowFloatCodec.FLOATS)
        .kind(9, Described.class, TEXT, TEXT)
        .kind(10, Scanned.class, LONGS, RowFloatCodec.FLOATS, BOOL, INT64);
  }

  default byte[] encode() {
    return this instanceof Values values ? values.message() : FORMAT.encode(this);
  }

  /**
   * Decodes an answer.
   *
   * @throws io.quorate.core.codec.MalformedException if the bytes are not an answer
   */
  static ParameterResponse decode(byte[] bytes) {
    return FORMAT.decode(bytes);
  }
}
