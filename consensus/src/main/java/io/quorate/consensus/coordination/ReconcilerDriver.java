package io.quorate.consensus.coordination;

import io.quorate.consensus.catalog.CatalogStore;
import io.quorate.consensus.catalog.ClosedMajorityCheck;
import io.quorate.consensus.catalog.LegacyComponentLayout;
import io.quorate.consensus.catalog.NodeListReconciler;
import io.quorate.consensus.catalog.NodeListState;
import io.quorate.consensus.catalog.NodeListVersion;
import io.quorate.consensus.catalog.NodeObserver;
import io.quorate.consensus.catalog.RemovalReceipt;
import io.quorate.consensus.coordination.NodeList.Component;
import io.quorate.consensus.raft.RaftNode;
import io.quorate.consensus.raft.RaftStatus;
import io.quorate.consensus.raft.Read;
import io.quorate.consensus.raft.Role;
import io.quorate.consensus.raft.client.ClientService;
import io.quorate.consensus.replica.FinalFailureClassifier;
import io.quorate.consensus.store.ConsistentStore;
import io.quorate.consensus.store.Transaction;
import io.quorate.core.Environment;
import io.quorate.core.NodeId;
import io.quorate.core.RefusedException;
import io.quorate.core.Registration;
import io.quorate.core.admin.Admin;
import io.quorate.core.callback.CallbackRoutes;
import io.quorate.core.callback.ClosingStage;
import io.quorate.core.callback.FailureInspector;
import io.quorate.core.callback.FutureCombinators;
import io.quorate.core.callback.Scope;
import io.quorate.core.catalog.Catalog;
import io.quorate.core.cluster.ListedNode;
import io.quorate.core.status.ClusterSurvey;
import io.quorate.core.status.ComponentKinds;
import io.quorate.core.status.HealthEvaluator;
import io.quorate.core.status.PhraseFormatter;
import java.time.Duration;
import java.util.ArrayList;
import java.util.Collections;
import java.util.List;
import java.util.Map;
import java.util.Objects;
import java.util.Optional;
import java.util.Set;
import java.util.SortedSet;
import java.util.TreeMap;
import java.util.TreeSet;
import java.util.concurrent.CompletableFuture;
import java.util.concurrent.ConcurrentSkipListSet;
import java.util.concurrent.atomic.AtomicInteger;
import java.util.function.IntUnaryOperator;
import java.util.function.Supplier;
import java.util.stream.Stream;
import org.slf4j.Logger;
import org.slf4j.LoggerFactory;

/**
 * Collects the observations for the {@link NodeListReconciler} and performs its plans, while this
 * node leads the group of the list.
 *
 * <p>Once a second, the driver compares its own copies of the list and of the progress, so that the
 * group may rest. Before it changes a component, it confirms both by a linearizable read: a former
 * leader must not bring back an older list. Owned by one loop, unless stated otherwise.
 */
final class ReconcilerDriver {
  private static final Logger log = LoggerFactory.getLogger(NodeList.class);
  private static final long ROUND_NANOS = 1_000_000_000L;

  /** Rounds between two probes of the nodes. */
  private static final int PROBE_ROUNDS = 5;

  /** Limits the changes of the leader if a group has stopped on all nodes. */
  private static final int ATTEMPTS_BEFORE_TRANSFER = 10;

  /** A former leader that has removed itself may still complete its change within this time. */
  private static final long STRANDED_NANOS = 30_000_000_000L;

  /** The longest delay of a closing node that gives up its vote. */
  private static final long RESIGN_NANOS = 10_000_000_000L;

  private static final String UNFINISHED = "has not finished";

  /** The settings for removing unreachable nodes. */
  record Eviction(Duration limit, Supplier<List<ListedNode>> nodes) {}

  private final ConsistentStore<String, NodeListVersion> store;

  /** Empty for a list in an application's own store. */
  private final Optional<CatalogStore> catalog;

  private final RaftNode<?, ?, ?> group;
  private final Environment environment;
  private final Scope scope;
  private final NodeListComponents followers;

  private final NodeObserver observer;
  private final RemoteComponentService remote;
  private final ClientService clients;
  private final Optional<Registration> resignation;

