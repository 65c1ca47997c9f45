package io.quorate.spring;

import org.springframework.boot.health.contributor.Health;
import org.springframework.boot.health.contributor.HealthIndicator;

/** {@link QuorateHealth} as an indicator of Spring's Actuator. */
record QuorateHealthIndicator(QuorateHealth node) implements HealthIndicator {
  @Override
  public Health health() {
    QuorateHealth.State state = node.state();
    return Health.status(state.condition().name()).withDetails(state.details()).build();
  }
}
