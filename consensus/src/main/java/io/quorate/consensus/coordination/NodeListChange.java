package io.quorate.consensus.coordination;

import static io.quorate.consensus.catalog.NodeListVersion.FOLLOWED;
import static io.quorate.consensus.catalog.NodeListVersion.PROBLEM;
import static io.quorate.consensus.coordination.NodeList.POLL_NANOS;

import io.quorate.consensus.catalog.CatalogStore;
import io.quorate.consensus.catalog.NodeListState;
import io.quorate.consensus.catalog.NodeListVersion;
import io.quorate.consensus.catalog.NodeObserver;
import io.quorate.consensus.replica.FinalFailureClassifier;
import io.quorate.consensus.store.ConsistentStore;
import io.quorate.consensus.store.Versioned;
import io.quorate.core.IndeterminateException;
import io.quorate.core.NodeId;
import io.quorate.core.OperationException;
import io.quorate.core.RefusedException;
import io.quorate.core.argument.DurationClamp;
import io.quorate.core.callback.ReplyFuture;
import io.quorate.core.future.FailureInspector;
import io.quorate.core.lifecycle.Scope;
import io.quorate.core.lifecycle.StepRetryRule;
import io.quorate.core.status.ComponentKinds;
import io.quorate.core.status.HealthEvaluator;
import io.quorate.core.status.NodeStatus;
import java.time.Duration;
import java.util.Collection;
import java.util.List;
import java.util.Optional;
import java.util.Set;
import java.util.SortedSet;
import java.util.TreeSet;
import java.util.concurrent.CancellationException;
import java.util.concurrent.CompletableFuture;
import java.util.concurrent.CompletionException;
import java.util.function.Supplier;

/**
 * One call that changes a {@link NodeList}, on the caller's process. Its steps run in this order:
 *
 * <ol>
 *   <li>Read the list, wait until a new node runs, and check that a single node may grow.
 *   <li>Check that the catalog's entries can do without the leaving nodes.
 *   <li>Write the next list. From here on, the change continues even if the call fails.
 *   <li>Wait until the leader's {@link ReconcilerAttempt} has changed all components.
 *   <li>Check that the new node still runs, and has stored the cluster's id.
 *   <li>Check the receipts of the leaving nodes for a missed handoff.
 * </ol>
 */
final class NodeListChange {
  private static final long OPENING_NANOS = 15_000_000_000L;

  /** A change of the list: to {@code exactly} if that is present, otherwise by the two lists. */
  record Edit(List<NodeId> joining, List<NodeId> leaving, Optional<SortedSet<NodeId>> exactly) {
    SortedSet<NodeId> applyTo(Collection<NodeId> listed) {
      SortedSet<NodeId> next = new TreeSet<>(exactly.isPresent() ? exactly.get() : listed);
      next.addAll(joining);
      next.removeAll(leaving);
      return next;
    }
  }

  private final NodeList list;
  private final ConsistentStore<String, NodeListVersion> store;
  private final Optional<CatalogStore> catalog;
  private final String groupName;
  private final Scope scope;
  private final NodeObserver observer;
  private final Edit edit;
  private final List<NodeId> joining;
  private final Duration timeout;
  private final long deadlineNanos;
  private final ReplyFuture<Void> reply;

  /** True once the list may contain the change. */
  private volatile boolean written;

  /** Empty unless nodes leave a list that has a catalog. */
  private volatile Optional<NodeRemovalCheck> departure = Optional.empty();

  NodeListChange(NodeList list, NodeListContext context, Edit edit, Duration timeout) {
    this.list = list;
    this.store = context.store();
    this.catalog = context.catalog();
    this.groupName = context.groupName();
    this.scope = context.scope();
    this.observer = context.observer();
    this.reply = new ReplyFuture<>(store.environment());
    this.edit = edit;
    this.joining = edit.joining;
    this.timeout = timeout;
    this.deadlineNanos = scope.nowNanos() + DurationClamp.countable(timeout).toNanos();
  }

