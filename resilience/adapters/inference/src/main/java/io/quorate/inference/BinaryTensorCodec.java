package io.quorate.inference;

import io.quorate.resilience.serving.Tensor;
import java.io.ByteArrayOutputStream;
import java.lang.reflect.Array;
import java.nio.ByteBuffer;
import java.nio.ByteOrder;
import java.nio.CharBuffer;
import java.nio.charset.CharsetDecoder;
import java.nio.charset.CoderResult;
import java.nio.charset.StandardCharsets;
import java.util.Arrays;
import java.util.Objects;

/** The binary form of a tensor's elements: little-endian, row-major and without padding. */
final class BinaryTensorCodec {
  private BinaryTensorCodec() {}

  /** The size of an element in bytes; for {@code BYTES}, the size of its length. */
  static int width(Tensor.Type type) {
    return switch (type) {
      case BOOL, INT8, UINT8 -> 1;
      case INT16, UINT16, FP16, BF16 -> 2;
      case INT32, UINT32, FP32, BYTES -> 4;
      case INT64, UINT64, FP64 -> 8;
    };
  }

  static Object array(Tensor.Type type, int count) {
    return switch (type) {
      case BOOL -> new boolean[count];
      case INT8, UINT8 -> new byte[count];
      case INT16, UINT16, FP16, BF16 -> new short[count];
      case INT32, UINT32 -> new int[count];
      case INT64, UINT64 -> new long[count];
      case FP32 -> new float[count];
      case FP64 -> new double[count];
      case BYTES -> new String[count];
    };
  }

  /** Reads all of {@code bytes} as {@code count} elements. */
  static Object read(Tensor.Type type, int count, ByteBuffer bytes) {
    bytes.order(ByteOrder.LITTLE_ENDIAN);
    if (type == Tensor.Type.BYTES) {
      return readTexts(count, bytes);
    }
    long needed = (long) count * width(type);
    if (bytes.remaining() != needed) {
      throw StatusException.invalid(
          "binary data must have " + needed + " bytes for its shape, had " + bytes.remaining());
    }
    Object values = array(type, count);
    if (values instanceof float[] floats) {
      bytes.asFloatBuffer().get(floats);
    } else if (values instanceof double[] doubles) {
      bytes.asDoubleBuffer().get(doubles);
    } else if (values instanceof long[] longs) {
      bytes.asLongBuffer().get(longs);
    } else if (values instanceof int[] ints) {
      bytes.asIntBuffer().get(ints);
    } else if (values instanceof short[] shorts) {
      bytes.asShortBuffer().get(shorts);
    } else if (values instanceof byte[] octets) {
      bytes.get(octets);
    } else {
      boolean[] flags = (boolean[]) values;
      for (int i = 0; i < count; i++) {
        byte flag = bytes.get();
        if (flag != 0 && flag != 1) {
          throw StatusException.invalid("element " + i + " must be 0 or 1, was " + flag);
        }
        flags[i] = flag == 1;
      }
    }
    return values;
  }

  /** Returns texts if all elements are valid UTF-8, and the bytes themselves otherwise. */
  private static Object readTexts(int count, ByteBuffer bytes) {
    byte[][] elements = new byte[count][];
    for (int i = 0; i < count; i++) {
      int length = bytes.remaining() < 4 ? -1 : bytes.getInt();
      if (length < 0 || length > bytes.remaining()) {
        throw StatusException.invalid("element " + i + " ends after the binary data");
      }
      elements[i] = new byte[length];
      bytes.get(elements[i]);
    }
    if (bytes.hasRemaining()) {
      throw StatusException.invalid(bytes.remaining() + " bytes follow its last element");
    }
    if (!Arrays.stream(elements).allMatch(BinaryTensorCodec::isUtf8)) {
      return elements;
    }
    String[] texts = new String[count];
    for (int i = 0; i < count; i++) {
      texts[i] = new String(elements[i], StandardCharsets.UTF_8);
      elements[i] = null;
    }
    return texts;
  }

  static boolean isUtf8(byte[] bytes) {
    CharsetDecoder decoder = StandardCharsets.UTF_8.newDecoder();
    ByteBuffer in = ByteBuffer.wrap(bytes);
    CharBuffer out = CharBuffer.allocate(Math.min(bytes.length, 4096));
    CoderResult result;
    do {
      result = decoder.decode(in, out.clear(), true);
    } while (result.isOverflow());
    return !result.isError();
  }

  static byte[] write(Tensor tensor) {
    Object values = tensor.values();
    if (values instanceof byte[] octets) {
      return octets;
    }
    if (values instanceof Object[] elements) {
      return writeTexts(elements);
    }
    int size = Math.multiplyExact(Array.getLength(values), width(tensor.type()));
    ByteBuffer bytes = ByteBuffer.allocate(size).order(ByteOrder.LITTLE_ENDIAN);
    if (values instanceof float[] floats) {
      bytes.asFloatBuffer().put(floats);
    } else if (values instanceof double[] doubles) {
      bytes.asDoubleBuffer().put(doubles);
    } else if (values instanceof long[] longs) {
      bytes.asLongBuffer().put(longs);
    } else if (values instanceof int[] ints) {
      bytes.asIntBuffer().put(ints);
    } else if (values instanceof short[] shorts) {
      bytes.asShortBuffer().put(shorts);
    } else {
      for (boolean flag : (boolean[]) values) {
        bytes.put((byte) (flag ? 1 : 0));
      }
    }
    return bytes.array();
  }

  private static byte[] writeTexts(Object[] elements) {
    ByteArrayOutputStream out = new ByteArrayOutputStream();
    ByteBuffer length = ByteBuffer.allocate(4).order(ByteOrder.LITTLE_ENDIAN);
    for (Object element : elements) {
      Objects.requireNonNull(element, "element of a BYTES tensor");
      byte[] bytes =
          element instanceof String text ? text.getBytes(StandardCharsets.UTF_8) : (byte[]) element;
      out.writeBytes(length.putInt(0, bytes.length).array());
      out.writeBytes(bytes);
    }
    return out.toByteArray();
  }
}
