package io.quorate.inference;

import io.quorate.resilience.serving.Tensor;
import java.lang.reflect.Array;
import java.math.BigInteger;
import java.nio.charset.StandardCharsets;
import java.util.Arrays;
import java.util.Objects;
import java.util.Set;
import tools.jackson.core.JsonGenerator;
import tools.jackson.core.JsonParser;
import tools.jackson.core.JsonToken;

/** The JSON form of a tensor's elements: an array that is flat, or nested like the shape. */
final class JsonTensorCodec {
  private static final Set<String> NOT_FINITE = Set.of("NaN", "Infinity", "-Infinity");

  private final JsonParser json;
  private final Tensor.Type type;
  private final long[] shape;
  private final Object values;
  private int next;

  private JsonTensorCodec(JsonParser json, Tensor.Type type, long[] shape, int count) {
    this.json = json;
    this.type = type;
    this.shape = shape;
    this.values = BinaryTensorCodec.array(type, count);
  }

  /** Reads the array that begins at the parser's token; {@code count} is the size of the shape. */
  static Object read(JsonParser json, Tensor.Type type, long[] shape, int count) {
    JsonTensorCodec reader = new JsonTensorCodec(json, type, shape, count);
    if (json.nextToken() == JsonToken.START_ARRAY && shape.length > 1) {
      reader.readArray(0, shape[0]);
    } else {
      reader.readArray(shape.length, count);
    }
    return reader.values;
  }

  /** Reads the rest of an array from its first token. */
  private void readArray(int dimension, long length) {
    long found = 0;
    for (JsonToken token = json.currentToken();
        token != JsonToken.END_ARRAY;
        token = json.nextToken()) {
      if (found++ == length) {
        throw wrongLength(length, "more");
      }
      if (dimension + 1 >= shape.length) {
        readElement(token);
      } else if (token == JsonToken.START_ARRAY) {
        json.nextToken();
        readArray(dimension + 1, shape[dimension + 1]);
      } else {
        throw StatusException.invalid(
            "data must be flat or nested like the shape " + Arrays.toString(shape));
      }
    }
    if (found != length) {
      throw wrongLength(length, String.valueOf(found));
    }
  }

  private StatusException wrongLength(long length, String found) {
    return StatusException.invalid(
        "data must have "
            + length
            + " elements for the shape "
            + Arrays.toString(shape)
            + ", had "
            + found);
  }

  private void readElement(JsonToken token) {
    switch (type) {
      case BOOL -> {
        require(token.isBoolean());
        ((boolean[]) values)[next] = token == JsonToken.VALUE_TRUE;
      }
      case BYTES -> {
        require(token == JsonToken.VALUE_STRING);
        ((String[]) values)[next] = json.getString();
      }
      case INT8 -> ((byte[]) values)[next] = (byte) integer(Byte.MIN_VALUE, Byte.MAX_VALUE);
      case UINT8 -> ((byte[]) values)[next] = (byte) integer(0, 0xFF);
      case INT16 -> ((short[]) values)[next] = (short) integer(Short.MIN_VALUE, Short.MAX_VALUE);
      case UINT16 -> ((short[]) values)[next] = (short) integer(0, 0xFFFF);
      case INT32 -> ((int[]) values)[next] = (int) integer(Integer.MIN_VALUE, Integer.MAX_VALUE);
      case UINT32 -> ((int[]) values)[next] = (int) integer(0, 0xFFFF_FFFFL);
      case INT64 -> ((long[]) values)[next] = integer(Long.MIN_VALUE, Long.MAX_VALUE);
      case UINT64 -> {
        require(token == JsonToken.VALUE_NUMBER_INT);
        BigInteger value = json.getBigIntegerValue();
        require(value.signum() >= 0 && value.bitLength() <= 64);
        ((long[]) values)[next] = value.longValue();
      }
      case FP16, BF16 -> {
        short bits = HalfFloatConverter.bits(type, number());
        requireNoOverflow(HalfFloatConverter.value(type, bits));
        ((short[]) values)[next] = bits;
      }
      case FP32 -> {
        float value = (float) number();
        requireNoOverflow(value);
        ((float[]) values)[next] = value;
      }
      case FP64 -> {
        double value = number();
        requireNoOverflow(value);
        ((double[]) values)[next] = value;
      }
    }
    next++;
  }

  private long integer(long least, long most) {
    require(
        json.currentToken() == JsonToken.VALUE_NUMBER_INT
            && json.getNumberType() != JsonParser.NumberType.BIG_INTEGER);
    long value = json.getLongValue();
    require(value >= least && value <= most);
    return value;
  }

  private double number() {
    // JavaScript and pandas write NaN, which marks a missing feature, as null.
    if (json.currentToken() == JsonToken.VALUE_NULL) {
      return Double.NaN;
    }
    if (json.currentToken() == JsonToken.VALUE_STRING && NOT_FINITE.contains(json.getString())) {
      return Double.parseDouble(json.getString());
    }
    require(json.currentToken().isNumeric());
    return json.getDoubleValue();
  }

  private void requireNoOverflow(double value) {
    require(!Double.isInfinite(value) || json.getString().contains("I"));
  }

  private void require(boolean isValid) {
    if (!isValid) {
      throw StatusException.invalid(
          "element "
              + next
              + " must be "
              + type
              + ", was "
              + StatusException.quote(json.getString()));
    }
  }

  /** Writes a flat array. */
  static void write(JsonGenerator json, String name, Tensor tensor) {
    Object values = tensor.values();
    json.writeStartArray();
    for (int i = 0, count = Array.getLength(values); i < count; i++) {
      switch (tensor.type()) {
        case BOOL -> json.writeBoolean(((boolean[]) values)[i]);
        case INT8 -> json.writeNumber(((byte[]) values)[i]);
        case UINT8 -> json.writeNumber(Byte.toUnsignedInt(((byte[]) values)[i]));
        case INT16 -> json.writeNumber(((short[]) values)[i]);
        case UINT16 -> json.writeNumber(Short.toUnsignedInt(((short[]) values)[i]));
        case INT32 -> json.writeNumber(((int[]) values)[i]);
        case UINT32 -> json.writeNumber(Integer.toUnsignedLong(((int[]) values)[i]));
        case INT64 -> json.writeNumber(((long[]) values)[i]);
        case UINT64 -> json.writeNumber(Long.toUnsignedString(((long[]) values)[i]));
        case FP16, BF16 ->
            json.writeNumber(HalfFloatConverter.value(tensor.type(), ((short[]) values)[i]));
        case FP32 -> json.writeNumber(((float[]) values)[i]);
        case FP64 -> json.writeNumber(((double[]) values)[i]);
        case BYTES -> json.writeString(text(name, ((Object[]) values)[i]));
      }
    }
    json.writeEndArray();
  }

  private static String text(String name, Object element) {
    if (!(element instanceof byte[] bytes)) {
      return (String) Objects.requireNonNull(element, "element of a BYTES tensor");
    }
    if (!BinaryTensorCodec.isUtf8(bytes)) {
      throw StatusException.invalid(
          "tensor " + name + " is not UTF-8, so JSON cannot carry it; use binary data");
    }
    return new String(bytes, StandardCharsets.UTF_8);
  }
}
