package io.quorate.spring;

import io.quorate.core.Environment;
import io.quorate.core.admin.Admin;
import java.time.Duration;
import java.util.Map;
import org.springframework.beans.factory.ObjectProvider;
import org.springframework.boot.actuate.endpoint.annotation.Endpoint;
import org.springframework.boot.actuate.endpoint.annotation.ReadOperation;

/** The Actuator endpoint {@code quorate}: the reports of all nodes, which contain no user data. */
@Endpoint(id = "quorate")
final class QuorateEndpoint {
  private static final Duration SILENCE = Duration.ofMillis(1_500);

  private final WatchedGroups groups;
  private final ObjectProvider<Environment> node;

  QuorateEndpoint(WatchedGroups groups, ObjectProvider<Environment> node) {
    this.groups = groups;
    this.node = node;
  }

  /** Empty for an application without a node, which this request must not start. */
  @ReadOperation
  public Map<String, Object> nodes() {
    return !groups.hasNode() ? Map.of() : Admin.of(node.getObject()).gather(SILENCE).join().toMap();
  }
}
