package io.quorate.onnx;

import java.nio.ByteBuffer;
import java.nio.ByteOrder;
import java.util.List;

/**
 * Writes trained parameters as an ONNX model, which any ONNX runtime can serve.
 *
 * <p>Field numbers are those of {@code onnx.proto}, IR version 8, operators of version 13.
 */
public final class OnnxExport {
  private static final int IR_VERSION = 8;
  private static final int OPERATORS = 13;
  private static final int FLOAT = 1;

  private OnnxExport() {}

  /**
   * A dense network with the input {@code x} and the output {@code y}, both of any batch size.
   *
   * @param parameters layer by layer: for each input the weights to all outputs, then the biases
   * @throws IllegalArgumentException if the layers do not match each other or the parameters
   */
  public static byte[] dense(float[] parameters, List<Layer> layers) {
    check(parameters, layers);
    OnnxProtoBuilder graph = new OnnxProtoBuilder();
    String input = "x";
    int from = 0;
    for (int i = 0; i < layers.size(); i++) {
      Layer layer = layers.get(i);
      int weights = layer.inputs() * layer.outputs();
      graph.message(5, tensor("w" + i, parameters, from, layer.inputs(), layer.outputs()));
      graph.message(5, tensor("b" + i, parameters, from + weights, layer.outputs()));
      String sum = "s" + i;
      String output = i == layers.size() - 1 ? "y" : "h" + i;
      graph.message(1, node("Gemm", sum, input, "w" + i, "b" + i));
      graph.message(1, node(layer.activation().operator, output, sum));
      input = output;
      from += layer.parameters();
    }
    graph
        .text(2, "dense")
        .message(11, batch("x", layers.get(0).inputs()))
        .message(12, batch("y", layers.get(layers.size() - 1).outputs()));
    return new OnnxProtoBuilder()
        .number(1, IR_VERSION)
        .text(2, "quorate")
        .message(7, graph)
        .message(8, new OnnxProtoBuilder().text(1, "").number(2, OPERATORS))
        .toByteArray();
  }

  private static void check(float[] parameters, List<Layer> layers) {
    if (layers.isEmpty()) {
      throw new IllegalArgumentException("layers must not be empty");
    }
    int needed = 0;
    for (int i = 0; i < layers.size(); i++) {
      if (i > 0 && layers.get(i).inputs() != layers.get(i - 1).outputs()) {
        throw new IllegalArgumentException(
            "layer "
                + i
                + " must have "
                + layers.get(i - 1).outputs()
                + " inputs, had "
                + layers.get(i).inputs());
      }
      needed = Math.addExact(needed, layers.get(i).parameters());
    }
    if (parameters.length != needed) {
      throw new IllegalArgumentException(
          "parameters must be " + needed + " for " + layers + ", were " + parameters.length);
    }
  }

  private static OnnxProtoBuilder node(String operator, String output, String... inputs) {
    OnnxProtoBuilder node = new OnnxProtoBuilder();
    for (String input : inputs) {
      node.text(1, input);
    }
    return node.text(2, output).text(4, operator);
  }

  private static OnnxProtoBuilder tensor(String name, float[] values, int from, int... shape) {
    OnnxProtoBuilder tensor = new OnnxProtoBuilder();
    int size = 1;
    for (int dimension : shape) {
      tensor.number(1, dimension);
      size *= dimension;
    }
    ByteBuffer raw = ByteBuffer.allocate(size * Float.BYTES).order(ByteOrder.LITTLE_ENDIAN);
    raw.asFloatBuffer().put(values, from, size);
    return tensor.number(2, FLOAT).text(8, name).bytes(9, raw.array());
  }

  private static OnnxProtoBuilder batch(String name, int values) {
    OnnxProtoBuilder shape =
        new OnnxProtoBuilder()
            .message(1, new OnnxProtoBuilder().text(2, "batch"))
            .message(1, new OnnxProtoBuilder().number(1, values));
    OnnxProtoBuilder type = new OnnxProtoBuilder().number(1, FLOAT).message(2, shape);
    return new OnnxProtoBuilder().text(1, name).message(2, new OnnxProtoBuilder().message(1, type));
  }
}
