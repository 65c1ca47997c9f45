package io.quorate.replication.training.optimizer;

import io.quorate.core.codec.ByteReader;
import io.quorate.core.codec.ByteWriter;
import io.quorate.replication.training.Optimizer;
import io.quorate.replication.training.ParameterGroup;
import io.quorate.replication.training.ParameterLayout;
import java.nio.FloatBuffer;
import java.util.ArrayList;
import java.util.Arrays;
import java.util.List;
import java.util.Optional;
import java.util.function.UnaryOperator;
import java.util.zip.CRC32C;

/** Updates each group of parameters with its own optimizer. The groups share the state vectors. */
public final class ParameterGroupOptimizer implements Optimizer {
  /** The tensors of a group; a frozen group has no optimizer. */
  public record Part(
      String name, List<ParameterLayout.Entry> tensors, Optional<Optimizer> optimizer) {}

  private final int size;
  private final List<Part> parts;

  ParameterGroupOptimizer(int size, List<Part> parts) {
    this.size = size;
    this.parts = parts;
  }

  /** Assigns each tensor to the first group that matches its name, or else to {@code others}. */
  public static ParameterGroupOptimizer of(
      ParameterLayout layout, Optimizer others, List<ParameterGroup> groups) {
    List<ParameterLayout.Entry> left = new ArrayList<>(layout.entries());
    List<Part> parts = new ArrayList<>();
    for (ParameterGroup group : groups) {
      List<ParameterLayout.Entry> own =
          left.stream().filter(tensor -> group.names().test(tensor.name())).toList();
      if (own.isEmpty()) {
        throw new IllegalArgumentException(
            "group "
                + group.name()
                + " matches no tensor; those without a group are "
                + left.stream().map(ParameterLayout.Entry::name).toList());
      }
      left.removeAll(own);
      parts.add(new Part(group.name(), own, group.optimizer()));
    }
    parts.add(new Part("others", left, Optional.of(others)));
    return new ParameterGroupOptimizer(layout.size(), parts);
  }

  /** The groups, which together have each tensor once. */
  public List<Part> parts() {
    return List.copyOf(parts);
  }

  /** The groups, if they fit {@code parameters}. */
  List<Part> partsOf(float[] parameters) {
    requireSize(parameters);
    return parts;
  }

  /** The kind of an optimizer, which determines the meaning of its state. */
  public static String kind(String description) {
    String own = description.substring(description.lastIndexOf(": ") + 1).strip();
    int end = own.indexOf(' ');
    return end < 0 ? own : own.substring(0, end);
  }

  /** The last word is the {@link #kind}: it changes with the tensors and kinds of the groups. */
  @Override
  public String description() {
    StringBuilder text = new StringBuilder("groups");
    CRC32C kinds = new CRC32C();
    for (Part part : parts) {
      String own = part.optimizer.map(Optimizer::description).orElse("frozen");
      text.append(' ').append(part.name).append("=(").append(own).append(')');
      ByteWriter ranges = new ByteWriter().text(kind(own));
      part.tensors.forEach(tensor -> ranges.varint(tensor.from()).varint(tensor.length()));
      kinds.update(ranges.toByteArray());
    }
    return text + ": groups-" + Long.toHexString(kinds.getValue());
  }

  @Override
  public int slots() {
    return parts.stream()
        .mapToInt(part -> part.optimizer.map(Optimizer::slots).orElse(0))
        .max()
        .orElseThrow();
  }

  @Override
  public Optimizer withRateFactor(double factor) {
    return map(optimizer -> optimizer.withRateFactor(factor));
  }

  @Override
  public Optimizer startingAt(long step) {
    return map(optimizer -> optimizer.startingAt(step));
  }

  private ParameterGroupOptimizer map(UnaryOperator<Optimizer> change) {
    return new ParameterGroupOptimizer(
        size,
        parts.stream()
            .map(part -> new Part(part.name, part.tensors, part.optimizer.map(change)))
            .toList());
  }

  /** Writes the groups for {@link OptimizerCodec}; returns false if one has a user's optimizer. */
  boolean write(long step, ByteWriter out) {
    out.int32(size).varint(parts.size());
    for (Part part : parts) {
      out.varint(part.tensors.size());
      part.tensors.forEach(tensor -> out.int32(tensor.length()).int32(tensor.from()));
      out.bool(part.optimizer.isPresent());
      if (part.optimizer.isPresent() && !OptimizerCodec.write(part.optimizer.get(), step, out)) {
        return false;
      }
    }
    return true;
  }

  static ParameterGroupOptimizer read(ByteReader in) {
    ParameterGroupOptimizer groups = new ParameterGroupOptimizer(in.int32(), new ArrayList<>());
    for (int parts = in.count(1, "groups"); parts > 0; parts--) {
      List<ParameterLayout.Entry> tensors = new ArrayList<>();
      for (int left = in.count(1, "tensors"); left > 0; left--) {
        tensors.add(new ParameterLayout.Entry("", List.of(in.int32()), in.int32()));
      }
      Optional<Optimizer> own = in.bool() ? Optional.of(OptimizerCodec.read(in)) : Optional.empty();
      groups.parts.add(new Part("", tensors, own));
    }
    return groups;
  }

  /** Sets the gradients of frozen tensors to zero, so that they do not count for a norm. */
  void clearFrozen(float[] gradient) {
    requireSize(gradient);
    for (Part part : parts) {
      if (part.optimizer.isEmpty()) {
        part.tensors.forEach(tensor -> Arrays.fill(gradient, tensor.from(), tensor.to(), 0));
      }
    }
  }

  private void requireSize(float[] vector) {
    if (vector.length != size) {
      throw new IllegalArgumentException(
          "the layout of the groups has " + size + " parameters, but the job has " + vector.length);
    }
  }

  @Override
  public void apply(
      float[] parameters, float[] gradientSum, double weight, float[][] state, long step) {
    requireSize(parameters);
    ElementwiseOptimizer.Update update =
        new ElementwiseOptimizer.Update(parameters, gradientSum, weight, state, step);
    for (Part part : parts) {
      part.optimizer.ifPresent(
          optimizer -> apply(ScheduledRateOptimizer.at(optimizer, step), part, update));
    }
  }

  private static void apply(Optimizer optimizer, Part part, ElementwiseOptimizer.Update update) {
    if (optimizer instanceof ElementwiseOptimizer inPlace) {
      part.tensors.forEach(tensor -> inPlace.apply(update, tensor.from(), tensor.to()));
      return;
    }
    // Other optimizers may compute norms, so they get the whole group as one vector.
    float[] parameters = gather(part, update.parameters());
    float[][] state = new float[optimizer.slots()][];
    Arrays.setAll(state, slot -> gather(part, update.state()[slot]));
    optimizer.apply(
        parameters, gather(part, update.gradientSum()), update.weight(), state, update.step());
    scatter(part, parameters, update.parameters());
    for (int slot = 0; slot < state.length; slot++) {
      scatter(part, state[slot], update.state()[slot]);
    }
  }

  private static float[] gather(Part part, float[] all) {
    FloatBuffer own =
        FloatBuffer.allocate(part.tensors.stream().mapToInt(ParameterLayout.Entry::length).sum());
    part.tensors.forEach(tensor -> own.put(all, tensor.from(), tensor.length()));
    return own.array();
  }

  private static void scatter(Part part, float[] own, float[] all) {
    FloatBuffer values = FloatBuffer.wrap(own);
    part.tensors.forEach(tensor -> values.get(all, tensor.from(), tensor.length()));
  }
}
