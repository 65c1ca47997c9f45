package io.quorate.consensus.coordination;

import io.quorate.consensus.catalog.CatalogStore;
import io.quorate.consensus.catalog.NodeListReconciler;
import io.quorate.consensus.catalog.NodeListState;
import io.quorate.consensus.catalog.NodeListVersion;
import io.quorate.consensus.catalog.NodeObserver;
import io.quorate.consensus.coordination.NodeList.Component;
import io.quorate.consensus.raft.RaftNode;
import io.quorate.consensus.raft.RaftStatus;
import io.quorate.consensus.raft.Read;
import io.quorate.consensus.raft.Role;
import io.quorate.consensus.raft.client.ClientService;
import io.quorate.consensus.store.ConsistentStore;
import io.quorate.consensus.store.Transaction;
import io.quorate.core.Environment;
import io.quorate.core.NodeId;
import io.quorate.core.RefusedException;
import io.quorate.core.Registration;
import io.quorate.core.admin.Admin;
import io.quorate.core.cluster.ListedNode;
import io.quorate.core.future.FutureCombinators;
import io.quorate.core.lifecycle.ClosingStage;
import io.quorate.core.lifecycle.Scope;
import java.time.Duration;
import java.util.ArrayList;
import java.util.Collections;
import java.util.List;
import java.util.Map;
import java.util.Optional;
import java.util.SortedSet;
import java.util.TreeSet;
import java.util.concurrent.CompletableFuture;
import java.util.function.IntUnaryOperator;
import java.util.function.Supplier;
import java.util.stream.Stream;
import org.slf4j.Logger;
import org.slf4j.LoggerFactory;

