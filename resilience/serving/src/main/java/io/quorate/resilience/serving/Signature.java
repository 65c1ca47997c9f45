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
   * @param classes the class of each column in a classifier's scores; empty if they are unknown
   */
  public record Port(
      String name, Tensor.Type type, List<Long> shape, boolean isRanked, List<String> classes) {
    public Port {
      Objects.requireNonNull(name, "name");
      Objects.requireNonNull(type, "type");
      shape = isRanked ? List.copyOf(shape) : List.of(-1L);
      classes = List.copyOf(classes);
    }

    /** Creates a port without classes. */
    public Port(String name, Tensor.Type type, List<Long> shape, boolean isRanked) {
      this(name, type, shape, isRanked, List.of());
    }

    /** Creates a port with a known number of dimensions. */
    public Port(String name, Tensor.Type type, List<Long> shape) {
      this(name, type, shape, true);
    }

    /**
     * The same port with other {@link #classes}.
     *
     * @since 0.4.0
     */
    public Port withClasses(List<String> names) {
      return new Port(name, type, shape, isRanked, names);
    }
  }

  public Signature {
    Objects.requireNonNull(platform, "platform");
    inputs = List.copyOf(inputs);
    outputs = List.copyOf(outputs);
  }
}
