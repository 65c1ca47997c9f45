package io.quorate.grpc;

import com.google.protobuf.ByteString;
import io.quorate.grpc.protocol.InferTensorContents;
import io.quorate.resilience.serving.Tensor;
import java.nio.ByteBuffer;
import java.nio.ByteOrder;

/** Converts between the typed contents of a tensor and its raw form. */
final class TensorContentsCodec {
  /** The field for a type, its length, and the raw size of an element or of its length. */
  private record Field(String name, int count, int width) {}

  private TensorContentsCodec() {}

  static boolean supports(Tensor.Type type) {
    return type != Tensor.Type.FP16 && type != Tensor.Type.BF16;
  }

  static ByteBuffer toRaw(InferTensorContents contents, Tensor.Type type, int count) {
    Field field = field(contents, type);
    if (field.count() != count) {
      throw new IllegalArgumentException(
          field.name() + " must have " + count + " elements for its shape, had " + field.count());
    }
    if (contents.getAllFields().size() > Math.min(1, count)) {
      throw new IllegalArgumentException(type + " must use no other field than " + field.name());
    }
    int textBytes = contents.getBytesContentsList().stream().mapToInt(ByteString::size).sum();
    ByteBuffer raw =
        ByteBuffer.allocate(count * field.width() + textBytes).order(ByteOrder.LITTLE_ENDIAN);
    for (int i = 0; i < count; i++) {
      switch (type) {
        case BOOL -> raw.put((byte) (contents.getBoolContents(i) ? 1 : 0));
        case INT8 -> raw.put((byte) within(contents.getIntContents(i), -0x80, 0x7F));
        case INT16 -> raw.putShort((short) within(contents.getIntContents(i), -0x8000, 0x7FFF));
        case INT32 -> raw.putInt(contents.getIntContents(i));
        case INT64 -> raw.putLong(contents.getInt64Contents(i));
        case UINT8 -> raw.put((byte) unsigned(contents.getUintContents(i), 0xFF));
        case UINT16 -> raw.putShort((short) unsigned(contents.getUintContents(i), 0xFFFF));
        case UINT32 -> raw.putInt(contents.getUintContents(i));
        case UINT64 -> raw.putLong(contents.getUint64Contents(i));
        case FP32 -> raw.putFloat(contents.getFp32Contents(i));
        case FP64 -> raw.putDouble(contents.getFp64Contents(i));
        case BYTES -> {
          ByteString element = contents.getBytesContents(i);
          element.copyTo(raw.putInt(element.size()));
        }
        case FP16, BF16 -> throw new AssertionError(type);
      }
    }
    return raw.flip();
  }

  private static Field field(InferTensorContents contents, Tensor.Type type) {
    return switch (type) {
      case BOOL -> new Field("bool_contents", contents.getBoolContentsCount(), 1);
      case INT8 -> new Field("int_contents", contents.getIntContentsCount(), 1);
      case INT16 -> new Field("int_contents", contents.getIntContentsCount(), 2);
      case INT32 -> new Field("int_contents", contents.getIntContentsCount(), 4);
      case INT64 -> new Field("int64_contents", contents.getInt64ContentsCount(), 8);
      case UINT8 -> new Field("uint_contents", contents.getUintContentsCount(), 1);
      case UINT16 -> new Field("uint_contents", contents.getUintContentsCount(), 2);
      case UINT32 -> new Field("uint_contents", contents.getUintContentsCount(), 4);
      case UINT64 -> new Field("uint64_contents", contents.getUint64ContentsCount(), 8);
      case FP32 -> new Field("fp32_contents", contents.getFp32ContentsCount(), 4);
      case FP64 -> new Field("fp64_contents", contents.getFp64ContentsCount(), 8);
      case BYTES -> new Field("bytes_contents", contents.getBytesContentsCount(), 4);
      case FP16, BF16 -> throw new IllegalArgumentException(type + " needs raw_input_contents");
    };
  }

  private static long unsigned(int bits, long most) {
    return within(Integer.toUnsignedLong(bits), 0, most);
  }

  private static long within(long value, long least, long most) {
    if (value < least || value > most) {
      throw new IllegalArgumentException(
          "each element must be " + least + " to " + most + ", was " + value);
    }
    return value;
  }

  static InferTensorContents fromRaw(byte[] bytes, Tensor.Type type) {
    ByteBuffer raw = ByteBuffer.wrap(bytes).order(ByteOrder.LITTLE_ENDIAN);
    InferTensorContents.Builder contents = InferTensorContents.newBuilder();
    while (raw.hasRemaining()) {
      switch (type) {
        case BOOL -> contents.addBoolContents(raw.get() != 0);
        case INT8 -> contents.addIntContents(raw.get());
        case INT16 -> contents.addIntContents(raw.getShort());
        case INT32 -> contents.addIntContents(raw.getInt());
        case INT64 -> contents.addInt64Contents(raw.getLong());
        case UINT8 -> contents.addUintContents(Byte.toUnsignedInt(raw.get()));
        case UINT16 -> contents.addUintContents(Short.toUnsignedInt(raw.getShort()));
        case UINT32 -> contents.addUintContents(raw.getInt());
        case UINT64 -> contents.addUint64Contents(raw.getLong());
        case FP32 -> contents.addFp32Contents(raw.getFloat());
        case FP64 -> contents.addFp64Contents(raw.getDouble());
        case BYTES -> contents.addBytesContents(ByteString.copyFrom(raw, raw.getInt()));
        case FP16, BF16 -> throw new AssertionError(type);
      }
    }
    return contents.build();
  }
}
