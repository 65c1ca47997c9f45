package io.quorate.inference;

import io.quorate.resilience.serving.Signature;
import io.quorate.resilience.serving.Tensor;
import java.util.List;
import java.util.Objects;
import tools.jackson.core.JsonGenerator;

/** Writes the metadata of the server and of a model, and a model's configuration for Triton. */
final class JsonMetadataWriter {
  private JsonMetadataWriter() {}

  static InferenceHttpResponse server(boolean hasRepository) {
    String version = JsonMetadataWriter.class.getPackage().getImplementationVersion();
    return InferenceHttpResponse.of(
        200,
        json -> {
          json.writeStringProperty("name", "quorate");
          json.writeStringProperty("version", Objects.requireNonNullElse(version, "unknown"));
          json.writeArrayPropertyStart("extensions");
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
          json.writeStringProperty("name", model);
          json.writeArrayPropertyStart("versions");
          for (String version : versions) {
            json.writeString(version);
          }
          json.writeEndArray();
          json.writeStringProperty("platform", signature.platform());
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
          json.writeStringProperty("name", model);
          json.writeStringProperty("platform", signature.platform());
          json.writeNumberProperty("max_batch_size", 0);
          write(json, "input", signature.inputs(), true);
          write(json, "output", signature.outputs(), true);
        });
  }

  private static void write(
      JsonGenerator json, String field, List<Signature.Port> ports, boolean isConfig) {
    json.writeArrayPropertyStart(field);
    for (Signature.Port port : ports) {
      json.writeStartObject();
      json.writeStringProperty("name", port.name());
      if (isConfig) {
        json.writeStringProperty(
            "data_type", port.type() == Tensor.Type.BYTES ? "TYPE_STRING" : "TYPE_" + port.type());
        if (field.equals("input")) {
          json.writeStringProperty("format", "FORMAT_NONE");
        }
      } else {
        json.writeStringProperty("datatype", port.type().name());
      }
      json.writeArrayPropertyStart(isConfig ? "dims" : "shape");
      for (long dimension : port.shape()) {
        json.writeNumber(dimension);
      }
      json.writeEndArray();
      json.writeEndObject();
    }
    json.writeEndArray();
  }
}
