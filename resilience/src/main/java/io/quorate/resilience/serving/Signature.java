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
   */
  public record Port(String name, Tensor.Type type, List<Long> shape) {
    public Port {
      Objects.requireNonNull(name, "name");
      Objects.requireNonNull(type, "type");
      shape = List.copyOf(shape);
    }
  }

  public Signature {
    Objects.requireNonNull(platform, "platform");
    inputs = List.copyOf(inputs);
    outputs = List.copyOf(outputs);
  }
}
