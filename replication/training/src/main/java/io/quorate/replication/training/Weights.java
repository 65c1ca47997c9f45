package io.quorate.replication.training;

import io.quorate.core.argument.Text;
import java.io.IOException;
import java.io.InputStream;
import java.io.OutputStream;
import java.nio.FloatBuffer;
import java.nio.file.Path;
import java.util.ArrayList;
import java.util.Arrays;
import java.util.Collections;
import java.util.List;
import java.util.Map;
import java.util.Optional;
import java.util.SortedMap;
import java.util.TreeMap;
import java.util.function.UnaryOperator;

/**
 * Tensors by name, which can be read from and written to the safetensors format. Immutable and
 * thread-safe.
 *
 * <p>A tied tensor is stored once. Its other names are keys of the metadata whose value is the
 * stored name, as {@code safetensors.torch.save_model} writes them. Each method accepts them too.
 *
 * @see <a href="https://github.com/huggingface/safetensors">safetensors</a>
 */
public final class Weights {
  private static final String PREPROCESSING = "preprocessing.";

  private final ParameterLayout layout;
  private final float[] values;
  private final SortedMap<String, String> metadata;
  private final Map<String, ParameterLayout.Entry> entries = new TreeMap<>();

  /** The exact contents of the tensors that have no floating-point type. */
  private final Map<String, Safetensors.Integers> integers;

  /** Takes {@code values} without a copy. */
  Weights(ParameterLayout layout, float[] values, Map<String, String> metadata) {
    this(layout, values, Map.of(), metadata);
  }

