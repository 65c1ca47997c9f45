package io.quorate.consensus.coordination;

import static io.quorate.consensus.coordination.ReconcilerDriver.groups;

import io.quorate.consensus.catalog.CatalogStore;
import io.quorate.consensus.catalog.ClosedMajorityCheck;
import io.quorate.consensus.catalog.LegacyComponentLayout;
import io.quorate.consensus.catalog.NodeListReconciler;
import io.quorate.consensus.catalog.NodeListState;
import io.quorate.consensus.catalog.NodeListVersion;
import io.quorate.consensus.catalog.NodeObserver;
import io.quorate.consensus.catalog.RemovalReceipt;
import io.quorate.consensus.coordination.NodeList.Component;
import io.quorate.consensus.raft.Read;
import io.quorate.consensus.replica.FinalFailureClassifier;
import io.quorate.consensus.store.ConsistentStore;
import io.quorate.core.Environment;
import io.quorate.core.NodeId;
import io.quorate.core.RefusedException;
import io.quorate.core.catalog.Catalog;
import io.quorate.core.future.FailureInspector;
import io.quorate.core.future.FutureCombinators;
import io.quorate.core.lifecycle.Scope;
import io.quorate.core.status.ClusterSurvey;
import io.quorate.core.status.ComponentKinds;
import io.quorate.core.status.HealthEvaluator;
import io.quorate.core.status.PhraseFormatter;
import java.util.ArrayList;
import java.util.List;
import java.util.Map;
import java.util.Objects;
import java.util.Optional;
import java.util.Set;
import java.util.SortedSet;
import java.util.TreeMap;
import java.util.concurrent.CompletableFuture;
import java.util.concurrent.ConcurrentSkipListSet;
import java.util.concurrent.atomic.AtomicInteger;
import org.slf4j.Logger;
import org.slf4j.LoggerFactory;

/**
 * The leader's attempt to make all components follow one state of the list:
 *
 * <ol>
 *   <li>Read the catalog, if a node is leaving.
 *   <li>Observe the nodes, and find the components that only other nodes have registered.
 *   <li>Hold the change if a closed component would lose its majority. Otherwise get a plan from
 *       {@link NodeListReconciler}.
 *   <li>Perform the plan's actions in order. They change components, transfer the leadership, and
 *       store receipts and progress. Confirm the list and the leadership before each component.
 * </ol>
 *
 * <p>The first failure ends the attempt, and the {@link ReconcilerDriver} begins another.
 */
final class ReconcilerAttempt {
  private static final Logger log = LoggerFactory.getLogger(NodeList.class);
  private static final String UNFINISHED = "has not finished";

  private final ReconcilerDriver driver;
  private final ConsistentStore<String, NodeListVersion> store;
  private final Optional<CatalogStore> catalog;
  private final String groupName;
  private final Scope scope;
  private final NodeObserver observer;
  private final Environment environment;
  private final NodeListState list;
  private final Map<String, Component> components;

  /** The step in progress; null unless a component is changing. */
  private volatile NodeListReconciler.Converge current;

  /** The value of {@link #current} in the previous round. */
  private NodeListReconciler.Converge previous;

  private final AtomicInteger step = new AtomicInteger();

  /** The components that this attempt has changed. */
  private final Set<String> converged = new ConcurrentSkipListSet<>();

  ReconcilerAttempt(
      ReconcilerDriver driver,
      NodeListContext context,
      NodeListState list,
      Map<String, Component> components) {
    this.driver = driver;
    this.store = context.store();
    this.catalog = context.catalog();
    this.groupName = context.groupName();
    this.scope = context.scope();
    this.observer = context.observer();
    this.environment = store.environment();
    this.list = list;
    this.components = components;
  }

  /** A group always finishes its change, which takes a bounded time. */
  boolean isObsolete(NodeListState now) {
    NodeListReconciler.Converge action = current;
    return action != null
        && !(components.get(action.component()) instanceof RaftGroupComponent)
        && NodeListReconciler.isUndone(list, now, action.nodes());
  }

  /**
   * Publishes the progress of a component that takes long, unless the reason of its last failure is
   * stored.
   */
  void reportDelay(NodeListState now, boolean probed) {
    NodeListReconciler.Converge action = current;
    if (action != null && action.equals(previous)) {
      String name = action.component();
      NodeListVersion last = now.get(NodeListVersion.PROBLEM);
      if (!last.covers(now.wanted().number(), List.of(name))) {
        driver.inBackground(publish(now, problem(now, name, UNFINISHED)));
      } else if (probed && isProgressNote(last, name)) {
        String position = UNFINISHED + ", step " + step + " of " + components.size();
        driver.inBackground(
            progress(action)
                .thenCompose(nodes -> publish(now, problem(now, name, position + nodes))));
      }
    }
    previous = action;
  }

