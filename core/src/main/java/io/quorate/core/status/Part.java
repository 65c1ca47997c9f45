package io.quorate.core.status;

import io.quorate.core.catalog.ComponentId;
import java.util.Map;
import java.util.Optional;

/**
 * A component on one node, as that node has reported it.
 *
 * @param fields the whole report, for the codec of a component in another module
 */
public record Part(String node, ComponentId id, Status status, Map<String, Object> fields) {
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
  public Part on(String other) {
    return new Part(other, id, status, fields);
  }

  /** The details; empty if the component has not reported them, or is of another kind. */
  public <D extends Detail> Optional<D> detail(Class<D> type) {
    return Optional.of(status.detail()).filter(type::isInstance).map(type::cast);
  }

  /** The details of a Raft group. A replica without a report neither leads nor votes. */
  public Detail.Replica replica() {
    return detail(Detail.Replica.class).orElse(Detail.Replica.UNKNOWN);
  }
}
