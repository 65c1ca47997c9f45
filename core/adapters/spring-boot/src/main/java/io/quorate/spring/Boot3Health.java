package io.quorate.spring;

import org.springframework.boot.actuate.health.Health;
import org.springframework.boot.actuate.health.HealthIndicator;

/** {@link QuorateHealth} for Spring Boot 3. */
record Boot3Health(QuorateHealth node) implements HealthIndicator {
  @Override
  public Health health() {
    QuorateHealth.State state = node.state();
    return Health.status(state.condition().name()).withDetails(state.details()).build();
  }
}