  /**
   * Distinguishes progress from a failure. In the stored format, only this prefix marks the
   * difference.
   */
  private boolean isProgressNote(NodeListVersion stored, String component) {
    return stored.problem().startsWith(problem(list, component, UNFINISHED).problem());
  }

  /** The nodes that are behind in the component of {@code action}, as the end of a sentence. */
  private CompletableFuture<String> progress(NodeListReconciler.Converge action) {
    return observer
        .survey(action.nodes())
        .thenApply(survey ->
            survey
                .components(
                    part -> LegacyComponentLayout.nameOf(part.id()).equals(action.component()))
                .stream()
                .flatMap(parts -> HealthEvaluator.progress(survey, parts.get(0).id()).stream())
                .toList())
        .thenApply(behind -> behind.isEmpty() ? "" : " (" + PhraseFormatter.names(behind) + ")");
  }

  private CompletableFuture<Void> publish(NodeListState now, NodeListVersion problem) {
    return problem.equals(now.get(NodeListVersion.PROBLEM))
        ? CompletableFuture.allOf()
        : driver.ifUnchanged(now).put(NodeListVersion.PROBLEM, problem).commit().thenRun(() -> {});
  }

  CompletableFuture<Void> run() {
    return catalog
        .filter(any -> !list.leaving().isEmpty())
        .map(CatalogStore::closedMajority)
        .orElse(
            CompletableFuture.completedFuture(
                new ClosedMajorityCheck(Catalog.EMPTY, new TreeMap<>())))
        .thenCompose(closed ->
            observe(!closed.catalog().entries().isEmpty()).thenApply(seen -> plan(closed, seen)))
        .thenCompose(plan -> {
          CompletableFuture<Void> steps = CompletableFuture.allOf();
          for (NodeListReconciler.Action action : plan) {
            steps = steps.thenCompose(done -> perform(action));
          }
          return steps;
        });
  }

  private List<NodeListReconciler.Action> plan(
      ClosedMajorityCheck closed, NodeListReconciler.Observations seen) {
    List<String> obstacles = closed.obstacles(seen.survey(), list.leaving());
    return obstacles.isEmpty()
        ? NodeListReconciler.plan(list, closed.catalog().entries(), seen)
        : List.of(new NodeListReconciler.Hold(obstacles.get(0)));
  }

  /** Records that components which were closed during a removal have rebuilt their replicas. */
  private CompletableFuture<Void> markRepaired(CatalogStore own) {
    return own.unrepaired()
        .thenCompose(all -> {
          List<RemovalReceipt> moved =
              all.stream()
                  .filter(
                      each -> converged.contains(LegacyComponentLayout.nameOf(each.component())))
                  .toList();
          return moved.isEmpty()
              ? CompletableFuture.allOf()
              : observer
                  .survey(list.wanted().nodes(), ComponentKinds.CLUSTER.kind())
                  .thenCompose(survey ->
                      FutureCombinators.each(
                          moved.stream()
                              .filter(each -> !survey.isRetired(each.component()))
                              .toList(),
                          own::markRepaired));
        });
  }

  private CompletableFuture<NodeListReconciler.Observations> observe(boolean needsReports) {
    CompletableFuture<ClusterSurvey> survey =
        observer.survey(needsReports ? list.all() : List.<NodeId>of());
    List<NodeId> probed = list.joining().isEmpty() ? driver.stranded(list) : list.leaving();
    CompletableFuture<List<NodeId>> working = driver.firstWorking(probed.size(), probed);
    return driver
        .remoteComponents(list)
        .thenCombineAsync(
            CompletableFuture.allOf(survey, working),
            (found, done) -> {
              found.forEach(components::putIfAbsent);
              return new NodeListReconciler.Observations(
                  environment.self(),
                  !delegateGroups(found),
                  List.copyOf(components.keySet()),
                  working.join(),
                  survey.join(),
                  observer.unreachable());
            },
            scope);
  }

  /**
   * Leaves each group that this node has left to another node, since no other voter may be able to
   * take the leadership.
   *
   * @return true if there is such a group, and from time to time while a group has stopped on this
   *     node
   */
  private boolean delegateGroups(Map<String, Component> elsewhere) {
    if (list.followed().covers(list.wanted().number(), components.keySet())) {
      return false;
    } else if (groups(components).anyMatch(RaftGroupComponent::isStopped)) {
      return driver.countAttemptWhileStopped();
    }
    List<String> left =
        components.keySet().stream()
            .filter(name ->
                components.get(name) instanceof RaftGroupComponent some
                    && some.isOutside(environment.self()))
            .toList();
    left.stream()
        .filter(name -> !name.equals(NodeListReconciler.OWN) && elsewhere.containsKey(name))
        .forEach(name -> components.put(name, elsewhere.get(name)));
    return !left.isEmpty();
  }

