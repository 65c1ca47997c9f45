package io.quorate.onnx;

import ai.onnxruntime.OnnxJavaType;
import ai.onnxruntime.OnnxTensor;
import ai.onnxruntime.OrtEnvironment;
import ai.onnxruntime.OrtException;
import ai.onnxruntime.TensorInfo;
import ai.onnxruntime.TensorInfo.OnnxTensorType;
import io.quorate.resilience.serving.Tensor;
import java.nio.Buffer;
import java.nio.ByteBuffer;
import java.nio.DoubleBuffer;
import java.nio.FloatBuffer;
import java.nio.IntBuffer;
import java.nio.LongBuffer;
import java.nio.ShortBuffer;
import java.util.Arrays;
import java.util.EnumSet;
import java.util.Locale;
import java.util.Set;

/** Converts between the library's tensors and those of ONNX Runtime. */
final class OrtTensorConverter {
  private static final Set<OnnxTensorType> UNSIGNED =
      EnumSet.of(
          OnnxTensorType.ONNX_TENSOR_ELEMENT_DATA_TYPE_UINT16,
          OnnxTensorType.ONNX_TENSOR_ELEMENT_DATA_TYPE_UINT32,
          OnnxTensorType.ONNX_TENSOR_ELEMENT_DATA_TYPE_UINT64);

  private OrtTensorConverter() {}

  static Tensor.Type typeOf(TensorInfo info) {
    return switch (info.onnxType) {
      case ONNX_TENSOR_ELEMENT_DATA_TYPE_UINT16 -> Tensor.Type.UINT16;
      case ONNX_TENSOR_ELEMENT_DATA_TYPE_UINT32 -> Tensor.Type.UINT32;
      case ONNX_TENSOR_ELEMENT_DATA_TYPE_UINT64 -> Tensor.Type.UINT64;
      default ->
          switch (info.type) {
            case FLOAT -> Tensor.Type.FP32;
            case DOUBLE -> Tensor.Type.FP64;
            case FLOAT16 -> Tensor.Type.FP16;
            case BFLOAT16 -> Tensor.Type.BF16;
            case INT8 -> Tensor.Type.INT8;
            case UINT8 -> Tensor.Type.UINT8;
            case INT16 -> Tensor.Type.INT16;
            case INT32 -> Tensor.Type.INT32;
            case INT64 -> Tensor.Type.INT64;
            case BOOL -> Tensor.Type.BOOL;
            case STRING -> Tensor.Type.BYTES;
            default -> throw new IllegalArgumentException("unsupported type of a tensor: " + info);
          };
    };
  }

  /** The runtime reports these types as signed ones, and then refuses signed inputs. */
  static void requireCreatable(String input, TensorInfo info) {
    if (UNSIGNED.contains(info.onnxType)) {
      throw new IllegalArgumentException(
          "input "
              + input
              + " has unsigned integers of more than 8 bits, which ONNX Runtime for Java cannot"
              + " create; export it with signed ones.");
    }
  }

  static String text(TensorInfo info) {
    return info.type.name().toLowerCase(Locale.ROOT)
        + Arrays.toString(info.getShape()).replace("-1", "any");
  }

  static OnnxTensor toOrt(OrtEnvironment runtime, Tensor tensor, OnnxJavaType type)
      throws OrtException {
    long[] shape = tensor.shape();
    Object values = tensor.values();
    if (values instanceof float[] floats) {
      return OnnxTensor.createTensor(runtime, FloatBuffer.wrap(floats), shape);
    }
    if (values instanceof double[] doubles) {
      return OnnxTensor.createTensor(runtime, DoubleBuffer.wrap(doubles), shape);
    }
    if (values instanceof long[] longs) {
      return OnnxTensor.createTensor(runtime, LongBuffer.wrap(longs), shape);
    }
    if (values instanceof int[] ints) {
      return OnnxTensor.createTensor(runtime, IntBuffer.wrap(ints), shape);
    }
    if (values instanceof short[] shorts) {
      return OnnxTensor.createTensor(runtime, ShortBuffer.wrap(shorts), shape, type);
    }
    if (values instanceof byte[] bytes) {
      return OnnxTensor.createTensor(runtime, ByteBuffer.wrap(bytes), shape, type);
    }
    if (values instanceof boolean[] flags) {
      byte[] bytes = new byte[flags.length];
      for (int i = 0; i < flags.length; i++) {
        bytes[i] = (byte) (flags[i] ? 1 : 0);
      }
      return OnnxTensor.createTensor(runtime, ByteBuffer.wrap(bytes), shape, type);
    }
    if (values instanceof String[] texts) {
      return OnnxTensor.createTensor(runtime, texts, shape);
    }
    throw new AssertionError("unhandled " + tensor);
  }

  /** Converts an output; 16-bit floats become {@code float[]} unless {@code keepsHalves} is set. */
  static Tensor fromOrt(OnnxTensor tensor, boolean keepsHalves) throws OrtException {
    TensorInfo info = tensor.getInfo();
    Tensor.Type type = typeOf(info);
    boolean isHalf = type == Tensor.Type.FP16 || type == Tensor.Type.BF16;
    if (isHalf && keepsHalves) {
      return Tensor.typed(type, shorts(tensor), info.getShape());
    }
    Object elements =
        switch (info.type) {
          case FLOAT, FLOAT16, BFLOAT16 -> {
            FloatBuffer floats = tensor.getFloatBuffer();
            float[] values = new float[floats.remaining()];
            floats.get(values);
            yield values;
          }
          case DOUBLE -> {
            DoubleBuffer doubles = tensor.getDoubleBuffer();
            double[] values = new double[doubles.remaining()];
            doubles.get(values);
            yield values;
          }
          case INT64 -> {
            LongBuffer longs = tensor.getLongBuffer();
            long[] values = new long[longs.remaining()];
            longs.get(values);
            yield values;
          }
          case INT32 -> {
            IntBuffer ints = tensor.getIntBuffer();
            int[] values = new int[ints.remaining()];
            ints.get(values);
            yield values;
          }
          case INT16 -> shorts(tensor);
          case INT8, UINT8 -> bytes(tensor);
          case BOOL -> {
            byte[] bytes = bytes(tensor);
            boolean[] values = new boolean[bytes.length];
            for (int i = 0; i < bytes.length; i++) {
              values[i] = bytes[i] != 0;
            }
            yield values;
          }
          case STRING -> flat(tensor.getValue());
          default -> throw new IllegalArgumentException("unknown type of an output: " + info);
        };
    Tensor plain = Tensor.of(elements, info.getShape());
    return isHalf || plain.type() == type ? plain : Tensor.typed(type, elements, info.getShape());
  }

  private static short[] shorts(OnnxTensor tensor) {
    ShortBuffer buffer = tensor.getShortBuffer();
    short[] values = new short[buffer.remaining()];
    buffer.get(values);
    return values;
  }

  private static byte[] bytes(OnnxTensor tensor) {
    ByteBuffer buffer = tensor.getByteBuffer();
    byte[] values = new byte[((Buffer) buffer).remaining()];
    buffer.get(values);
    return values;
  }

  private static String[] flat(Object texts) {
    return texts instanceof Object[] nested && !(texts instanceof String[])
        ? Arrays.stream(nested).flatMap(part -> Arrays.stream(flat(part))).toArray(String[]::new)
        : texts instanceof String[] row ? row : new String[] {String.valueOf(texts)};
  }
}
