package io.quorate.core.status;

import io.quorate.core.catalog.ComponentId;
import java.util.Map;
import java.util.Optional;

/**
 * A component on one node, as that node has reported it.
 *
 * @param fields the whole report, for the codec of a component in another module
 */
public record ReportedComponent(
    String node, ComponentId id, ComponentStatus status, Map<String, Object> fields) {
  public String kind() {
    return id.kind();
  }

  public String name() {
    return id.name();
  }

  /** The form {@code KIND/NAME}. */
  public String title() {
    return id.toString();
  }

  /** The same component as the target of an action on {@code other}. */
  public ReportedComponent on(String other) {
    return new ReportedComponent(other, id, status, fields);
  }

  /** The details; empty if the component has not reported them, or is of another kind. */
  public <D extends ComponentDetail> Optional<D> detail(Class<D> type) {
    return Optional.of(status.detail()).filter(type::isInstance).map(type::cast);
  }

  /** The details of a Raft group. A replica without a report neither leads nor votes. */
  public ComponentDetail.Replica replica() {
    return detail(ComponentDetail.Replica.class).orElse(ComponentDetail.Replica.UNKNOWN);
  }
}