  CompletableFuture<Void> run() {
    repeat(() -> list.listing(deadlineNanos))
        .thenApply(found -> found.value().nodes())
        .thenCompose(listed ->
            check(listed)
                .thenCompose(runs -> checkGrowth(listed))
                .thenCompose(mayGrow -> checkDeparture(listed)))
        .thenCompose(checked -> repeat(this::write))
        .whenComplete((number, failure) -> written |= failure == null && number.isPresent())
        .thenCompose(number ->
            number.isPresent()
                ? repeat(() -> requireFollowed(number.get()))
                : CompletableFuture.failedFuture(
                    new RefusedException("the last node cannot be removed")))
        .thenCompose(followed -> repeat(this::requireRunning))
        .thenCompose(runs -> repeat(this::requireJoined))
        .thenCompose(joined -> requireReceipts())
        .exceptionally(failure -> failed(FailureInspector.cause(failure)))
        .whenComplete(reply::settle);
    return reply;
  }

  /** Repeats {@code step} after failures, until the deadline. */
  private <T> CompletableFuture<T> repeat(Supplier<CompletableFuture<T>> step) {
    return scope.repeat(
        // The reply is done if the caller has cancelled the call.
        () ->
            reply.isDone()
                ? CompletableFuture.failedFuture(new CancellationException())
                : step.get(),
        StepRetryRule.pausing(POLL_NANOS, POLL_NANOS)
            .within(deadlineNanos - scope.nowNanos())
            .after(failure -> !reply.isDone() && !FinalFailureClassifier.isHopeless(failure)));
  }

  /** Waits until a new node runs, so that a wrong name changes nothing. */
  private CompletableFuture<?> check(SortedSet<NodeId> listed) {
    if (listed.containsAll(joining)) {
      return CompletableFuture.completedFuture(null);
    }
    if (!listed.containsAll(edit.leaving)) {
      throw new RefusedException(
          "node " + edit.leaving.get(0) + " cannot be replaced, the listed nodes are " + listed);
    }
    NodeId node = joining.get(0);
    return repeat(() -> observer.probe(node, List.of(groupName)))
        .exceptionally(failure -> {
          throw new RefusedException(
              "node "
                  + node
                  + " has not opened its coordination within "
                  + timeout
                  + ", so the nodes have not changed: "
                  + FailureInspector.cause(failure).getMessage()
                  + ". If it runs, name a member among its peers, or give its address",
              failure);
        });
  }

  /** An initial member with a new disk can wait for the cluster's data only if it knows a peer. */
  private CompletableFuture<Void> checkGrowth(SortedSet<NodeId> listed) {
    SortedSet<NodeId> next = edit.applyTo(listed);
    if (catalog.isEmpty() || listed.size() > 1 || next.size() < 2 || !next.containsAll(listed)) {
      return CompletableFuture.allOf();
    }
    return repeat(() -> statusOf(listed.first()))
        .thenAccept(status -> {
          if (HealthEvaluator.lacksPeers(status)) {
            throw new RefusedException(
                "the cluster cannot grow, since its only initial member "
                    + status.name()
                    + " would begin a second cluster on a new disk. Restart "
                    + status.name()
                    + " with the addresses of the new nodes in withPeers, or in quorate.members");
          }
        });
  }

  private CompletableFuture<NodeStatus> statusOf(NodeId node) {
    return observer
        .survey(List.of(node), ComponentKinds.CLUSTER.kind())
        .thenApply(survey -> {
          NodeStatus status = survey.nodes().getFirst();
          if (status.state() == NodeStatus.State.SILENT) {
            throw new RefusedException("node " + node + " does not report its settings");
          }
          return status;
        });
  }

  /** Waits briefly, since nodes that have just started are still opening their components. */
  private CompletableFuture<Void> checkDeparture(SortedSet<NodeId> listed) {
    SortedSet<NodeId> next = edit.applyTo(listed);
    List<NodeId> leaving =
        edit.exactly.isPresent() ? NodeListState.without(listed, next) : edit.leaving;
    if (catalog.isEmpty() || leaving.isEmpty() || next.isEmpty()) {
      return CompletableFuture.allOf();
    }
    NodeRemovalCheck own = new NodeRemovalCheck(catalog.get(), observer, leaving, next);
    departure = Optional.of(own);
    return scope.repeat(
        () -> own.requirePossible(listed),
        StepRetryRule.pausing(POLL_NANOS, 5 * POLL_NANOS)
            .within(Math.min(OPENING_NANOS, deadlineNanos - scope.nowNanos())));
  }