  /** The least number of voters, given the number of listed nodes. */
  private final IntUnaryOperator minVoters;

  /** The number of voters that the group of the list should have; set before each attempt. */
  private volatile int voters;

  private volatile Optional<Eviction> eviction = Optional.empty();

  /** The attempt in progress; null if there is none. Also read by other threads. */
  private volatile Attempt attempt;

  private boolean reading;
  private long rounds;
  private int attemptsWhileStopped;
  private int transfers;

  /** The rounds in a row in which this node has led, and a leaving node was outside the group. */
  private volatile long strandedRounds;

  ReconcilerDriver(
      ConsistentStore<String, NodeListVersion> store,
      Optional<CatalogStore> catalog,
      Scope scope,
      IntUnaryOperator minVoters) {
    this.store = store;
    this.catalog = catalog;
    this.group = store.node();
    this.environment = store.environment();
    this.scope = scope;
    this.followers = new NodeListComponents(store);

    this.observer = new NodeObserver(environment, Admin.of(environment));
    this.remote = new RemoteComponentService(environment, group.group(), scope, followers);
    this.clients = ClientService.of(environment);
    this.minVoters = minVoters;
    followers.add(
        NodeListReconciler.OWN,
        new RaftGroupComponent(group, listed -> voters, observer, group.group()));
    scope.every(ROUND_NANOS, this::round);
    this.resignation = catalog.map(any -> ClosingStage.DELIVERIES.add(environment, this::resign));
  }

  /** Any thread: keeps the orderly stop of an added node from taking a group's majority. */
  private CompletableFuture<?> resign() {
    clients.announceClosing();
    CompletableFuture<Void> done = new CompletableFuture<>();
    NodeId self = environment.self();
    CompletableFuture<Void> changed =
        NodeListState.read(store, Read.LOCAL)
            .thenApply(list -> list.get(NodeListVersion.FOUNDERS).nodes())
            .thenCompose(
                founders ->
                    FutureCombinators.each(
                        groups(followers.all()).filter(any -> !founders.contains(self)).toList(),
                        some -> some.resign(self, founders)));
    inBackground(changed.whenComplete((resigned, failure) -> done.complete(null)));
    scope.finishAfter(RESIGN_NANOS, () -> done.complete(null));
    return done;
  }

  /** Any thread. */
  NodeListComponents followers() {
    return followers;
  }

  /** Any thread. */
  void evict(Eviction settings) {
    eviction = Optional.of(settings);
  }

  /** Any thread: stops answering the leader. */
  void close() {
    resignation.ifPresent(Registration::close);
    remote.close();
    clients.leaving(false);
  }

  private boolean leads() {
    return group.status().role() == Role.LEADER;
  }

  private CompletableFuture<List<NodeId>> firstWorking(int count, List<NodeId> candidates) {
    return observer.first(count, candidates, List.of(group.group()));
  }

  private void round() {
    if (!leads()) {
      observer.retain(List.of());
      strandedRounds = 0;
    }
    if (!reading && (leads() || clients.isLeaving())) {
      reading = true;
      scope.then(
          NodeListState.read(store, Read.LOCAL),
          (list, failure) -> {
            reading = false;
            if (failure == null && list.wanted().nodes().contains(environment.self())) {
              clients.leaving(false);
            }
            if (failure == null && list.has(NodeListVersion.REQUEST) && leads()) {
              reconcile(list);
            }
          });
    }
  }

  private List<NodeId> outside(NodeListState list) {
    return NodeListState.without(list.leaving(), group.status().configuration().members());
  }

  private List<NodeId> stranded(NodeListState list) {
    return strandedRounds * ROUND_NANOS < STRANDED_NANOS ? List.of() : outside(list);
  }

