package io.quorate.inference;

import io.quorate.resilience.serving.Tensor;
import io.quorate.resilience.serving.Tensors;
import java.nio.ByteBuffer;
import java.util.Arrays;
import java.util.LinkedHashMap;
import java.util.Map;
import java.util.Optional;
import java.util.TreeMap;
import java.util.function.LongConsumer;
import tools.jackson.core.JacksonException;
import tools.jackson.core.JsonParser;
import tools.jackson.core.JsonToken;
import tools.jackson.core.ObjectReadContext;
import tools.jackson.core.json.JsonFactory;

/**
 * Parses one request or response. Every defect ends in a {@link StatusException}, and every size is
 * checked before memory is allocated for it.
 */
final class InferenceMessageReader {
  static final int MAX_TENSORS = 1024;
  static final int MAX_RANK = 16;
  static final int MAX_NAME = 1024;

  /** The memory of a {@code String} without its characters. */
  static final int TEXT_BYTES = 64;

  private final InferenceHttpBody body;
  private final int jsonLength;
  private final String kind;
  private final int maxBytes;
  private final LongConsumer reserve;

  private final TreeMap<String, Tensor> tensors = new TreeMap<>();
  private final Map<String, Optional<Boolean>> outputs = new LinkedHashMap<>();
  private Optional<String> id = Optional.empty();
  private long timeoutMicros;
  private boolean isBinary;
  private long tensorBytes;
  private boolean hasTexts;

  /** The offset of the next binary tensor. */
  private int binaryAt;

  /** The fields of one tensor, which may come in any order. */
  private static final class Fields {
    String name;
    Tensor.Type type;
    long[] shape;
    Object values;
    long binarySize = -1;

    /**
     * The offset of texts, or of data that came before the type or the shape; -1 if there is none.
     */
    int dataAt = -1;
  }

  private InferenceMessageReader(
      InferenceHttpBody body, String kind, int maxBytes, LongConsumer reserve) {
    this.body = body;
    this.jsonLength = body.jsonLength() < 0 ? body.length() : body.jsonLength();
    this.binaryAt = jsonLength;
    this.kind = kind;
    this.maxBytes = maxBytes;
    this.reserve = reserve;
  }

  /**
   * Reads a request.
   *
   * @param maxBytes the limit for the memory of all tensors
   * @param reserve called before each allocation with its size; throws to refuse it
   */
  static InferenceMessage request(InferenceHttpBody body, int maxBytes, LongConsumer reserve) {
    return new InferenceMessageReader(body, "input", maxBytes, reserve).read();
  }

  static InferenceMessage response(InferenceHttpBody body, int maxBytes) {
    return new InferenceMessageReader(body, "output", maxBytes, bytes -> {}).read();
  }

  private InferenceMessage read() {
    if (jsonLength > body.length()) {
      throw StatusException.invalid(
          InferenceHttpBody.JSON_LENGTH
              + " must be at most "
              + body.length()
              + ", was "
              + jsonLength);
    }
    // The parser would take these bytes for the start of UTF-16 or UTF-32.
    for (int i = 0; i < Math.min(4, jsonLength); i++) {
      if (body.bytes()[i] == 0 || (body.bytes()[i] & 0xFE) == 0xFE) {
        throw StatusException.invalid("the body must begin with JSON in UTF-8");
      }
    }
    try (JsonParser json =
        InferenceJson.FACTORY.createParser(
            ObjectReadContext.empty(), body.bytes(), 0, jsonLength)) {
      json.nextToken();
      readMessage(json);
      if (json.nextToken() != null) {
        throw StatusException.invalid(
            "data follows the JSON object; binary tensors need " + InferenceHttpBody.JSON_LENGTH);
      }
    } catch (JacksonException e) {
      throw StatusException.invalid("invalid JSON: " + e.getOriginalMessage());
    }
    if (tensors.isEmpty() && kind.equals("input")) {
      throw StatusException.invalid("inputs must have at least one tensor");
    }
    if (binaryAt != body.length()) {
      throw StatusException.invalid(
          (body.length() - binaryAt) + " bytes follow the last binary " + kind);
    }
    return new InferenceMessage(id, new Tensors(tensors), timeoutMicros, isBinary, outputs);
  }

  private void readMessage(JsonParser json) {
    expect(json, JsonToken.START_OBJECT, "the body", "an object");
    boolean hasTensors = false;
    for (String field = nextField(json); field != null; field = nextField(json)) {
      if (field.equals(kind.equals("input") ? "inputs" : "outputs")) {
        hasTensors = true;
        expect(json, JsonToken.START_ARRAY, field, "an array");
        while (json.nextToken() != JsonToken.END_ARRAY) {
          readTensor(json);
        }
      } else if (field.equals("outputs")) {
        expect(json, JsonToken.START_ARRAY, field, "an array");
        while (json.nextToken() != JsonToken.END_ARRAY) {
          readWantedOutput(json);
        }
      } else if (field.equals("id")) {
        id = Optional.of(text(json, "id"));
      } else if (field.equals("parameters") && kind.equals("input")) {
        readParameters(json);
      } else {
        json.skipChildren();
      }
    }
    if (!hasTensors) {
      throw StatusException.invalid("the body must have the field " + kind + "s");
    }
  }