  Weights(
      ParameterLayout layout,
      float[] values,
      Map<String, Safetensors.Integers> integers,
      Map<String, String> metadata) {
    if (values.length != layout.size()) {
      throw new IllegalArgumentException(
          "values must be the " + layout.size() + " numbers of the layout, were " + values.length);
    }
    this.layout = layout;
    this.values = values;
    this.integers = integers;
    layout.entries().forEach(entry -> entries.put(entry.name(), entry));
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
   * Reads a safetensors file to its end, and leaves the stream open. Converts F16, BF16 and F64 to
   * floats. Integers and booleans can be read as floats too, and keep their type and exact values.
   *
   * @throws IOException if the stream fails, or the file is damaged or has another format
   */
  public static Weights read(InputStream in) throws IOException {
    return Safetensors.read(in);
  }

  /**
   * Reads a safetensors file. If the name ends with {@code .json}, as in {@code
   * model.safetensors.index.json}, reads and joins the shards that this index names.
   *
   * @throws IOException if a file is missing, is damaged or has another format; names the file
   */
  public static Weights read(Path file) throws IOException {
    return WeightFileReader.read(file);
  }

  static Weights join(List<Weights> parts) {
    List<ParameterLayout.Entry> all = new ArrayList<>();
    Map<String, Safetensors.Integers> integers = new TreeMap<>();
    Map<String, String> metadata = new TreeMap<>();
    int size = 0;
    for (Weights part : parts) {
      for (ParameterLayout.Entry entry : part.layout.entries()) {
        all.add(new ParameterLayout.Entry(entry.name(), entry.shape(), size));
        size += entry.length();
      }
      integers.putAll(part.integers);
      metadata.putAll(part.metadata);
    }
    FloatBuffer values = FloatBuffer.allocate(size);
    parts.forEach(part -> values.put(part.values));
    return new Weights(new ParameterLayout(all), values.array(), integers, metadata);
  }

  /** Writes a safetensors file with floats as F32, and leaves the stream open. */
  public void write(OutputStream out) throws IOException {
    Safetensors.write(layout, values, integers, metadata, out);
  }

  /**
   * These tensors, followed by tensors of the type I64, such as {@code num_batches_tracked}.
   *
   * @param added names the parts of {@code numbers}
   * @throws IllegalArgumentException if a name is taken, or the layout has another size
   */
  public Weights withIntegers(ParameterLayout added, long[] numbers) {
    float[] rounded = new float[numbers.length];
    for (int i = 0; i < rounded.length; i++) {
      rounded[i] = numbers[i];
    }
    Map<String, Safetensors.Integers> exact = new TreeMap<>();
    Weights more = new Weights(added, rounded, exact, Map.of());
    for (ParameterLayout.Entry entry : added.entries()) {
      long[] part = Arrays.copyOfRange(numbers, entry.from(), entry.to());
      exact.put(entry.name(), Safetensors.Integers.of(part));
    }
    return join(List.of(this, more));
  }

  /** Returns whether there is a tensor of this name. */
  public boolean contains(String name) {
    return entries.containsKey(storedName(name));
  }

  private String storedName(String name) {
    return entries.containsKey(name) ? name : metadata.getOrDefault(name, name);
  }

  /** The names and shapes. */
  public ParameterLayout layout() {
    return layout;
  }

  /** The texts that the file stores beside the tensors. */
  public Map<String, String> metadata() {
    return metadata;
  }

  /**
   * The origin of a model from a {@link TrainingJob}: the entries {@code job}, {@code run}, {@code
   * data}, and for a table with versions {@code data.version}. Empty for other weights.
   *
   * @since 0.2.0
   */
  public Map<String, String> lineage() {
    SortedMap<String, String> origin = new TreeMap<>(metadata);
    origin.keySet().retainAll(List.of("job", "run", "data", "data.version"));
    return Collections.unmodifiableSortedMap(origin);
  }

  /**
   * The values that {@link Preprocessing#fit} has returned for the model's run; empty without one.
   *
   * @since 0.2.0
   */
  public Map<String, String> preprocessing() {
    SortedMap<String, String> fitted = new TreeMap<>();
    metadata.forEach((key, value) -> {
      if (key.startsWith(PREPROCESSING)) {
        fitted.put(key.substring(PREPROCESSING.length()), value);
      }
    });
    return Collections.unmodifiableSortedMap(fitted);
  }

  /**
   * The same tensors with other metadata. The names of tied tensors stay, and so does {@code
   * quorate.probe}, which identifies the network of the tensors; an empty value removes it.
   */
  public Weights withMetadata(Map<String, String> metadata) {
    Map<String, String> all = new TreeMap<>(this.metadata);
    all.keySet().removeIf(key -> !contains(key) && !key.equals("quorate.probe"));
    all.putAll(metadata);
    all.remove("quorate.probe", "");
    return new Weights(layout, values, integers, all);
  }

  /**
   * The same tensors with other names, for example those of a network in Python.
   *
   * @throws IllegalArgumentException if two tensors get the same name
   */
  public Weights renamed(UnaryOperator<String> names) {
    List<ParameterLayout.Entry> moved =
        layout.entries().stream()
            .map(entry ->
                new ParameterLayout.Entry(names.apply(entry.name()), entry.shape(), entry.from()))
            .toList();
    Map<String, Safetensors.Integers> exact = new TreeMap<>();
    integers.forEach((name, tensor) -> exact.put(names.apply(name), tensor));
    Map<String, String> texts = new TreeMap<>();
    metadata.forEach((key, text) -> {
      boolean tied = entries.containsKey(text);
      texts.put(tied ? names.apply(key) : key, tied ? names.apply(text) : text);
    });
    return new Weights(new ParameterLayout(moved), values, exact, texts);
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
   * The exact values of a tensor of integers or booleans, in row-major order.
   *
   * @throws IllegalArgumentException if there is no such tensor, or it has a floating-point type
   */
  public long[] integers(String name) {
    Safetensors.Integers exact = integers.get(entry(name).name());
    if (exact == null) {
      throw new IllegalArgumentException("tensor " + name + " has floats: read it with tensor");
    }
    return exact.values();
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
    return Optional.ofNullable(entries.get(storedName(name)))
        .orElseThrow(() ->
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