  private void reconcile(NodeListState list) {
    strandedRounds = outside(list).isEmpty() ? 0 : strandedRounds + 1;
    SortedSet<NodeId> preferred = new TreeSet<>(list.get(NodeListVersion.FOUNDERS).nodes());
    preferred.retainAll(list.wanted().nodes());
    groups(followers.all()).forEach(some -> some.prefer(preferred));
    // Even during an attempt, so that the next attempt replaces the voters that are down.
    boolean probed = ++rounds % PROBE_ROUNDS == 0;
    if (probed) {
      probe(list);
    }
    if (attempt != null && !attempt.isObsolete(list)) {
      attempt.reportDelay(list, probed);
      return;
    }
    attempt = null;
    RaftStatus status = group.status();
    Optional<NodeListReconciler.Write> correction =
        NodeListReconciler.correction(list, status.configuration(), status.configurationIndex());
    if (correction.isPresent()) {
      inBackground(write(list, correction.get()));
      return;
    }
    NodeListVersion wanted = list.wanted();
    int founders = list.get(NodeListVersion.FOUNDERS).nodes().size();
    voters = Math.max(minVoters.applyAsInt(wanted.nodes().size()), founders - 1 + founders % 2);
    Map<String, Component> due = followers.all();
    if (list.followed().covers(wanted.number(), due.keySet())) {
      due.values()
          .removeIf(
              each ->
                  !(probed
                      && each instanceof RaftGroupComponent some
                      && some.lacksVoters(wanted.nodes())));
    }
    if (!due.isEmpty()) {
      begin(new Attempt(list, due));
    }
  }

  private void probe(NodeListState list) {
    groups(followers.all()).forEach(some -> some.probeVoters(list.wanted().nodes()));
    observer.retain(eviction.isPresent() ? list.all() : list.leaving());
    eviction.ifPresent(
        settings ->
            inBackground(
                observer
                    .survey(list.wanted().nodes(), "node")
                    .thenCompose(seen -> evictOne(list, settings))));
  }

  private CompletableFuture<Void> evictOne(NodeListState list, Eviction settings) {
    Optional<NodeId> node =
        NodeListReconciler.eviction(
            list, settings.nodes.get(), observer.unreachable(), settings.limit);
    if (node.isEmpty() || !leads()) {
      return CompletableFuture.allOf();
    }
    log.warn("removing a silent node node={} silence={}", node.get(), settings.limit);
    List<NodeId> rest = NodeListState.without(list.wanted().nodes(), List.of(node.get()));
    return ifUnchanged(list)
        .put(NodeListVersion.LIST, NodeListVersion.of(list.wanted().number() + 1, rest))
        .commit()
        .thenRun(() -> {});
  }

  private static Stream<RaftGroupComponent> groups(Map<String, Component> components) {
    return components.values().stream()
        .filter(RaftGroupComponent.class::isInstance)
        .map(RaftGroupComponent.class::cast);
  }

  private void begin(Attempt next) {
    attempt = next;
    inBackground(
        next.run()
            .whenCompleteAsync(
                (done, failure) -> {
                  if (attempt == next) {
                    attempt = null;
                  }
                },
                scope));
  }

  /** The next round repeats a step that fails. */
  private void inBackground(CompletableFuture<?> step) {
    scope.then(
        step,
        (done, failure) -> {
          if (failure != null && !scope.isClosed()) {
            log.debug("change of the node list not applied, will retry", failure);
          }
        });
  }

  /** A transaction that fails if the list or the progress is no longer as in {@code list}. */
  private Transaction<String, NodeListVersion> ifUnchanged(NodeListState list) {
    Transaction<String, NodeListVersion> transaction = store.transaction().evenIfFull();
    for (String key : List.of(NodeListVersion.LIST, NodeListVersion.FOLLOWED)) {
      if (list.has(key)) {
        transaction.ifVersion(key, list.version(key));
      } else {
        transaction.ifAbsent(key);
      }
    }
    return transaction;
  }

  private CompletableFuture<Void> write(NodeListState list, NodeListReconciler.Write write) {
    Transaction<String, NodeListVersion> transaction = ifUnchanged(list);
    write.puts().forEach(transaction::put);
    write.deletes().forEach(transaction::delete);
    return transaction.commit().thenRun(() -> {});
  }

  private NodeListVersion problem(NodeListState list, String component, String reason) {
    String name = component.equals(NodeListReconciler.OWN) ? group.group() : component;
    return NodeListVersion.ofProblem(
        list.wanted().number(),
        component,
        component.equals(NodeListReconciler.CATALOG)
            ? reason
            : "component " + name + ": " + reason);
  }