  private CompletableFuture<Void> perform(NodeListReconciler.Action action) {
    return switch (action) {
      case NodeListReconciler.Converge converge ->
          confirm()
              .thenCompose(done -> converge(converge))
              .thenRun(() -> converged.add(converge.component()));
      case NodeListReconciler.Transfer(SortedSet<NodeId> nodes) ->
          scope.call(() -> driver.transfer(nodes));
      case NodeListReconciler.Certify(List<RemovalReceipt> receipts) ->
          catalog
              .map(own ->
                  CompletableFuture.allOf(
                      own.prune(), FutureCombinators.each(receipts, own::recordIfAbsent)))
              .orElse(CompletableFuture.allOf());
      case NodeListReconciler.Write write ->
          catalog
              .map(this::markRepaired)
              .orElse(CompletableFuture.allOf())
              .thenCompose(marked -> driver.write(list, write));
      case NodeListReconciler.Hold(String obstacle) -> fail(NodeListReconciler.CATALOG, obstacle);
    };
  }

  private CompletableFuture<Void> confirm() {
    return NodeListState.read(store, Read.LINEARIZABLE)
        .thenAccept(now -> {
          boolean same =
              now.version(NodeListVersion.LIST) == list.version(NodeListVersion.LIST)
                  && now.version(NodeListVersion.FOLLOWED)
                      == list.version(NodeListVersion.FOLLOWED);
          if (!same || scope.isClosed() || !driver.mayContinue(this)) {
            throw new RefusedException("the list or the leader has changed");
          }
        });
  }

  private CompletableFuture<Void> converge(NodeListReconciler.Converge action) {
    step.incrementAndGet();
    current = action;
    return requireSuccessors(action.nodes())
        .thenApplyAsync(
            ready -> components.get(action.component()).use(action.nodes()),
            environment.callbackExecutor())
        .thenCompose(used -> Objects.requireNonNull(used, "use returned null"))
        .handle((done, failure) -> {
          current = null;
          if (FinalFailureClassifier.isFinal(failure)
              && groups(components).anyMatch(RaftGroupComponent::isClosed)) {
            // The node is closing, and the next leader continues.
            return CompletableFuture.<Void>failedFuture(failure);
          }
          return failure == null
              ? CompletableFuture.allOf()
              : progress(action)
                  .thenCompose(
                      nodes -> fail(action.component(), FailureInspector.reason(failure) + nodes));
        })
        .thenCompose(next -> next);
  }

  /** A running node that is being replaced keeps its place while its successor is down. */
  private CompletableFuture<Void> requireSuccessors(SortedSet<NodeId> nodes) {
    List<NodeId> successors = new ArrayList<>(list.get(NodeListVersion.SUCCESSORS).nodes());
    successors.retainAll(list.wanted().nodes());
    List<NodeId> leaving = NodeListState.without(list.leaving(), nodes);
    if (successors.isEmpty() || leaving.isEmpty()) {
      return CompletableFuture.completedFuture(null);
    }
    return driver
        .firstWorking(1, leaving)
        .thenCompose(old ->
            driver
                .firstWorking(old.isEmpty() ? 0 : successors.size(), successors)
                .thenAccept(up -> {
                  successors.removeAll(up);
                  if (!old.isEmpty() && !successors.isEmpty()) {
                    throw new RefusedException(
                        old.get(0) + " stays until " + successors + " runs or is removed");
                  }
                }));
  }

  /** Stores and logs the reason if it is new, and fails. */
  private CompletableFuture<Void> fail(String component, String reason) {
    NodeListVersion problem = problem(list, component, reason);
    if (!problem.equals(list.get(NodeListVersion.PROBLEM))) {
      log.warn("change of the node list not applied, will retry problem={}", problem.problem());
    }
    return publish(list, problem)
        .thenCompose(done -> CompletableFuture.failedFuture(new RefusedException(reason)));
  }

  private NodeListVersion problem(NodeListState state, String component, String reason) {
    String name = component.equals(NodeListReconciler.OWN) ? groupName : component;
    return NodeListVersion.ofProblem(
        state.wanted().number(),
        component,
        component.equals(NodeListReconciler.CATALOG)
            ? reason
            : "component " + name + ": " + reason);
  }
}
