package io.quorate.resilience;

import java.util.List;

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
}
