package io.quorate.resilience.serving;

import java.util.Collections;
import java.util.List;
import java.util.Map;
import java.util.Objects;
import java.util.TreeMap;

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

    private String describe() {
      return type + " " + (isRanked ? shape.toString() : "of any shape");
    }
  }

  public Signature {
    Objects.requireNonNull(platform, "platform");
    inputs = List.copyOf(inputs);
    outputs = List.copyOf(outputs);
  }

  /**
   * Describes each port, so that versions can be compared. The keys are {@code input NAME} and
   * {@code output NAME}, sorted. The values have the form {@code FP32 [-1, 4]}.
   *
   * @since 0.2.0
   */
  public Map<String, String> describe() {
    Map<String, String> ports = new TreeMap<>();
    inputs.forEach(port -> ports.put("input " + port.name(), port.describe()));
    outputs.forEach(port -> ports.put("output " + port.name(), port.describe()));
    return Collections.unmodifiableMap(ports);
  }
}