/**
 * Begins a {@link ReconcilerAttempt} whenever the components lag behind the list, while this node
 * leads the group of the list.
 *
 * <p>Once a second, the driver compares its own copies of the list and of the progress, so that the
 * group may rest. An attempt confirms both by a linearizable read before each change: a former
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

  /** The settings for removing unreachable nodes. */
  record Eviction(Duration limit, Supplier<List<ListedNode>> nodes) {}

  private final ConsistentStore<String, NodeListVersion> store;
  private final NodeListContext context;
  private final RaftNode<?, ?, ?> group;
  private final Environment environment;
  private final Scope scope;
  private final NodeListComponents listComponents;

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
  private volatile ReconcilerAttempt attempt;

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
    this.group = store.node();
    this.environment = store.environment();
    this.scope = scope;
    this.listComponents = new NodeListComponents(store);

    this.observer = new NodeObserver(environment, Admin.of(environment));
    this.context = new NodeListContext(store, catalog, group.group(), scope, observer);
    this.remote = new RemoteComponentService(environment, group.group(), scope, listComponents);
    this.clients = ClientService.of(environment);
    this.minVoters = minVoters;
    listComponents.add(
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
            .thenApply(list -> list.get(NodeListVersion.INITIAL_MEMBERS).nodes())
            .thenCompose(initialMembers ->
                FutureCombinators.each(
                    groups(listComponents.all())
                        .filter(any -> !initialMembers.contains(self))
                        .toList(),
                    some -> some.resign(self, initialMembers)));
    inBackground(changed.whenComplete((resigned, failure) -> done.complete(null)));
    scope.finishAfter(RESIGN_NANOS, () -> done.complete(null));
    return done;
  }

  /** Any thread. */
  NodeListComponents listComponents() {
    return listComponents;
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

  CompletableFuture<List<NodeId>> firstWorking(int count, List<NodeId> candidates) {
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

  List<NodeId> stranded(NodeListState list) {
    return strandedRounds * ROUND_NANOS < STRANDED_NANOS ? List.of() : outside(list);
  }

  private void reconcile(NodeListState list) {
    strandedRounds = outside(list).isEmpty() ? 0 : strandedRounds + 1;
    SortedSet<NodeId> preferred = new TreeSet<>(list.get(NodeListVersion.INITIAL_MEMBERS).nodes());
    preferred.retainAll(list.wanted().nodes());
    groups(listComponents.all()).forEach(some -> some.prefer(preferred));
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
    int initialMembers = list.get(NodeListVersion.INITIAL_MEMBERS).nodes().size();
    voters =
        Math.max(
            minVoters.applyAsInt(wanted.nodes().size()), initialMembers - 1 + initialMembers % 2);
    Map<String, Component> due = listComponents.all();
    if (list.followed().covers(wanted.number(), due.keySet())) {
      due.values()
          .removeIf(each ->
              !(probed
                  && each instanceof RaftGroupComponent some
                  && some.lacksVoters(wanted.nodes())));
    }
    if (!due.isEmpty()) {
      begin(new ReconcilerAttempt(this, context, list, due));
    }
  }

  private void probe(NodeListState list) {
    groups(listComponents.all()).forEach(some -> some.probeVoters(list.wanted().nodes()));
    observer.retain(eviction.isPresent() ? list.all() : list.leaving());
    eviction.ifPresent(settings ->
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
    log.warn("removing an unreachable node node={} silence={}", node.get(), settings.limit);
    List<NodeId> rest = NodeListState.without(list.wanted().nodes(), List.of(node.get()));
    return ifUnchanged(list)
        .put(NodeListVersion.LIST, NodeListVersion.of(list.wanted().number() + 1, rest))
        .commit()
        .thenRun(() -> {});
  }

  static Stream<RaftGroupComponent> groups(Map<String, Component> components) {
    return components.values().stream()
        .filter(RaftGroupComponent.class::isInstance)
        .map(RaftGroupComponent.class::cast);
  }

  private void begin(ReconcilerAttempt next) {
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
  void inBackground(CompletableFuture<?> step) {
    scope.then(
        step,
        (done, failure) -> {
          if (failure != null && !scope.isClosed()) {
            log.debug("change of the node list not applied, will retry", failure);
          }
        });
  }

  /** A transaction that fails if the list or the progress is no longer as in {@code list}. */
  Transaction<String, NodeListVersion> ifUnchanged(NodeListState list) {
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

  CompletableFuture<Void> write(NodeListState list, NodeListReconciler.Write write) {
    Transaction<String, NodeListVersion> transaction = ifUnchanged(list);
    write.puts().forEach(transaction::put);
    write.deletes().forEach(transaction::delete);
    return transaction.commit().thenRun(() -> {});
  }

  /** Returns whether this node still leads, and has not abandoned {@code running}. */
  boolean mayContinue(ReconcilerAttempt running) {
    return attempt == running && leads();
  }

  /** Counts an attempt that has found a stopped group. Returns whether another node should lead. */
  boolean countAttemptWhileStopped() {
    return ++attemptsWhileStopped % ATTEMPTS_BEFORE_TRANSFER == 0;
  }

  /** Finds the components that other nodes can change, while the list is changing. */
  CompletableFuture<Map<String, Component>> remoteComponents(NodeListState list) {
    // A node that stays is asked first, since it can finish the change.
    List<NodeId> asked =
        new ArrayList<>(NodeListState.without(list.followed().nodes(), list.leaving()));
    Collections.rotate(asked, transfers);
    asked.addAll(list.leaving());
    return remote.find(list.isChanging() ? asked : List.of());
  }

  /** Transfers the leadership to a working voter among {@code nodes}, if any, and then fails. */
  CompletableFuture<Void> transfer(SortedSet<NodeId> nodes) {
    // Otherwise a preferred zone would bring the leadership back.
    clients.leaving(!nodes.contains(environment.self()));
    List<NodeId> heirs = new ArrayList<>(group.status().configuration().voters());
    heirs.retainAll(nodes);
    heirs.remove(environment.self());
    // The successor may be unable to lead too, so the voters take turns.
    Collections.rotate(heirs, transfers++);
    return firstWorking(1, heirs)
        .thenCompose(heir ->
            heir.isEmpty()
                ? CompletableFuture.allOf()
                : group
                    .transferLeadership(heir.get(0))
                    .thenRun(() -> {
                      throw new RefusedException("the next leader continues the change");
                    }));
  }
}
