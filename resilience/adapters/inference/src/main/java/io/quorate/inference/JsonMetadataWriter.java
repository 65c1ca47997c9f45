package io.quorate.inference;

import com.fasterxml.jackson.core.JsonGenerator;
import io.quorate.resilience.serving.Signature;
import io.quorate.resilience.serving.Tensor;
import java.io.IOException;
import java.util.List;
import java.util.Objects;

/** Writes the metadata of the server and of a model, and a model's configuration for Triton. */
final class JsonMetadataWriter {
  private JsonMetadataWriter() {}

  static InferenceHttpResponse server(boolean hasRepository) {
    String version = JsonMetadataWriter.class.getPackage().getImplementationVersion();
    return InferenceHttpResponse.of(
        200,
        json -> {
          json.writeStringField("name", "quorate");
          json.writeStringField("version", Objects.requireNonNullElse(version, "unknown"));
          json.writeArrayFieldStart("extensions");
          json.writeString("binary_tensor_data");
          json.writeString("model_configuration");
          if (hasRepository) {
            json.writeString("model_repository");
          }
          json.writeEndArray();
        });
  }

  static InferenceHttpResponse metadata(String model, List<String> versions, Signature signature) {
    return InferenceHttpResponse.of(
        200,
        json -> {
          json.writeStringField("name", model);
          json.writeArrayFieldStart("versions");
          for (String version : versions) {
            json.writeString(version);
          }
          json.writeEndArray();
          json.writeStringField("platform", signature.platform());
          write(json, "inputs", signature.inputs(), false);
          write(json, "outputs", signature.outputs(), false);
        });
  }

  /**
   * The dimensions include the rows, as in the metadata. Triton expresses that by a {@code
   * max_batch_size} of 0; requests are still computed in batches.
   */
  static InferenceHttpResponse config(String model, Signature signature) {
    return InferenceHttpResponse.of(
        200,
        json -> {
          json.writeStringField("name", model);
          json.writeStringField("platform", signature.platform());
          json.writeNumberField("max_batch_size", 0);
          write(json, "input", signature.inputs(), true);
          write(json, "output", signature.outputs(), true);
        });
  }

  private static void write(
      JsonGenerator json, String field, List<Signature.Port> ports, boolean isConfig)
      throws IOException {
    json.writeArrayFieldStart(field);
    for (Signature.Port port : ports) {
      json.writeStartObject();
      json.writeStringField("name", port.name());
      if (isConfig) {
        json.writeStringField(
            "data_type", port.type() == Tensor.Type.BYTES ? "TYPE_STRING" : "TYPE_" + port.type());
        if (field.equals("input")) {
          json.writeStringField("format", "FORMAT_NONE");
        }
      } else {
        json.writeStringField("datatype", port.type().name());
      }
      json.writeArrayFieldStart(isConfig ? "dims" : "shape");
      for (long dimension : port.shape()) {
        json.writeNumber(dimension);
      }
      json.writeEndArray();
      json.writeEndObject();
    }
    json.writeEndArray();
  }
}