  /** Moves to the value of the next field that is not null; returns null at the object's end. */
  private static String nextField(JsonParser json) {
    String field = json.nextName();
    while (field != null && json.nextToken() == JsonToken.VALUE_NULL) {
      field = json.nextName();
    }
    return field;
  }

  private void readParameters(JsonParser json) {
    expect(json, JsonToken.START_OBJECT, "parameters", "an object");
    for (String field = nextField(json); field != null; field = nextField(json)) {
      switch (field) {
        case "timeout" -> timeoutMicros = size(json, field);
        case "binary_data_output" -> isBinary = flag(json, field);
        default -> json.skipChildren();
      }
    }
  }

  private void readWantedOutput(JsonParser json) {
    expect(json, JsonToken.START_OBJECT, "each output", "an object");
    String name = null;
    Optional<Boolean> binary = Optional.empty();
    for (String field = nextField(json); field != null; field = nextField(json)) {
      if (field.equals("name")) {
        name = text(json, "the name of an output");
      } else if (field.equals("parameters")) {
        expect(json, JsonToken.START_OBJECT, "the parameters of an output", "an object");
        for (String key = nextField(json); key != null; key = nextField(json)) {
          if (key.equals("binary_data")) {
            binary = Optional.of(flag(json, key));
          } else {
            skipParameter(json, key);
          }
        }
      } else {
        json.skipChildren();
      }
    }
    if (name == null || outputs.size() == MAX_TENSORS) {
      throw StatusException.invalid(
          "outputs must be at most " + MAX_TENSORS + ", each with a name");
    }
    outputs.put(name, binary);
  }

  /**
   * Ignoring these extensions of Triton would give the client a different answer than it expects.
   */
  private static void skipParameter(JsonParser json, String key) {
    if (key.equals("shared_memory_region")
        || (key.equals("classification") && size(json, key) > 0)) {
      throw StatusException.invalid("the parameter " + key + " is not supported");
    }
    json.skipChildren();
  }

  private void readTensor(JsonParser json) {
    expect(json, JsonToken.START_OBJECT, "each " + kind, "an object");
    int start = (int) json.currentTokenLocation().getByteOffset();
    Fields fields = new Fields();
    try {
      for (String field = nextField(json); field != null; field = nextField(json)) {
        readField(json, field, fields);
      }
      if (fields.name == null || fields.type == null || fields.shape == null) {
        throw StatusException.invalid("name, datatype and shape are required");
      }
      if (tensors.size() == MAX_TENSORS || tensors.containsKey(fields.name)) {
        throw StatusException.invalid(
            "tensors must be at most " + MAX_TENSORS + ", with different names");
      }
      tensors.put(fields.name, Tensor.typed(fields.type, values(fields), fields.shape));
    } catch (StatusException e) {
      String name = fields.name == null ? nameAt(start) : fields.name;
      throw new StatusException(
          e.status, kind + " " + StatusException.quote(name) + ": " + e.getMessage());
    }
  }

  /** Finds the name of a tensor whose defect comes before its name. */
  private String nameAt(int start) {
    try (JsonParser json = parserAt(InferenceJson.FACTORY, start)) {
      for (String field = nextField(json); field != null; field = nextField(json)) {
        if (field.equals("name") && json.currentToken() == JsonToken.VALUE_STRING) {
          return json.getString();
        }
        json.skipChildren();
      }
      return "number " + tensors.size();
    }
  }

  private JsonParser parserAt(JsonFactory dialect, int offset) {
    JsonParser json =
        dialect.createParser(ObjectReadContext.empty(), body.bytes(), offset, jsonLength - offset);
    json.nextToken();
    return json;
  }

  private void readField(JsonParser json, String field, Fields fields) {
    switch (field) {
      case "name" -> fields.name = text(json, field);
      case "datatype" -> {
        requireFirst(fields.type == null, field);
        fields.type = type(text(json, field));
      }
      case "shape" -> {
        requireFirst(fields.shape == null, field);
        fields.shape = shape(json);
      }
      case "parameters" -> {
        expect(json, JsonToken.START_OBJECT, field, "an object");
        for (String key = nextField(json); key != null; key = nextField(json)) {
          if (key.equals("binary_data_size")) {
            fields.binarySize = size(json, key);
          } else {
            skipParameter(json, key);
          }
        }
      }
      case "data" -> {
        requireFirst(fields.values == null && fields.dataAt < 0, field);
        expect(json, JsonToken.START_ARRAY, field, "an array");
        if (fields.type != null && fields.type != Tensor.Type.BYTES && fields.shape != null) {
          fields.values = readData(json, fields);
        } else {
          fields.dataAt = (int) json.currentTokenLocation().getByteOffset();
          json.skipChildren();
        }
      }
      default -> json.skipChildren();
    }
  }

