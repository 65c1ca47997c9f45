package io.quorate.spring;

import io.quorate.consensus.raft.RaftNode;
import io.quorate.core.NodeId;
import io.quorate.resilience.BreakerRegistry;
import io.quorate.resilience.CircuitBreaker;
import java.util.LinkedHashMap;
import java.util.List;
import java.util.Map;
import java.util.Optional;

/**
 * The health of this node. The status is "down" if a component has failed, and "out of service" if
 * the node is not ready or a store has no quorum. Open breakers are listed but do not affect the
 * status, since they indicate the failure of another system.
 */
record QuorateHealth(WatchedGroups groups, List<BreakerRegistry> registries) {
  enum Condition {
    UP,
    OUT_OF_SERVICE,
    DOWN
  }

  /** The status of the indicator, and its details. */
  record State(Condition condition, Map<String, Object> details) {}

  /** Asks all nodes, and blocks for up to two seconds. */
  State state() {
    Optional<String> problem = groups.problem();
    Map<String, Object> details = details();
    problem.ifPresent(text -> details.put("problem", text));
    if (groups.hasFailed()) {
      return new State(Condition.DOWN, details);
    }
    return new State(problem.isEmpty() ? Condition.UP : Condition.OUT_OF_SERVICE, details);
  }

  Map<String, Object> details() {
    Map<String, Object> details = new LinkedHashMap<>();
    groups.byName().forEach((name, group) -> details.put(name, describe(group)));
    List<String> open =
        registries.stream()
            .flatMap(registry -> registry.breakers().stream())
            .filter(breaker -> breaker.state() != CircuitBreaker.State.CLOSED)
            .map(CircuitBreaker::name)
            .toList();
    if (!open.isEmpty()) {
      details.put("openBreakers", open);
    }
    return details;
  }

  private static String describe(RaftNode<?, ?, ?> group) {
    return group
        .failure()
        .map(failure -> "failed: " + failure.getMessage())
        .or(() -> group.status().leader().map(NodeId::value).map(leader -> "led by " + leader))
        .orElse("no leader");
  }
}