  /** The observations, the plan and the steps for one state of the list. */
  private final class Attempt {
    private final NodeListState list;
    private final Map<String, Component> components;

    /** The step in progress; null unless a component is changing. */
    private volatile NodeListReconciler.Converge current;

    /** The value of {@link #current} in the previous round. */
    private NodeListReconciler.Converge previous;

    private final AtomicInteger step = new AtomicInteger();

    /** The components that this attempt has changed. */
    private final Set<String> converged = new ConcurrentSkipListSet<>();

    Attempt(NodeListState list, Map<String, Component> components) {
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
     * Publishes the progress of a component that takes long, unless the reason of its last failure
     * is stored.
     */
    void reportDelay(NodeListState now, boolean probed) {
      NodeListReconciler.Converge action = current;
      if (action != null && action.equals(previous)) {
        String name = action.component();
        NodeListVersion last = now.get(NodeListVersion.PROBLEM);
        if (!last.covers(now.wanted().number(), List.of(name))) {
          inBackground(publish(now, problem(now, name, UNFINISHED)));
        } else if (probed && last.problem().startsWith(problem(now, name, UNFINISHED).problem())) {
          String position = UNFINISHED + ", step " + step + " of " + components.size();
          inBackground(
              progress(action)
                  .thenCompose(nodes -> publish(now, problem(now, name, position + nodes))));
        }
      }
      previous = action;
    }

    /** The nodes that are behind in the component of {@code action}, as the end of a sentence. */
    private CompletableFuture<String> progress(NodeListReconciler.Converge action) {
      return observer
          .survey(action.nodes())
          .thenApply(
              survey ->
                  survey
                      .components(
                          part ->
                              LegacyComponentLayout.nameOf(part.id()).equals(action.component()))
                      .stream()
                      .flatMap(
                          parts -> HealthEvaluator.progress(survey, parts.get(0).id()).stream())
                      .toList())
          .thenApply(behind -> behind.isEmpty() ? "" : " (" + PhraseFormatter.names(behind) + ")");
    }

    private CompletableFuture<Void> publish(NodeListState now, NodeListVersion problem) {
      return problem.equals(now.get(NodeListVersion.PROBLEM))
          ? CompletableFuture.allOf()
          : ifUnchanged(now).put(NodeListVersion.PROBLEM, problem).commit().thenRun(() -> {});
    }

    CompletableFuture<Void> run() {
      return catalog
          .filter(any -> !list.leaving().isEmpty())
          .map(CatalogStore::closedMajority)
          .orElse(
              CompletableFuture.completedFuture(
                  new ClosedMajorityCheck(Catalog.EMPTY, new TreeMap<>())))
          .thenCompose(
              closed ->
                  observe(!closed.catalog().entries().isEmpty())
                      .thenApply(seen -> plan(closed, seen)))
          .thenCompose(
              plan -> {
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
          .thenCompose(
              all -> {
                List<RemovalReceipt> moved =
                    all.stream()
                        .filter(
                            each ->
                                converged.contains(LegacyComponentLayout.nameOf(each.component())))
                        .toList();
                return moved.isEmpty()
                    ? CompletableFuture.allOf()
                    : observer
                        .survey(list.wanted().nodes(), ComponentKinds.CLUSTER.kind())
                        .thenCompose(
                            survey ->
                                FutureCombinators.each(
                                    moved.stream()
                                        .filter(each -> !survey.isRetired(each.component()))
                                        .toList(),
                                    own::markRepaired));
              });
    }

    private CompletableFuture<NodeListReconciler.Observations> observe(boolean needsReports) {
      // A node that stays is asked first, since it can finish the change.
      List<NodeId> asked =
          new ArrayList<>(NodeListState.without(list.followed().nodes(), list.leaving()));
      Collections.rotate(asked, transfers);
      asked.addAll(list.leaving());
      CompletableFuture<ClusterSurvey> survey =
          observer.survey(needsReports ? list.all() : List.<NodeId>of());
      List<NodeId> probed = list.joining().isEmpty() ? stranded(list) : list.leaving();
      CompletableFuture<List<NodeId>> working = firstWorking(probed.size(), probed);
      return remote
          .find(list.isChanging() ? asked : List.of())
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
     * Leaves each group that this node has left to another node, since no other voter may be able
     * to take the leadership.
     *
     * @return true if there is such a group, and from time to time while a group has stopped on
     *     this node
     */
    private boolean delegateGroups(Map<String, Component> elsewhere) {
      if (list.followed().covers(list.wanted().number(), components.keySet())) {
        return false;
      } else if (groups(components).anyMatch(RaftGroupComponent::isStopped)) {
        return ++attemptsWhileStopped % ATTEMPTS_BEFORE_TRANSFER == 0;
      }
      List<String> left =
          components.keySet().stream()
              .filter(
                  name ->
                      components.get(name) instanceof RaftGroupComponent some
                          && some.isOutside(environment.self()))
              .toList();
      left.stream()
          .filter(name -> !name.equals(NodeListReconciler.OWN) && elsewhere.containsKey(name))
          .forEach(name -> components.put(name, elsewhere.get(name)));
      return !left.isEmpty();
    }

    private CompletableFuture<Void> perform(NodeListReconciler.Action action) {
      if (action instanceof NodeListReconciler.Converge converge) {
        return confirm()
            .thenCompose(done -> converge(converge))
            .thenRun(() -> converged.add(converge.component()));
      } else if (action instanceof NodeListReconciler.Transfer transfer) {
        return scope.call(() -> transfer(transfer.nodes()));
      } else if (action instanceof NodeListReconciler.Certify certify) {
        return catalog
            .map(
                own ->
                    CompletableFuture.allOf(
                        own.prune(),
                        FutureCombinators.each(certify.receipts(), own::recordIfAbsent)))
            .orElse(CompletableFuture.allOf());
      } else if (action instanceof NodeListReconciler.Write write) {
        return catalog
            .map(this::markRepaired)
            .orElse(CompletableFuture.allOf())
            .thenCompose(marked -> write(list, write));
      } else if (action instanceof NodeListReconciler.Hold hold) {
        return fail(NodeListReconciler.CATALOG, hold.obstacle());
      }
      throw new AssertionError("unhandled action " + action);
    }

    private CompletableFuture<Void> transfer(SortedSet<NodeId> nodes) {
      // Otherwise a preferred zone would bring the leadership back.
      clients.leaving(!nodes.contains(environment.self()));
      List<NodeId> heirs = new ArrayList<>(group.status().configuration().voters());
      heirs.retainAll(nodes);
      heirs.remove(environment.self());
      // The successor may be unable to lead too, so the voters take turns.
      Collections.rotate(heirs, transfers++);
      return firstWorking(1, heirs)
          .thenCompose(
              heir ->
                  heir.isEmpty()
                      ? CompletableFuture.allOf()
                      : group
                          .transferTo(heir.get(0))
                          .thenRun(
                              () -> {
                                throw new RefusedException("the next leader continues the change");
                              }));
    }

    private CompletableFuture<Void> confirm() {
      return NodeListState.read(store, Read.LINEARIZABLE)
          .thenAccept(
              now -> {
                boolean same =
                    now.version(NodeListVersion.LIST) == list.version(NodeListVersion.LIST)
                        && now.version(NodeListVersion.FOLLOWED)
                            == list.version(NodeListVersion.FOLLOWED);
                if (!same || scope.isClosed() || attempt != this || !leads()) {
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
              CallbackRoutes.of(environment).steps())
          .thenCompose(used -> Objects.requireNonNull(used, "use returned null"))
          .handle(
              (done, failure) -> {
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
                            nodes ->
                                fail(action.component(), FailureInspector.reason(failure) + nodes));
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
      return firstWorking(1, leaving)
          .thenCompose(
              old ->
                  firstWorking(old.isEmpty() ? 0 : successors.size(), successors)
                      .thenAccept(
                          up -> {
                            successors.removeAll(up);
                            if (!old.isEmpty() && !successors.isEmpty()) {
                              throw new RefusedException(
                                  old.get(0)
                                      + " stays until "
                                      + successors
                                      + " runs or is removed");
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
  }
}
