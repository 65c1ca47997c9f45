package io.quorate.inference;

import io.quorate.resilience.serving.Tensor;
import io.quorate.resilience.serving.Tensors;
import java.nio.ByteBuffer;
import java.util.ArrayList;
import java.util.List;
import java.util.Map;
import java.util.Optional;
import java.util.Set;
import tools.jackson.core.JsonGenerator;

/** Encodes one request or response. */
final class InferenceMessageWriter {
  /** A growing buffer briefly takes three times its content. */
  private static final long MAX_JSON_BYTES =
      Math.min(1 << 30, Runtime.getRuntime().maxMemory() / 8);

  private final List<byte[]> binary = new ArrayList<>();

  private InferenceMessageWriter() {}

  /**
   * Encodes a request for all outputs.
   *
   * @param timeoutMicros 0 for none
   */
  static InferenceHttpBody request(Tensors inputs, boolean isBinary, long timeoutMicros) {
    InferenceMessageWriter writer = new InferenceMessageWriter();
    return writer.withBinary(
        InferenceJson.object(json -> {
          json.writeArrayPropertyStart("inputs");
          for (Map.Entry<String, Tensor> input : inputs.byName().entrySet()) {
            writer.write(json, input.getKey(), input.getValue(), isBinary);
          }
          json.writeEndArray();
          if (isBinary || timeoutMicros > 0) {
            json.writeObjectPropertyStart("parameters");
            if (timeoutMicros > 0) {
              json.writeNumberProperty("timeout", timeoutMicros);
            }
            if (isBinary) {
              json.writeBooleanProperty("binary_data_output", true);
            }
            json.writeEndObject();
          }
        }));
  }

  /** Encodes the outputs that {@code request} asks for. */
  static InferenceHttpBody response(
      String model, String version, InferenceMessage request, Tensors outputs) {
    return response(model, new ModelSource.Answer<>(version, outputs), request);
  }

  /** The same with the answer's receipt, if it has one. */
  static InferenceHttpBody response(
      String model, ModelSource.Answer<Tensors> answer, InferenceMessage request) {
    Tensors outputs = answer.value();
    InferenceMessageWriter writer = new InferenceMessageWriter();
    Set<String> all = outputs.byName().keySet();
    return writer.withBinary(
        InferenceJson.response(
            MAX_JSON_BYTES,
            json -> {
              json.writeStringProperty("model_name", model);
              json.writeStringProperty("model_version", answer.version());
              if (!answer.receipt().isEmpty()) {
                json.writeObjectPropertyStart("parameters");
                json.writeStringProperty("receipt", answer.receipt());
                json.writeEndObject();
              }
              if (request.id().isPresent()) {
                json.writeStringProperty("id", request.id().get());
              }
              json.writeArrayPropertyStart("outputs");
              for (String name : request.outputs().isEmpty() ? all : request.outputs().keySet()) {
                if (!all.contains(name)) {
                  throw StatusException.invalid(
                      "output must be one of " + all + ", was " + StatusException.quote(name));
                }
                Optional<Boolean> isBinary = request.outputs().getOrDefault(name, Optional.empty());
                writer.write(json, name, outputs.get(name), isBinary.orElse(request.isBinary()));
              }
              json.writeEndArray();
            }));
  }

  private void write(JsonGenerator json, String name, Tensor tensor, boolean isBinary) {
    long[] shape = tensor.shape();
    json.writeStartObject();
    json.writeStringProperty("name", name);
    json.writeName("shape");
    json.writeArray(shape, 0, shape.length);
    json.writeStringProperty("datatype", tensor.type().name());
    if (isBinary) {
      byte[] bytes = BinaryTensorCodec.write(tensor);
      binary.add(bytes);
      json.writeObjectPropertyStart("parameters");
      json.writeNumberProperty("binary_data_size", bytes.length);
      json.writeEndObject();
    } else {
      json.writeName("data");
      JsonTensorCodec.write(json, name, tensor);
    }
    json.writeEndObject();
  }

  private InferenceHttpBody withBinary(InferenceHttpBody json) {
    if (binary.isEmpty()) {
      return json;
    }
    int length = json.length();
    for (byte[] bytes : binary) {
      length = Math.addExact(length, bytes.length);
    }
    ByteBuffer all = ByteBuffer.allocate(length).put(json.bytes());
    binary.forEach(all::put);
    return new InferenceHttpBody(all.array(), length, json.length());
  }
}
