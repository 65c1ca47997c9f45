package io.quorate.replication.training;

import io.quorate.core.Text;
import java.io.IOException;
import java.io.InputStream;
import java.io.OutputStream;
import java.util.Arrays;
import java.util.Collections;
import java.util.List;
import java.util.Map;
import java.util.SortedMap;
import java.util.TreeMap;
import java.util.function.UnaryOperator;

/**
 * Tensors by name, which can be read from and written to the safetensors format. Immutable and
 * thread-safe.
 *
 * @see <a href="https://github.com/huggingface/safetensors">safetensors</a>
 */
public final class Weights {
  private final ParameterLayout layout;
  private final float[] values;
  private final SortedMap<String, String> metadata;

  /** Takes {@code values} without a copy. */
  Weights(ParameterLayout layout, float[] values, Map<String, String> metadata) {
    if (values.length != layout.size()) {
      throw new IllegalArgumentException(
          "values must be the " + layout.size() + " numbers of the layout, were " + values.length);
    }
    this.layout = layout;
    this.values = values;
    this.metadata = Collections.unmodifiableSortedMap(new TreeMap<>(metadata));
  }

  /**
   * Names the parts of {@code values}, which are copied.
   *
   * @throws IllegalArgumentException if the layout has another size
   */
  public static Weights of(ParameterLayout layout, float[] values) {
    return new Weights(layout, values.clone(), Map.of());
  }

  /**
   * Reads a safetensors file to its end, and leaves the stream open. Converts F16, BF16, F64,
   * integers and booleans to floats.
   *
   * @throws IOException if the stream fails, or the file is damaged or has another format
   */
  public static Weights read(InputStream in) throws IOException {
    return Safetensors.read(in);
  }

  /** Writes a safetensors file with tensors of the type F32, and leaves the stream open. */
  public void write(OutputStream out) throws IOException {
    Safetensors.write(layout, values, metadata, out);
  }

  /** The names and shapes. */
  public ParameterLayout layout() {
    return layout;
  }

  /** The texts that the file stores beside the tensors. */
  public Map<String, String> metadata() {
    return metadata;
  }

  /** The same tensors with other metadata. */
  public Weights withMetadata(Map<String, String> metadata) {
    return new Weights(layout, values, metadata);
  }

  /**
   * The same tensors with other names, for example those of a network in Python.
   *
   * @throws IllegalArgumentException if two tensors get the same name
   */
  public Weights renamed(UnaryOperator<String> names) {
    List<ParameterLayout.Entry> entries =
        layout.entries().stream()
            .map(
                entry ->
                    new ParameterLayout.Entry(
                        names.apply(entry.name()), entry.shape(), entry.from()))
            .toList();
    return new Weights(new ParameterLayout(entries), values, metadata);
  }

  /**
   * A copy of one tensor, in row-major order.
   *
   * @throws IllegalArgumentException if there is no tensor of this name
   */
  public float[] tensor(String name) {
    ParameterLayout.Entry entry = entry(name);
    return Arrays.copyOfRange(values, entry.from(), entry.to());
  }

  /**
   * The tensors that {@code wanted} names, in its order, for example for {@link
   * MasterBuilder#initial}.
   *
   * @throws IllegalArgumentException if a tensor is missing or has another shape
   */
  public float[] parameters(ParameterLayout wanted) {
    float[] parameters = new float[wanted.size()];
    for (ParameterLayout.Entry target : wanted.entries()) {
      ParameterLayout.Entry source = entry(target.name());
      if (!source.shape().equals(target.shape())) {
        throw new IllegalArgumentException(
            "tensor "
                + target.name()
                + " must have the shape "
                + target.shape()
                + ", had "
                + source.shape());
      }
      System.arraycopy(values, source.from(), parameters, target.from(), target.length());
    }
    return parameters;
  }

  private ParameterLayout.Entry entry(String name) {
    return layout
        .find(name)
        .orElseThrow(
            () ->
                new IllegalArgumentException(
                    "the weights have no tensor "
                        + name
                        + "; their names are "
                        + Text.excerpt(
                            layout.entries().stream()
                                .map(ParameterLayout.Entry::name)
                                .toList()
                                .toString(),
                            1_000)));
  }

  @Override
  public String toString() {
    return layout.entries().size() + " tensors with " + values.length + " numbers";
  }
}
