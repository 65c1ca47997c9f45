package io.quorate.resilience;

import java.util.ArrayList;
import java.util.LinkedHashMap;
import java.util.List;
import java.util.Map;

/**
 * A component with metrics: breaker, guard, cache, limit, balancer. Adapters of metrics libraries
 * need only this interface.
 */
public interface Measured {
  /**
   * The current metrics of this component. Each one stays readable for as long as it is kept.
   * Components with changing members (registries, balancers) return other metrics later. Shared
   * breakers and limits are reported by all their users, with metrics that are equal.
   */
  List<Figure> figures();

  /**
   * The current values for a node's metrics: {@code metrics.include(guard::samples)}. A key is a
   * name as Prometheus spells it, followed by the names and values of its labels.
   */
  default Map<List<String>, Double> samples() {
    Map<List<String>, Double> samples = new LinkedHashMap<>();
    for (Figure figure : figures()) {
      String suffix = figure.kind() == Figure.Kind.COUNTER ? "_total" : "";
      List<String> key = new ArrayList<>(List.of(figure.name().replace('.', '_') + suffix));
      figure.tags().forEach((tag, value) -> key.addAll(List.of(tag.replace('.', '_'), value)));
      samples.put(List.copyOf(key), figure.read());
    }
    return samples;
  }
}
