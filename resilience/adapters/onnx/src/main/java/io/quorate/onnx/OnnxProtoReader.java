package io.quorate.onnx;

import com.google.protobuf.CodedInputStream;
import com.google.protobuf.InvalidProtocolBufferException;
import com.google.protobuf.WireFormat;
import java.io.IOException;
import java.io.InputStream;
import java.nio.charset.StandardCharsets;
import java.util.Map;
import java.util.function.LongConsumer;

/** Reads selected fields of the messages of {@code onnx.proto}, and skips the others. */
final class OnnxProtoReader {
  private static final int MAX_TEXT_BYTES = 4_096;
  private static final int MAX_DEPTH = 100;

  /** Reads any part of a nested message or a text. */
  interface Field {
    void read() throws IOException;
  }

  private final CodedInputStream in;
  private int depth;

  OnnxProtoReader(InputStream model) {
    this.in = CodedInputStream.newInstance(model);
  }

  Field textInto(StringBuilder text) {
    return () -> text.replace(0, text.length(), readText());
  }

  String readText() throws IOException {
    return new String(readBytes(MAX_TEXT_BYTES), StandardCharsets.UTF_8);
  }

  /** The first bytes of the current field. */
  byte[] readBytes(int most) throws IOException {
    return in.readRawBytes(Math.min(most, in.getBytesUntilLimit()));
  }

  void read(Map<Integer, Field> fields) throws IOException {
    read(fields, Map.of());
  }

  /**
   * Reads the given fields of the current message, and skips all others.
   *
   * @param integers receive each value of a field of integers, which may be packed
   */
  void read(Map<Integer, Field> fields, Map<Integer, LongConsumer> integers) throws IOException {
    if (++depth > MAX_DEPTH) {
      throw new InvalidProtocolBufferException("messages are nested too deeply");
    }
    for (int tag = in.readTag(); tag != 0; tag = in.readTag()) {
      int type = WireFormat.getTagWireType(tag);
      LongConsumer integer = integers.get(WireFormat.getTagFieldNumber(tag));
      Field field =
          integer == null
              ? fields.get(WireFormat.getTagFieldNumber(tag))
              : () -> readPacked(integer);
      if (integer != null && type == WireFormat.WIRETYPE_VARINT) {
        integer.accept(in.readRawVarint64());
      } else if (field != null && type == WireFormat.WIRETYPE_LENGTH_DELIMITED) {
        int outer = in.pushLimit(in.readRawVarint32());
        field.read();
        in.skipRawBytes(in.getBytesUntilLimit());
        in.popLimit(outer);
      } else {
        in.skipField(tag);
      }
    }
    depth--;
  }

  private void readPacked(LongConsumer integers) throws IOException {
    while (!in.isAtEnd()) {
      integers.accept(in.readRawVarint64());
    }
  }
}
