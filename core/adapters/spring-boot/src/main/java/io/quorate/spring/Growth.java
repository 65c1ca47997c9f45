package io.quorate.spring;

import io.quorate.consensus.coordination.Coordination;
import io.quorate.consensus.coordination.NodeList;
import io.quorate.consensus.raft.RaftNode;
import io.quorate.consensus.raft.RaftStatus;
import io.quorate.consensus.raft.Role;
import io.quorate.core.NodeId;
import java.time.Duration;
import java.util.Collection;
import java.util.List;
import java.util.SortedSet;
import java.util.TreeSet;
import java.util.concurrent.CompletableFuture;
import java.util.concurrent.CompletionException;
import java.util.concurrent.Executor;
import java.util.concurrent.TimeUnit;
import java.util.concurrent.atomic.AtomicBoolean;
import java.util.function.Supplier;
import org.slf4j.Logger;
import org.slf4j.LoggerFactory;

/**
 * The members of the settings, some of which may have been added later. New nodes open each group
 * without members, so that they cannot form another one without its data, and its leader adds them.
 *
 * @param initial the members with which the cluster began; all if empty
 */
record Growth(NodeId self, SortedSet<NodeId> members, Collection<NodeId> initial) {
  private static final Logger log = LoggerFactory.getLogger(Growth.class);
  private static final Duration PATIENCE = Duration.ofMinutes(10);

  private static final Executor SOON =
      CompletableFuture.delayedExecutor(10, TimeUnit.SECONDS, Runnable::run);

  Growth {
    if (!members.containsAll(initial)) {
      throw new IllegalArgumentException(
          "quorate.initial-members must be some of quorate.members "
              + members
              + ", were "
              + initial);
    }
  }

  /** Returns whether members were added, or may be. */
  boolean isPlanned() {
    return !initial.isEmpty();
  }

  /** The members with which the cluster began. */
  Collection<NodeId> first() {
    return initial.isEmpty() ? members : initial;
  }

  /** The members with which this node opens its groups. */
  Collection<NodeId> founders() {
    return first().contains(self) ? first() : List.of();
  }

  /** Adds the later members to {@code group} whenever this node leads it. */
  void follow(String name, RaftNode<?, ?, ?> group) {
    whileLeading(
        group,
        "members are not added, trying again group=" + name,
        () -> {
          SortedSet<NodeId> missing = new TreeSet<>(members);
          missing.removeAll(group.status().configuration().voters());
          return missing.isEmpty()
              ? CompletableFuture.completedFuture(null)
              : group.changeMembers(missing, List.of(), PATIENCE);
        });
  }

  /** Adds the later members to the list of nodes, which alone may change this group. */
  void follow(Coordination coordination) {
    NodeList list = coordination.nodes();
    whileLeading(
        coordination.node(),
        "members are not added, trying again group=coordination",
        () -> list.current().thenCompose(listed -> addMissing(list, listed)));
  }

  private CompletableFuture<Void> addMissing(NodeList list, SortedSet<NodeId> listed) {
    return CompletableFuture.allOf(
        members.stream()
            .filter(member -> !listed.contains(member))
            .map(member -> list.add(member, PATIENCE))
            .toArray(CompletableFuture<?>[]::new));
  }

  /**
   * Runs {@code step} whenever this node begins to lead {@code group}, and until it succeeds.
   *
   * @param failed logged with the reason after the first failure
   */
  void whileLeading(RaftNode<?, ?, ?> group, String failed, Supplier<CompletableFuture<?>> step) {
    if (isPlanned()) {
      group.listen(new Repeated(group, failed, step)::run);
    }
  }

  /** Several runs never overlap. */
  private record Repeated(
      RaftNode<?, ?, ?> group,
      String failed,
      Supplier<CompletableFuture<?>> step,
      AtomicBoolean running,
      AtomicBoolean logged) {
    Repeated(RaftNode<?, ?, ?> group, String failed, Supplier<CompletableFuture<?>> step) {
      this(group, failed, step, new AtomicBoolean(), new AtomicBoolean());
    }

    void run(RaftStatus status) {
      if (status.role() == Role.LEADER && running.compareAndSet(false, true)) {
        step.get().whenComplete((done, failure) -> ended(failure));
      }
    }

    private void ended(Throwable failure) {
      running.set(false);
      if (failure == null) {
        logged.set(false);
      } else if (group.failure().isEmpty()) {
        if (logged.compareAndSet(false, true)) {
          Throwable cause = failure instanceof CompletionException ? failure.getCause() : failure;
          log.warn("{} reason=\"{}\"", failed, cause.getMessage());
        }
        SOON.execute(() -> run(group.status()));
      }
    }
  }
}
