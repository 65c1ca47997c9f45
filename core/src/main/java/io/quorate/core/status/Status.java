package io.quorate.core.status;

import io.quorate.core.NodeId;
import java.util.Collection;
import java.util.Collections;
import java.util.List;
import java.util.Optional;
import java.util.SortedMap;
import java.util.TreeMap;

/**
 * The state of one component on one node. Immutable.
 *
 * @param members the nodes that should have the component
 * @param problems the component's own findings, which {@code doctor} prints
 */
public record Status(
    SortedMap<Aspect, Condition> conditions,
    List<String> members,
    Traits traits,
    Detail detail,
    List<Finding> problems) {
  /**
   * The properties that components of any kind may state.
   *
   * @param backup true if the component can be saved and restored
   * @param selects true if the component can restore a part of an archive
   * @param recoverable true if the component can secure, compare and replace its data
   * @param group the Raft group with the component's data; empty if there is none
   * @param spare the number of replicas that a quorum can do without
   */
  public record Traits(
      boolean backup, boolean selects, boolean recoverable, String group, Optional<Long> spare) {}

  public Status {
    conditions = Collections.unmodifiableSortedMap(new TreeMap<>(conditions));
    members = List.copyOf(members);
    problems = List.copyOf(problems);
  }

  /** The status of a running component. */
  public static Status of(Collection<NodeId> members, Detail detail) {
    return new Status(
            new TreeMap<>(),
            names(members),
            new Traits(false, false, false, "", Optional.empty()),
            detail,
            List.of())
        .with(Aspect.RUNNING, true);
  }

  /** The names of {@code nodes}, in their order. */
  public static List<String> names(Collection<NodeId> nodes) {
    return nodes.stream().map(NodeId::value).toList();
  }

  public Status with(Aspect aspect, boolean value) {
    return with(aspect, Condition.of(value, ""));
  }

  public Status with(Aspect aspect, Condition condition) {
    SortedMap<Aspect, Condition> next = new TreeMap<>(conditions);
    next.put(aspect, condition);
    return new Status(next, members, traits, detail, problems);
  }

  private Status with(Traits next) {
    return new Status(conditions, members, next, detail, problems);
  }

  /** Marks the component as stopped if there is a {@code failure}. */
  public Status withFailure(Optional<String> failure) {
    return with(Aspect.RUNNING, Condition.of(failure.isEmpty(), failure.orElse("")));
  }

  public Status withBackup() {
    return with(new Traits(true, selects(), recoverable(), group(), spare()));
  }

  public Status withGroup(String group) {
    return with(new Traits(backup(), selects(), recoverable(), group, spare()));
  }

  public Status withSpare(long spare) {
    return with(new Traits(backup(), selects(), recoverable(), group(), Optional.of(spare)));
  }

  public Condition condition(Aspect aspect) {
    return conditions.getOrDefault(aspect, Condition.NOT_STATED);
  }

  /** Returns whether {@code aspect} is known to hold. */
  public boolean is(Aspect aspect) {
    return condition(aspect).value() == Condition.Truth.TRUE;
  }

  /** Returns whether {@code aspect} is known not to hold. */
  public boolean isNot(Aspect aspect) {
    return condition(aspect).value() == Condition.Truth.FALSE;
  }

  /** Returns whether the component has reported, runs, and does not lack its data. */
  public boolean isReady() {
    return is(Aspect.RUNNING) && !isNot(Aspect.SERVING);
  }

  /** Returns whether the component runs, but has not opened its files yet. */
  public boolean isOpening() {
    return is(Aspect.RUNNING) && condition(Aspect.SERVING).reason() == Condition.Reason.OPENING;
  }

  /** The error that has stopped the component. */
  public Optional<String> failure() {
    return messageIf(Condition.Truth.FALSE);
  }

  /** The reason why the component has made no report. */
  public Optional<String> unreported() {
    return messageIf(Condition.Truth.UNKNOWN);
  }

  private Optional<String> messageIf(Condition.Truth running) {
    return Optional.of(condition(Aspect.RUNNING))
        .filter(its -> its.value() == running)
        .map(Condition::message);
  }

  public boolean backup() {
    return traits.backup;
  }

  public boolean selects() {
    return traits.selects;
  }

  public boolean recoverable() {
    return traits.recoverable;
  }

  public String group() {
    return traits.group;
  }

  public Optional<Long> spare() {
    return traits.spare;
  }

  /** The number of keys on this node, if the component counts them. */
  public Optional<Long> keys() {
    if (detail instanceof Detail.Quorum quorum) {
      return Optional.of(quorum.keys());
    }
    return detail instanceof Detail.Eventual eventual
        ? Optional.of(eventual.keys())
        : Optional.empty();
  }
}
