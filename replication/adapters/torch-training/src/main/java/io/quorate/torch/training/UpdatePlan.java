package io.quorate.torch.training;

import io.quorate.replication.training.Optimizer;
import io.quorate.replication.training.ParameterLayout;
import io.quorate.replication.training.optimizer.NormClippingOptimizer;
import io.quorate.replication.training.optimizer.ParameterGroupOptimizer;
import io.quorate.replication.training.optimizer.ScheduledRateOptimizer;
import java.util.ArrayList;
import java.util.HashMap;
import java.util.List;
import java.util.Map;

/**
 * One step of an {@link Optimizer}, in the terms of the exported update.
 *
 * @param maxNorm infinite without clipping
 * @param rules one for each tensor of the layout
 */
record UpdatePlan(double maxNorm, List<UpdateRule> rules) {
  private record Range(int from, int to) {}

  /**
   * Translates an optimizer.
   *
   * @throws IllegalArgumentException if the exported update cannot follow it
   */
  static UpdatePlan of(Optimizer optimizer, long step, TrainingExport export) {
    Optimizer present = ScheduledRateOptimizer.at(optimizer, step);
    double maxNorm = Double.POSITIVE_INFINITY;
    if (present instanceof NormClippingOptimizer(Optimizer inner, double limit)) {
      present = ScheduledRateOptimizer.at(inner, step);
      maxNorm = limit;
    }
    Map<Range, UpdateRule> byRange = new HashMap<>();
    if (present instanceof ParameterGroupOptimizer groups) {
      for (ParameterGroupOptimizer.Part part : groups.parts()) {
        UpdateRule rule =
            part.optimizer()
                .map(own -> UpdateRule.of(ScheduledRateOptimizer.at(own, step), step))
                .orElse(UpdateRule.FROZEN);
        assign(rule, part.tensors(), byRange);
      }
    } else {
      assign(UpdateRule.of(present, step), export.layout().entries(), byRange);
    }
    List<UpdateRule> rules = new ArrayList<>();
    for (ParameterLayout.Entry tensor : export.layout().entries()) {
      UpdateRule rule = byRange.get(new Range(tensor.from(), tensor.to()));
      if (rule == null) {
        throw new IllegalArgumentException(
            "the groups must have the layout of the export, but lack its tensor " + tensor.name());
      }
      // As in PyTorch, a frozen group does not stop the statistics of its layers.
      boolean isStatistic = export.state().get(rules.size()).role() == StoredWeight.Role.STATISTIC;
      rules.add(isStatistic ? UpdateRule.STATISTIC : rule);
    }
    return new UpdatePlan(maxNorm, rules);
  }

  private static void assign(
      UpdateRule rule, List<ParameterLayout.Entry> tensors, Map<Range, UpdateRule> byRange) {
    tensors.forEach(tensor -> byRange.put(new Range(tensor.from(), tensor.to()), rule));
  }
}
