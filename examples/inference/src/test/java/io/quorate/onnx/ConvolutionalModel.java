package io.quorate.onnx;

import java.nio.ByteBuffer;
import java.nio.ByteOrder;
import java.util.Random;

/**
 * Writes a network with the convolutions of ResNet-18, without its shortcuts and its classifier.
 */
public final class ConvolutionalModel {
  /** The height and width of the input {@code x}, which has three channels. */
  public static final int SIDE = 224;

  private final OnnxProtoBuilder graph = new OnnxProtoBuilder().text(2, "convolutions");
  private final Random random = new Random(1);
  private String last = "x";
  private int channels = 3;
  private int nodes;

  private ConvolutionalModel() {}

  /** The model, with random weights. Its output {@code y} has 512 features for each image. */
  public static byte[] bytes() {
    ConvolutionalModel model = new ConvolutionalModel();
    model.convolution(64, 7, 2);
    model.add(
        operator("MaxPool", model.last)
            .message(5, numbers("kernel_shape", 2, 2))
            .message(5, numbers("strides", 2, 2)));
    for (int layer = 0; layer < 16; layer++) {
      model.convolution(64 << (layer / 4), 3, layer > 0 && layer % 4 == 0 ? 2 : 1);
    }
    model.add(operator("GlobalAveragePool", model.last));
    model
        .graph
        .message(1, operator("Flatten", model.last).text(2, "y"))
        .message(11, value("x", 3, SIDE, SIDE))
        .message(12, value("y", model.channels));
    return new OnnxProtoBuilder()
        .number(1, 8)
        .message(7, model.graph)
        .message(8, new OnnxProtoBuilder().number(2, 13))
        .toByteArray();
  }

  private void convolution(int filters, int size, int stride) {
    int inputs = channels * size * size;
    ByteBuffer weights = ByteBuffer.allocate(4 * filters * inputs).order(ByteOrder.LITTLE_ENDIAN);
    while (weights.hasRemaining()) {
      weights.putFloat((float) (random.nextGaussian() * Math.sqrt(2.0 / inputs)));
    }
    String name = "weights" + nodes;
    OnnxProtoBuilder tensor =
        new OnnxProtoBuilder()
            .number(1, filters)
            .number(1, channels)
            .number(1, size)
            .number(1, size);
    graph.message(5, tensor.number(2, 1).text(8, name).bytes(9, weights.array()));
    add(
        operator("Conv", last)
            .text(1, name)
            .message(5, numbers("strides", stride, 2))
            .message(5, numbers("pads", size / 2, 4)));
    add(operator("Relu", last));
    channels = filters;
  }

  private void add(OnnxProtoBuilder node) {
    last = "value" + nodes++;
    graph.message(1, node.text(2, last));
  }

  private static OnnxProtoBuilder operator(String type, String input) {
    return new OnnxProtoBuilder().text(1, input).text(4, type);
  }

  private static OnnxProtoBuilder numbers(String name, int value, int count) {
    OnnxProtoBuilder attribute = new OnnxProtoBuilder().text(1, name).number(20, 7);
    for (int i = 0; i < count; i++) {
      attribute.number(8, value);
    }
    return attribute;
  }

  /** Declares an input or output of floats, with any number of rows. */
  static OnnxProtoBuilder value(String name, int... row) {
    OnnxProtoBuilder shape =
        new OnnxProtoBuilder().message(1, new OnnxProtoBuilder().text(2, "rows"));
    for (int dimension : row) {
      shape.message(1, new OnnxProtoBuilder().number(1, dimension));
    }
    OnnxProtoBuilder tensor = new OnnxProtoBuilder().number(1, 1).message(2, shape);
    return new OnnxProtoBuilder()
        .text(1, name)
        .message(2, new OnnxProtoBuilder().message(1, tensor));
  }
}
