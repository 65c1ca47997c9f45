package io.quorate.spring;

import io.quorate.core.status.ClusterSurvey;
import io.quorate.core.status.NodeStatus;
import io.quorate.core.status.ReportedComponent;
import io.quorate.core.status.StatusReportCodec;
import io.quorate.resilience.BreakerRegistry;
import io.quorate.resilience.CircuitBreaker;
import io.quorate.resilience.Guard;
import java.util.LinkedHashMap;
import java.util.List;
import java.util.Map;
import java.util.Optional;
import java.util.stream.Stream;

/**
 * The health of this node. The status is "down" if a component has failed, and "out of service" if
 * the node is not ready or a store has no quorum. Open breakers are listed but do not affect the
 * status, since they indicate the failure of another system.
 */
record QuorateHealth(
    NodeAdminHolder admin,
    List<BreakerRegistry> registries,
    QuorateGuards guards,
    TopicLifecycle topics) {
  enum Condition {
    UP,
    OUT_OF_SERVICE,
    DOWN
  }

  /** The status of the indicator, and its details. */
  record State(Condition condition, Map<String, Object> details) {}

  /** Asks all nodes, and blocks for up to two seconds. */
  State state() {
    Optional<String> problem = objection("/health").or(topics::objection);
    Map<String, Object> details = details();
    problem.ifPresent(text -> details.put("problem", text));
    if (objection("/live").isPresent()) {
      return new State(Condition.DOWN, details);
    }
    return new State(problem.isEmpty() ? Condition.UP : Condition.OUT_OF_SERVICE, details);
  }

  Map<String, Object> details() {
    Map<String, Object> details = new LinkedHashMap<>();
    admin
        .get()
        .ifPresent(own -> addGroups(StatusReportCodec.node(own.report().join().toMap()), details));
    List<String> open =
        Stream.concat(
                registries.stream().flatMap(registry -> registry.breakers().stream()),
                guards.all().stream().flatMap(guard -> guard.breaker().stream()))
            .filter(breaker -> breaker.state() != CircuitBreaker.State.CLOSED)
            .map(CircuitBreaker::name)
            .distinct()
            .toList();
    if (!open.isEmpty()) {
      details.put("openBreakers", open);
    }
    Map<String, String> states = new LinkedHashMap<>();
    for (Guard guard : guards.all()) {
      states.put(guard.name(), guard.breaker().map(own -> own.state().name()).orElse("NO_BREAKER"));
    }
    if (!states.isEmpty()) {
      details.put("guards", states);
    }
    return details;
  }

  private Optional<String> objection(String path) {
    return admin
        .get()
        .map(own -> own.page(path).join())
        .filter(page -> page.status() != 200)
        .map(page -> page.body().strip());
  }

  private static void addGroups(NodeStatus node, Map<String, Object> details) {
    ClusterSurvey own = new ClusterSurvey(List.of(node), node.name());
    own.groups().stream()
        .filter(group -> own.storeOf(group).isEmpty())
        .forEach(group -> details.put(group.name(), describe(group.newest())));
  }

  private static String describe(ReportedComponent group) {
    return group
        .status()
        .failure()
        .map(failure -> "failed: " + failure)
        .or(() -> group.replica().leader().map(leader -> "led by " + leader))
        .orElse("no leader");
  }
}
