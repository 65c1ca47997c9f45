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
public record ComponentStatus(
    SortedMap<HealthAspect, HealthCondition> conditions,
    List<String> members,
    Traits traits,
    ComponentDetail detail,
    List<HealthFinding> problems) {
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

  public ComponentStatus {
    conditions = Collections.unmodifiableSortedMap(new TreeMap<>(conditions));
    members = List.copyOf(members);
    problems = List.copyOf(problems);
  }

  /** The status of a running component. */
  public static ComponentStatus of(Collection<NodeId> members, ComponentDetail detail) {
    return new ComponentStatus(
            new TreeMap<>(),
            names(members),
            new Traits(false, false, false, "", Optional.empty()),
            detail,
            List.of())
        .with(HealthAspect.RUNNING, true);
  }

  /** The names of {@code nodes}, in their order. */
  public static List<String> names(Collection<NodeId> nodes) {
    return nodes.stream().map(NodeId::value).toList();
  }

  public ComponentStatus with(HealthAspect aspect, boolean value) {
    return with(aspect, HealthCondition.of(value, ""));
  }

  public ComponentStatus with(HealthAspect aspect, HealthCondition condition) {
    SortedMap<HealthAspect, HealthCondition> next = new TreeMap<>(conditions);
    next.put(aspect, condition);
    return new ComponentStatus(next, members, traits, detail, problems);
  }

  private ComponentStatus with(Traits next) {
    return new ComponentStatus(conditions, members, next, detail, problems);
  }

  /** Marks the component as stopped if there is a {@code failure}. */
  public ComponentStatus withFailure(Optional<String> failure) {
    return with(HealthAspect.RUNNING, HealthCondition.of(failure.isEmpty(), failure.orElse("")));
  }

  /** States the reason why dead keys are not purged, if there is one. */
  public ComponentStatus withPurgeObstacle(Optional<String> obstacle) {
    return obstacle
        .map(text -> with(HealthAspect.PURGING, HealthCondition.of(false, text)))
        .orElse(this);
  }

  public ComponentStatus withBackup() {
    return with(new Traits(true, selects(), recoverable(), group(), spare()));
  }

  public ComponentStatus withGroup(String group) {
    return with(new Traits(backup(), selects(), recoverable(), group, spare()));
  }

  public ComponentStatus withSpare(long spare) {
    return with(new Traits(backup(), selects(), recoverable(), group(), Optional.of(spare)));
  }

  public HealthCondition condition(HealthAspect aspect) {
    return conditions.getOrDefault(aspect, HealthCondition.NOT_STATED);
  }

  /** Returns whether {@code aspect} is known to hold. */
  public boolean is(HealthAspect aspect) {
    return condition(aspect).value() == HealthCondition.Truth.TRUE;
  }

  /** Returns whether {@code aspect} is known not to hold. */
  public boolean isNot(HealthAspect aspect) {
    return condition(aspect).value() == HealthCondition.Truth.FALSE;
  }

  /** Returns whether the component has reported, runs, and does not lack its data. */
  public boolean isReady() {
    return is(HealthAspect.RUNNING) && !isNot(HealthAspect.SERVING);
  }

  /** Returns whether the component runs, and is still reading its files. */
  public boolean isOpening() {
    return is(HealthAspect.RUNNING)
        && condition(HealthAspect.SERVING).reason() == HealthCondition.Reason.OPENING;
  }

  /** The error that has stopped the component. */
  public Optional<String> failure() {
    return messageIf(HealthCondition.Truth.FALSE);
  }

  /** The reason why the component has made no report. */
  public Optional<String> unreported() {
    return messageIf(HealthCondition.Truth.UNKNOWN);
  }

  private Optional<String> messageIf(HealthCondition.Truth running) {
    return Optional.of(condition(HealthAspect.RUNNING))
        .filter(its -> its.value() == running)
        .map(HealthCondition::message);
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
    return switch (detail) {
      case ComponentDetail.Quorum quorum -> Optional.of(quorum.keys());
      case ComponentDetail.Eventual(long keys) -> Optional.of(keys);
      case ComponentDetail.None _,
          ComponentDetail.Replica _,
          ComponentDetail.Shards _,
          ComponentDetail.Training _,
          ComponentDetail.Membership _,
          ComponentDetail.DailyJobs _,
          ComponentDetail.Directory _,
          ComponentDetail.Cluster _,
          ComponentDetail.Topics _ ->
          Optional.empty();
    };
  }
}