  private static void requireFirst(boolean isFirst, String field) {
    if (!isFirst) {
      throw StatusException.invalid(field + " appears twice");
    }
  }

  private Object values(Fields fields) {
    if ((fields.values != null || fields.dataAt >= 0) == (fields.binarySize >= 0)) {
      throw StatusException.invalid("either data or binary_data_size is required, not both");
    }
    if (fields.dataAt >= 0) {
      try (JsonParser json =
          parserAt(
              fields.type == Tensor.Type.BYTES ? InferenceJson.TEXTS : InferenceJson.FACTORY,
              fields.dataAt)) {
        return readData(json, fields);
      } catch (OutOfMemoryError e) {
        // The parser copies a text several times. A small request is not the cause, and may be
        // retried.
        throw new StatusException(
            jsonLength > Runtime.getRuntime().maxMemory() / 16 ? 413 : 503,
            "the data does not fit into the server's heap; send less, or as binary data");
      }
    }
    if (fields.values != null) {
      return fields.values;
    }
    if (fields.binarySize > body.length() - binaryAt) {
      throw StatusException.invalid(
          "binary_data_size must be at most the remaining "
              + (body.length() - binaryAt)
              + " bytes, was "
              + fields.binarySize);
    }
    int size = (int) fields.binarySize;
    binaryAt += size;
    return BinaryTensorCodec.read(
        fields.type, reserved(fields, size), ByteBuffer.wrap(body.bytes(), binaryAt - size, size));
  }

  private Object readData(JsonParser json, Fields fields) {
    return JsonTensorCodec.read(json, fields.type, fields.shape, reserved(fields, jsonLength));
  }

  /** Reserves the memory of a tensor, and returns the number of its elements. */
  private int reserved(Fields fields, int availableBytes) {
    long count = 1;
    for (long dimension : fields.shape) {
      count *= dimension;
    }
    if (count > availableBytes) {
      throw StatusException.invalid(
          "the shape "
              + Arrays.toString(fields.shape)
              + " needs "
              + count
              + " elements, more than were sent");
    }
    long bytes =
        count
            * (fields.type == Tensor.Type.BYTES
                ? TEXT_BYTES
                : BinaryTensorCodec.width(fields.type));
    tensorBytes += bytes;
    if (tensorBytes > maxBytes) {
      throw new StatusException(
          413, "all tensors must take at most " + maxBytes + " bytes in memory");
    }
    reserve.accept(bytes);
    if (fields.type == Tensor.Type.BYTES && !hasTexts) {
      // The characters of all texts together, at two bytes each.
      hasTexts = true;
      reserve.accept(2L * body.length());
    }
    return (int) count;
  }

  private static long[] shape(JsonParser json) {
    expect(json, JsonToken.START_ARRAY, "shape", "an array");
    long[] shape = new long[MAX_RANK];
    int rank = 0;
    double extent = 1;
    while (json.nextToken() != JsonToken.END_ARRAY) {
      long dimension = size(json, "each dimension");
      extent *= (double) Math.max(1, dimension);
      if (rank == MAX_RANK || extent > Integer.MAX_VALUE) {
        throw StatusException.invalid(
            "shape must have at most " + MAX_RANK + " dimensions and fewer than 2^31 elements");
      }
      shape[rank++] = dimension;
    }
    return Arrays.copyOf(shape, rank);
  }

  static Tensor.Type type(String name) {
    try {
      return Tensor.Type.valueOf(name);
    } catch (IllegalArgumentException unknown) {
      throw StatusException.invalid(
          "datatype must be one of "
              + Arrays.toString(Tensor.Type.values())
              + ", was "
              + StatusException.quote(name));
    }
  }

  private static String text(JsonParser json, String field) {
    if (json.currentToken() != JsonToken.VALUE_STRING || json.getStringLength() > MAX_NAME) {
      throw wrong(json, field, "a text of at most " + MAX_NAME + " characters");
    }
    return json.getString();
  }

  private static long size(JsonParser json, String field) {
    if (json.currentToken() != JsonToken.VALUE_NUMBER_INT
        || json.getNumberType() == JsonParser.NumberType.BIG_INTEGER
        || json.getLongValue() < 0) {
      throw wrong(json, field, "an integer from 0 to 2^63 - 1");
    }
    return json.getLongValue();
  }

  private static boolean flag(JsonParser json, String field) {
    if (!json.currentToken().isBoolean()) {
      throw wrong(json, field, "true or false");
    }
    return json.getBooleanValue();
  }

  private static void expect(JsonParser json, JsonToken token, String field, String wanted) {
    if (json.currentToken() != token) {
      throw wrong(json, field, wanted);
    }
  }

  private static StatusException wrong(JsonParser json, String field, String wanted) {
    String found = json.currentToken() == null ? "empty" : StatusException.quote(json.getString());
    return StatusException.invalid(field + " must be " + wanted + ", was " + found);
  }
}
