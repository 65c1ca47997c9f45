package io.quorate.onnx;

import java.nio.ByteBuffer;
import java.nio.ByteOrder;
import java.util.List;
import java.util.Map;
import java.util.Random;
import java.util.stream.IntStream;

/** Builds small ONNX models from a line of text. */
final class TextGraphs {
  /** Constant vectors of integers. */
  private static final Map<String, List<Long>> VECTORS =
      Map.of(
          "zero", List.of(0L),
          "one", List.of(1L),
          "rest", List.of(-1L),
          "byTwo", List.of(-1L, 2L),
          "byFour", List.of(-1L, 4L),
          "fourRows", List.of(4L, -1L),
          "square", List.of(0L, 1L, 2L, 2L),
          "cube", List.of(0L, 2L, 2L),
          "columns", List.of(0L, 1L, 0L, 1L),
          "shifted", List.of(1L, 0L, -1L, 0L));

  /** Constant scales of {@code Resize}. */
  private static final Map<String, float[]> SCALES =
      Map.of(
          "table", new float[] {1, 2},
          "series", new float[] {1, 1, 2},
          "images", new float[] {1, 1, 2, 2},
          "lastChannels", new float[] {1, 2, 2, 1},
          "volumes", new float[] {1, 1, 2, 2, 2});

  private static final List<String> LISTS = List.of("axes", "perm", "kernel_shape");

  private TextGraphs() {}

  /**
   * A value with a slash is a list. A dot makes it floats, and a letter texts. After {@code #}, it
   * is a tensor of floats or bytes.
   */
  private static OnnxProtoBuilder attribute(String name, String text) {
    boolean isList = text.contains("/") || LISTS.contains(name);
    OnnxProtoBuilder attribute = new OnnxProtoBuilder().text(1, name);
    List<String> values = List.of(text.split("/"));
    if (text.startsWith("#")) {
      return attribute.message(5, tensor(text.substring(1))).number(20, 4);
    } else if (Character.isLetter(text.charAt(0))) {
      values.forEach(value -> attribute.text(isList ? 9 : 4, value));
      return attribute.number(20, isList ? 8 : 3);
    } else if (text.contains(".")) {
      ByteBuffer packed = ByteBuffer.allocate(4 * values.size()).order(ByteOrder.LITTLE_ENDIAN);
      values.forEach(value -> packed.putFloat(Float.parseFloat(value)));
      return attribute.bytes(7, packed.array()).number(20, 6);
    }
    values.forEach(value -> attribute.number(isList ? 8 : 3, Long.parseLong(value)));
    return attribute.number(20, isList ? 7 : 2);
  }

  private static OnnxProtoBuilder tensor(String text) {
    String[] words = text.split("/");
    float[] floats = new float[words.length];
    byte[] bytes = new byte[words.length];
    for (int i = 0; i < words.length; i++) {
      floats[i] = Float.parseFloat(words[i]);
      bytes[i] = (byte) floats[i];
    }
    return text.contains(".")
        ? floats("", floats, words.length)
        : new OnnxProtoBuilder().number(2, 2).number(1, words.length).bytes(9, bytes);
  }

  /**
   * Parses a node such as {@code y Softmax h axis=1}. A prefix of the operator is its domain, and
   * {@code _} is an omitted input.
   */
  private static OnnxProtoBuilder node(String text) {
    List<String> words = List.of(text.strip().split(" "));
    String operator = words.get(1);
    int colon = operator.indexOf(':');
    OnnxProtoBuilder node =
        new OnnxProtoBuilder()
            .text(4, operator.substring(colon + 1))
            .text(7, operator.substring(0, Math.max(0, colon)));
    List.of(words.get(0).split("&")).forEach(output -> node.text(2, output));
    for (String word : words.subList(2, words.size())) {
      int sign = word.indexOf('=');
      if (sign < 0) {
        node.text(1, word.equals("_") ? "" : word);
        continue;
      }
      node.message(5, attribute(word.substring(0, sign), word.substring(sign + 1)));
    }
    return node;
  }

  private static OnnxProtoBuilder weights(String name, int... shape) {
    int count = IntStream.of(shape).reduce(1, (a, b) -> a * b);
    return floats(name, gaussians(count, new Random(1)), shape);
  }

  private static OnnxProtoBuilder floats(String name, float[] values, int... shape) {
    OnnxProtoBuilder tensor = new OnnxProtoBuilder().text(8, name).number(2, 1);
    IntStream.of(shape).forEach(size -> tensor.number(1, size));
    ByteBuffer raw = ByteBuffer.allocate(4 * values.length).order(ByteOrder.LITTLE_ENDIAN);
    raw.asFloatBuffer().put(values);
    return tensor.bytes(9, raw.array());
  }

  /** A graph from {@code x}, which has four floats in each row, to {@code y} of any shape. */
  static byte[] model(String nodes) {
    return model(nodes, 17);
  }

  static byte[] model(String nodes, int opset) {
    // Version 5 replaces the other operators for trees.
    int classicOpset = nodes.contains("TreeEnsemble ") ? 5 : 3;
    OnnxProtoBuilder graph = new OnnxProtoBuilder().text(2, "graph");
    List.of(nodes.split(";")).forEach(text -> graph.message(1, node(text)));
    graph.message(5, weights("matrix", 4, 4)).message(5, weights("vector", 4));
    graph.message(5, weights("filters", 2, 2, 1)).message(5, weights("scalar"));
    graph.message(5, weights("kernel", 1, 1, 2, 2)).message(5, weights("pair", 2));
    graph.message(5, floats("variances", new float[] {1, 2, 3, 4}, 4));
    for (int gates : new int[] {1, 3, 4}) {
      graph.message(5, weights("gates" + gates, 1, 2 * gates, 2));
    }
    SCALES.forEach((name, values) -> graph.message(5, floats(name, values, values.length)));
    VECTORS.forEach((name, values) -> {
      OnnxProtoBuilder tensor = new OnnxProtoBuilder().text(8, name).number(2, 7);
      values.forEach(value -> tensor.number(7, value));
      graph.message(5, tensor.number(1, values.size()));
    });
    OnnxProtoBuilder floats =
        new OnnxProtoBuilder().message(1, new OnnxProtoBuilder().number(1, 1));
    graph.message(11, new OnnxProtoBuilder().text(1, "x").message(2, floats));
    graph.message(12, new OnnxProtoBuilder().text(1, "y").message(2, floats));
    return new OnnxProtoBuilder()
        .number(1, 8)
        .message(7, graph)
        .message(8, new OnnxProtoBuilder().number(2, opset))
        .message(8, new OnnxProtoBuilder().text(1, "ai.onnx.ml").number(2, classicOpset))
        .toByteArray();
  }

  static float[] gaussians(int count, Random random) {
    float[] values = new float[count];
    for (int i = 0; i < count; i++) {
      values[i] = (float) random.nextGaussian() / 5;
    }
    return values;
  }
}
