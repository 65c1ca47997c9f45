package io.quorate.resilience.serving;

import java.util.List;
import java.util.Objects;

/**
 * The inputs and outputs that a model of tensors declares.
 *
 * @param platform the framework and format, such as {@code onnx_onnxv1}
 */
public record Signature(String platform, List<Port> inputs, List<Port> outputs) {
  /**
   * One input or output.
   *
   * @param shape the dimensions; -1 stands for any size
   * @param isRanked false if even the number of dimensions is unknown. The shape is then {@code
   *     [-1]}, since the Open Inference Protocol has no notation for that
   */
  public record Port(String name, Tensor.Type type, List<Long> shape, boolean isRanked) {
    public Port {
      Objects.requireNonNull(name, "name");
      Objects.requireNonNull(type, "type");
      shape = isRanked ? List.copyOf(shape) : List.of(-1L);
    }

    /** Creates a port with a known number of dimensions. */
    public Port(String name, Tensor.Type type, List<Long> shape) {
      this(name, type, shape, true);
    }
  }

  public Signature {
    Objects.requireNonNull(platform, "platform");
    inputs = List.copyOf(inputs);
    outputs = List.copyOf(outputs);
  }
}
