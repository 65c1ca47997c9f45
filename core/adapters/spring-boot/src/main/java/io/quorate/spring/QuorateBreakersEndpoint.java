package io.quorate.spring;

import io.quorate.resilience.BreakerRegistry;
import io.quorate.resilience.CircuitBreaker;
import java.util.List;
import java.util.Map;
import java.util.TreeMap;
import java.util.function.Supplier;
import org.slf4j.Logger;
import org.slf4j.LoggerFactory;
import org.springframework.boot.actuate.endpoint.Access;
import org.springframework.boot.actuate.endpoint.InvalidEndpointRequestException;
import org.springframework.boot.actuate.endpoint.annotation.Endpoint;
import org.springframework.boot.actuate.endpoint.annotation.ReadOperation;
import org.springframework.boot.actuate.endpoint.annotation.Selector;
import org.springframework.boot.actuate.endpoint.annotation.WriteOperation;

/** The Actuator endpoint {@code quoratebreakers}: the circuit breakers of this process. */
@Endpoint(id = "quoratebreakers", defaultAccess = Access.READ_ONLY)
final class QuorateBreakersEndpoint {
  private static final Logger log = LoggerFactory.getLogger(QuorateBreakersEndpoint.class);

  private final Supplier<List<BreakerRegistry>> registries;
  private final QuorateGuards guards;

  QuorateBreakersEndpoint(Supplier<List<BreakerRegistry>> registries, QuorateGuards guards) {
    this.registries = registries;
    this.guards = guards;
  }

  @ReadOperation
  public Map<String, Map<String, Object>> breakers() {
    Map<String, Map<String, Object>> all = new TreeMap<>();
    byName().forEach((name, breaker) -> all.put(name, describe(breaker)));
    return all;
  }

  /** Returns null, which becomes status 404, for an unknown name. */
  @ReadOperation
  public Map<String, Object> breaker(@Selector String name) {
    CircuitBreaker breaker = byName().get(name);
    return breaker == null ? null : describe(breaker);
  }

  /** Forces a breaker open or closed; {@code CLOSED} returns it to automatic operation. */
  @WriteOperation
  public Map<String, Object> setState(@Selector String name, CircuitBreaker.State state) {
    CircuitBreaker breaker = byName().get(name);
    if (breaker == null) {
      throw invalid("name must be that of a breaker, was " + name);
    }
    switch (state) {
      case FORCED_OPEN -> breaker.forceOpen();
      case FORCED_CLOSED -> breaker.forceClosed();
      case CLOSED -> breaker.reset();
      default -> throw invalid("state must be FORCED_OPEN, FORCED_CLOSED or CLOSED, was " + state);
    }
    log.info("circuit breaker set through the endpoint name={} state={}", name, state);
    return describe(breaker);
  }

  private static InvalidEndpointRequestException invalid(String message) {
    return new InvalidEndpointRequestException(message, message);
  }

  private Map<String, CircuitBreaker> byName() {
    Map<String, CircuitBreaker> all = new TreeMap<>();
    guards.all().stream()
        .flatMap(guard -> guard.breaker().stream())
        .forEach(breaker -> all.put(breaker.name(), breaker));
    registries.get().stream()
        .flatMap(registry -> registry.breakers().stream())
        .forEach(breaker -> all.putIfAbsent(breaker.name(), breaker));
    return all;
  }

  private static Map<String, Object> describe(CircuitBreaker breaker) {
    CircuitBreaker.Stats stats = breaker.stats();
    return new TreeMap<>(
        Map.of(
            "state", stats.state().name(),
            "calls", stats.calls(),
            "failures", stats.failures(),
            "slowCalls", stats.slowCalls(),
            "openings", stats.openings(),
            "rejected", stats.rejected()));
  }
}
