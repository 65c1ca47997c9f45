package io.quorate.replication.training.optimizer;

import io.quorate.replication.training.Optimizer;
import io.quorate.replication.training.ParameterLayout.Entry;
import io.quorate.replication.training.optimizer.ElementwiseOptimizer.Update;
import io.quorate.replication.training.optimizer.ParameterGroupOptimizer.Part;
import java.util.ArrayList;
import java.util.Arrays;
import java.util.List;
import java.util.Optional;

/**
 * Keeps the built-in optimizers away from the tensors that have no gradient in a step. The result
 * consists of groups, which workers of every release can apply to their replicas. Pure.
 *
 * @param lengths of the tensors, in the order of the parameters; empty if no tensor is skipped
 * @param isDelayed true if a codec keeps entries back. Zeros then prove nothing, unless the
 *     optimizer's state shows that the tensor has never had a gradient
 */
public record UnreachedTensorFilter(List<Integer> lengths, boolean isDelayed) {
  /** The optimizer for one update; {@code optimizer} itself if every tensor has a gradient. */
  public Optimizer applyTo(Optimizer optimizer, Update update) {
    List<Entry> unreached = new ArrayList<>();
    int from = 0;
    for (int length : lengths) {
      Entry tensor = range(from, from + length);
      if (isZero(update.gradientSum(), tensor)
          && (!isDelayed || Arrays.stream(update.state()).allMatch(its -> isZero(its, tensor)))) {
        unreached.add(tensor);
      }
      from += length;
    }
    return unreached.isEmpty() ? optimizer : without(unreached, optimizer, update);
  }

  private static Entry range(int from, int to) {
    return new Entry("", List.of(to - from), from);
  }

  private static boolean isZero(float[] vector, Entry tensor) {
    for (int i = tensor.from(), to = tensor.to(); i < to; i++) {
      if (vector[i] != 0) {
        return false;
      }
    }
    return true;
  }

  private static Optimizer without(List<Entry> unreached, Optimizer optimizer, Update update) {
    Optimizer present = ScheduledRateOptimizer.at(optimizer, update.step());
    if (present instanceof NormClippingOptimizer(Optimizer inner, double maxNorm)) {
      return new NormClippingOptimizer(without(unreached, inner, update), maxNorm);
    }
    if (!(present instanceof ElementwiseOptimizer || present instanceof ParameterGroupOptimizer)) {
      return present;
    }
    int size = update.parameters().length;
    List<Part> parts =
        present instanceof ParameterGroupOptimizer groups
            ? groups.partsOf(update.parameters())
            : List.of(new Part("", List.of(range(0, size)), Optional.of(present)));
    return new ParameterGroupOptimizer(
        size, parts.stream().map(part -> without(unreached, part, update.step())).toList());
  }

  private static Part without(List<Entry> unreached, Part part, long step) {
    if (part.optimizer().filter(its -> takesAnyLength(its, step)).isEmpty()) {
      return part;
    }
    List<Entry> left = new ArrayList<>();
    for (Entry tensor : part.tensors()) {
      int from = tensor.from();
      int to = tensor.to();
      for (Entry gap : unreached) {
        if (gap.from() < to && gap.to() > from) {
          if (gap.from() > from) {
            left.add(range(from, gap.from()));
          }
          from = gap.to();
        }
      }
      if (from < to) {
        left.add(range(from, to));
      }
    }
    return new Part(part.name(), left, part.optimizer());
  }

  /** A user's optimizer may rely on the positions in its vectors, so it gets them whole. */
  private static boolean takesAnyLength(Optimizer optimizer, long step) {
    Optimizer present = ScheduledRateOptimizer.at(optimizer, step);
    return present instanceof NormClippingOptimizer clipping
        ? takesAnyLength(clipping.optimizer(), step)
        : present instanceof ElementwiseOptimizer;
  }
}
