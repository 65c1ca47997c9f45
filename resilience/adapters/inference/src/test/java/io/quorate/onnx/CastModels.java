package io.quorate.onnx;

import io.quorate.resilience.serving.Tensor;
import java.util.List;

/** Writes ONNX models that convert their input {@code x} to another type. */
public final class CastModels {
  private static final List<String> ONNX_TYPES =
      List.of(
          "", "FP32", "UINT8", "INT8", "UINT16", "INT16", "INT32", "INT64", "BYTES", "BOOL", "FP16",
          "FP64", "UINT32", "UINT64", "", "", "BF16");

  private CastModels() {}

  /** A model whose output {@code y} is {@code x}, of the shape [any, 3], as the type {@code to}. */
  public static byte[] cast(Tensor.Type from, Tensor.Type to) {
    OnnxProtoBuilder node =
        new OnnxProtoBuilder().text(1, "x").text(2, "y").text(4, from == to ? "Identity" : "Cast");
    if (from != to) {
      node.message(
          5,
          new OnnxProtoBuilder()
              .text(1, "to")
              .number(3, ONNX_TYPES.indexOf(to.name()))
              .number(20, 2));
    }
    OnnxProtoBuilder graph =
        new OnnxProtoBuilder()
            .message(1, node)
            .text(2, "cast")
            .message(11, value("x", from))
            .message(12, value("y", to));
    return new OnnxProtoBuilder()
        .number(1, 8)
        .message(7, graph)
        .message(8, new OnnxProtoBuilder().number(2, 13))
        .toByteArray();
  }

  private static OnnxProtoBuilder value(String name, Tensor.Type type) {
    OnnxProtoBuilder shape =
        new OnnxProtoBuilder()
            .message(1, new OnnxProtoBuilder().text(2, "rows"))
            .message(1, new OnnxProtoBuilder().number(1, 3));
    OnnxProtoBuilder tensor =
        new OnnxProtoBuilder().number(1, ONNX_TYPES.indexOf(type.name())).message(2, shape);
    return new OnnxProtoBuilder()
        .text(1, name)
        .message(2, new OnnxProtoBuilder().message(1, tensor));
  }
}