  private CompletableFuture<Void> requireReceipts() {
    return departure.isEmpty()
        ? CompletableFuture.allOf()
        : repeat(departure.get()::missed)
            .thenAccept(missed -> {
              if (missed.isPresent()) {
                throw missed.get();
              }
            });
  }

  /** Returns the number of a list with the change; empty if no node would be left. */
  private CompletableFuture<Optional<Long>> write() {
    return list.listing(deadlineNanos)
        .thenCompose(found -> {
          NodeListVersion now = found.value();
          SortedSet<NodeId> next = edit.applyTo(now.nodes());
          if (next.isEmpty()) {
            return CompletableFuture.completedFuture(Optional.empty());
          }
          return needsNewList(now, next)
              .thenCompose(needed ->
                  needed
                      ? write(found, next)
                      : CompletableFuture.completedFuture(Optional.of(now.number())));
        });
  }

  private CompletableFuture<Optional<Long>> write(
      Versioned<NodeListVersion> found, SortedSet<NodeId> next) {
    return list.replace(found, next)
        .whenComplete((held, failure) ->
            written |= failure != null && !OperationException.hadNoEffect(failure))
        .thenCompose(replaced ->
            replaced
                ? CompletableFuture.completedFuture(Optional.of(found.value().number() + 1))
                : write());
  }

  /** Only a new list makes the leader look for components that it has not registered. */
  private CompletableFuture<Boolean> needsNewList(NodeListVersion now, SortedSet<NodeId> next) {
    if (!next.equals(now.nodes())) {
      return CompletableFuture.completedFuture(true);
    }
    return store
        .get(FOLLOWED)
        .thenApply(found ->
            found
                .map(Versioned::value)
                .filter(followed -> followed.number() == now.number())
                .filter(followed -> !followed.covers(now.number(), list.componentNames()))
                .isPresent());
  }

  /** Fails with the reason unless all components use the list with {@code number}. */
  private CompletableFuture<Void> requireFollowed(long number) {
    Set<String> names = list.componentNames();
    return store
        .get(FOLLOWED)
        .thenCompose(found -> {
          NodeListVersion followed =
              found.map(Versioned::value).orElse(NodeListVersion.of(0, List.of()));
          if (followed.covers(number, names)) {
            return CompletableFuture.completedFuture(null);
          }
          return store
              .get(PROBLEM)
              .thenAccept(problem -> {
                throw new RefusedException(
                    problem
                        .filter(last -> last.value().number() >= number)
                        .map(last -> last.value().problem())
                        .orElseGet(() -> delayOf(followed, number, names)));
              });
        });
  }

  /** A new node that has died meanwhile does not vote, so the caller must not rely on it. */
  private CompletableFuture<Void> requireRunning() {
    if (joining.isEmpty()) {
      return CompletableFuture.completedFuture(null);
    }
    return observer
        .probe(joining.get(0), List.of(groupName))
        .handle((answer, failure) -> {
          if (failure != null) {
            throw new RefusedException(
                "node " + joining.get(0) + " is listed, but does not answer", failure);
          }
          return null;
        });
  }

  /**
   * A member keeps empty initial members from causing a split brain only once it has the cluster's
   * id.
   */
  private CompletableFuture<Void> requireJoined() {
    return observer
        .survey(catalog.isPresent() ? joining : List.of(), ComponentKinds.CLUSTER.kind())
        .thenAccept(survey -> {
          if (!survey.nodes().stream().allMatch(HealthEvaluator::hasJoined)) {
            throw new RefusedException(joining + " has not stored the id of the cluster yet");
          }
        });
  }

  private Void failed(Throwable cause) {
    if (cause instanceof MissedHandoffException
        || !written && !(cause instanceof IndeterminateException)) {
      throw new CompletionException(cause);
    }
    throw new IndeterminateException(
        "the components do not use the new nodes"
            + (scope.nowNanos() - deadlineNanos > 0 ? " within " + timeout : " yet")
            + ", and continue to change: "
            + cause.getMessage(),
        cause);
  }

  private static String delayOf(NodeListVersion followed, long number, Set<String> names) {
    SortedSet<String> missing = new TreeSet<>(names);
    missing.removeAll(followed.components());
    return followed.number() < number
        ? "no component has failed"
        : "the leader has not registered " + missing;
  }
}
