package io.quorate.spring;

import org.springframework.boot.health.contributor.Health;
import org.springframework.boot.health.contributor.HealthIndicator;

/** {@link QuorateHealth} for Spring Boot 4. */
record Boot4Health(QuorateHealth node) implements HealthIndicator {
  @Override
  public Health health() {
    QuorateHealth.State state = node.state();
    return Health.status(state.condition().name()).withDetails(state.details()).build();
  }
}
