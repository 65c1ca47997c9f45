package io.quorate.replication.training;

import java.util.Objects;
import java.util.Optional;
import java.util.function.Predicate;

/**
 * Tensors that have their own optimizer, for {@link Optimizer#grouped}.
 *
 * @param name appears in errors and in the optimizer's description
 * @param names selects the tensors by their names in the {@link ParameterLayout}
 * @param optimizer empty if the tensors are frozen
 */
public record ParameterGroup(String name, Predicate<String> names, Optional<Optimizer> optimizer) {
  public ParameterGroup {
    Objects.requireNonNull(name, "name");
    Objects.requireNonNull(names, "names");
    Objects.requireNonNull(optimizer, "optimizer");
  }

  /** A group that {@code optimizer} updates. */
  public static ParameterGroup of(String name, Predicate<String> names, Optimizer optimizer) {
    return new ParameterGroup(name, names, Optional.of(optimizer));
  }

  /** A group that keeps its values, even with weight decay, and does not count for clipping. */
  public static ParameterGroup frozen(String name, Predicate<String> names) {
    return new ParameterGroup(name, names, Optional.empty());
  }
}
