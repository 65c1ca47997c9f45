package io.quorate.onnx;

import java.nio.ByteBuffer;
import java.nio.ByteOrder;
import java.util.Random;

/**
 * Writes a ranker that applies dense layers to each token of each candidate. One row already keeps
 * a core's arithmetic busy, so the time of a batch is proportional to its rows.
 */
public final class TokenScorerModel {
  /** The input {@code x} has the shape {@code [rows, TOKENS, 1]}. */
  public static final int TOKENS = 128;

  private static final int WIDTH = 512;
  private static final int HIDDEN_LAYERS = 6;

  private TokenScorerModel() {}

  /** The model, with random weights. Its output {@code y} has one score for each row. */
  public static byte[] bytes() {
    return bytes(WIDTH);
  }

  /** A model with the same signature, whose hidden layers have {@code width} values. */
  public static byte[] bytes(int width) {
    OnnxProtoBuilder graph = new OnnxProtoBuilder().text(2, "scorer");
    Random random = new Random(1);
    String last = "x";
    for (int layer = 0; layer <= HIDDEN_LAYERS + 1; layer++) {
      int inputs = layer == 0 ? 1 : width;
      int outputs = layer > HIDDEN_LAYERS ? 1 : width;
      graph
          .message(5, weights("weights" + layer, inputs, outputs, random))
          .message(1, node("MatMul", last, "sums" + layer).text(1, "weights" + layer))
          .message(1, node("Relu", "sums" + layer, "layer" + layer));
      last = "layer" + layer;
    }
    OnnxProtoBuilder axes = new OnnxProtoBuilder().text(1, "axes").number(8, 1).number(20, 7);
    OnnxProtoBuilder drop = new OnnxProtoBuilder().text(1, "keepdims").number(3, 0).number(20, 2);
    graph
        .message(1, node("ReduceMean", last, "y").message(5, axes).message(5, drop))
        .message(11, ConvolutionalModel.value("x", TOKENS, 1))
        .message(12, ConvolutionalModel.value("y", 1));
    return new OnnxProtoBuilder()
        .number(1, 8)
        .message(7, graph)
        .message(8, new OnnxProtoBuilder().number(2, 13))
        .toByteArray();
  }

  private static OnnxProtoBuilder weights(String name, int inputs, int outputs, Random random) {
    ByteBuffer values = ByteBuffer.allocate(4 * inputs * outputs).order(ByteOrder.LITTLE_ENDIAN);
    while (values.hasRemaining()) {
      values.putFloat((float) (random.nextGaussian() * Math.sqrt(2.0 / inputs)));
    }
    OnnxProtoBuilder tensor = new OnnxProtoBuilder().number(1, inputs).number(1, outputs);
    return tensor.number(2, 1).text(8, name).bytes(9, values.array());
  }

  private static OnnxProtoBuilder node(String operator, String input, String output) {
    return new OnnxProtoBuilder().text(1, input).text(2, output).text(4, operator);
  }
}
