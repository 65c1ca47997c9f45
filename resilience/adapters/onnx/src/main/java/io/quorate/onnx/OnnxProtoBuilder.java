package io.quorate.onnx;

import com.google.protobuf.ByteString;
import com.google.protobuf.CodedOutputStream;
import java.io.ByteArrayOutputStream;
import java.io.IOException;
import java.io.UncheckedIOException;
import java.nio.ByteBuffer;

/** Builds one message of {@code onnx.proto} from the numbers of its fields. */
final class OnnxProtoBuilder {
  private interface Write {
    void run() throws IOException;
  }

  private final ByteArrayOutputStream bytes = new ByteArrayOutputStream();
  private final CodedOutputStream out = CodedOutputStream.newInstance(bytes, 64);

  OnnxProtoBuilder number(int field, long value) {
    return with(() -> out.writeInt64(field, value));
  }

  OnnxProtoBuilder bytes(int field, byte[] value) {
    return with(() -> out.writeByteArray(field, value));
  }

  OnnxProtoBuilder text(int field, String value) {
    return with(() -> out.writeString(field, value));
  }

  OnnxProtoBuilder message(int field, OnnxProtoBuilder value) {
    return bytes(field, value.toByteArray());
  }

  /** Appends fields that are encoded already. */
  OnnxProtoBuilder fields(ByteBuffer encoded) {
    return with(() -> out.writeRawBytes(ByteString.copyFrom(encoded)));
  }

  byte[] toByteArray() {
    return with(out::flush).bytes.toByteArray();
  }

  private OnnxProtoBuilder with(Write write) {
    try {
      write.run();
    } catch (IOException e) {
      throw new UncheckedIOException("writing to memory failed", e);
    }
    return this;
  }
}
