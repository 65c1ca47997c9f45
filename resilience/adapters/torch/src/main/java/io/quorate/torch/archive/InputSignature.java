package io.quorate.torch.archive;

import io.quorate.resilience.serving.Tensor;
import io.quorate.resilience.serving.Tensors;
import java.util.Arrays;
import java.util.List;

/**
 * The inputs that a program takes. A compiled program checks nothing itself, and would read beyond
 * a tensor of another shape. Without a varying length, the length is always 1.
 */
public record InputSignature(
    List<TensorSpec> tensors, int minRows, int maxRows, int minLength, int maxLength) {

  public static InputSignature of(Manifest manifest) {
    return new InputSignature(
        manifest.tensors("input"),
        manifest.integer("minRows"),
        manifest.integer("maxRows"),
        manifest.integer("minLength"),
        manifest.integer("maxLength"));
  }

  /**
   * Checks the names, types and shapes of some rows, but not the number of rows.
   *
   * @throws IllegalArgumentException if they do not fit
   */
  public RowRange check(Tensors input) {
    if (input.byName().size() != tensors.size()) {
      throw otherNames(input);
    }
    int rows = input.rows();
    long length = -1;
    for (TensorSpec spec : tensors) {
      Tensor tensor = input.byName().get(spec.name());
      if (tensor == null) {
        throw otherNames(input);
      }
      long[] shape = tensor.shape();
      if (length < 0 && spec.isSequence() && shape.length > 1) {
        length = shape[1];
        if (length < minLength || length > maxLength) {
          throw new IllegalArgumentException(
              "the length of %s must be %d to %d, was %d"
                  .formatted(spec.name(), minLength, maxLength, length));
        }
      }
      if (!tensor.fits(spec.type().tensorType())
          || !Arrays.equals(shape, spec.shape(rows, (int) length))) {
        throw new IllegalArgumentException(
            "%s must be %s, was %s; the inputs were %s"
                .formatted(spec.name(), spec, tensor, input.byName()));
      }
    }
    return new RowRange(input, 0, rows, length < 0 ? 1 : (int) length);
  }

  private IllegalArgumentException otherNames(Tensors input) {
    List<String> names = tensors.stream().map(TensorSpec::name).toList();
    return new IllegalArgumentException(
        "the inputs must be " + names + ", were " + input.byName().keySet());
  }

  /** The size of the largest batch. */
  public long bytes() {
    return tensors.stream().mapToLong(spec -> spec.bytes(maxRows, maxLength)).sum();
  }
}
