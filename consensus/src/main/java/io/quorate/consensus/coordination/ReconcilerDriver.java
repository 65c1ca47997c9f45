package io.quorate.consensus.coordination;

import io.quorate.consensus.catalog.CatalogStore;
import io.quorate.consensus.catalog.ClosedMajority;
import io.quorate.consensus.catalog.ListState;
import io.quorate.consensus.catalog.Listing;
import io.quorate.consensus.catalog.NodeObserver;
import io.quorate.consensus.catalog.Receipt;
import io.quorate.consensus.catalog.Reconciler;
import io.quorate.consensus.catalog.ReleasedLayout;
import io.quorate.consensus.coordination.NodeList.Component;
import io.quorate.consensus.raft.RaftNode;
import io.quorate.consensus.raft.RaftStatus;
import io.quorate.consensus.raft.Read;
import io.quorate.consensus.raft.Role;
import io.quorate.consensus.raft.client.ClientService;
import io.quorate.consensus.replica.Ends;
import io.quorate.consensus.store.ConsistentStore;
import io.quorate.consensus.store.Transaction;
import io.quorate.core.Environment;
import io.quorate.core.NodeId;
import io.quorate.core.RefusedException;
import io.quorate.core.Registration;
import io.quorate.core.admin.Admin;
import io.quorate.core.callback.CallbackRoutes;
import io.quorate.core.callback.ClosingStage;
import io.quorate.core.callback.Failures;
import io.quorate.core.callback.Futures;
import io.quorate.core.callback.Scope;
import io.quorate.core.catalog.Catalog;
import io.quorate.core.cluster.ListedNode;
import io.quorate.core.status.Judge;
import io.quorate.core.status.Kinds;
import io.quorate.core.status.Survey;
import io.quorate.core.status.Words;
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
 * Collects the observations for the {@link Reconciler} and performs its plans, while this node
 * leads the group of the list.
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

  private final ConsistentStore<String, Listing> store;

  /** Empty for a list in an application's own store. */
  private final Optional<CatalogStore> catalog;

  private final RaftNode<?, ?, ?> group;
  private final Environment environment;
  private final Scope scope;
  private final Followers followers;

  private final NodeObserver observer;
  private final RemoteComponents remote;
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
      ConsistentStore<String, Listing> store,
      Optional<CatalogStore> catalog,
      Scope scope,
      IntUnaryOperator minVoters) {
    this.store = store;
    this.catalog = catalog;
    this.group = store.node();
    this.environment = store.environment();
    this.scope = scope;
    this.followers = new Followers(store);

    this.observer = new NodeObserver(environment, Admin.of(environment));
    this.remote = new RemoteComponents(environment, group.group(), scope, followers);
    this.clients = ClientService.of(environment);
    this.minVoters = minVoters;
    followers.add(
        Reconciler.OWN, new GroupMembers(group, listed -> voters, observer, group.group()));
    scope.every(ROUND_NANOS, this::round);
    this.resignation = catalog.map(any -> ClosingStage.DELIVERIES.add(environment, this::resign));
  }

  /** Any thread: keeps the orderly stop of an added node from taking a group's majority. */
  private CompletableFuture<?> resign() {
    clients.announceClosing();
    CompletableFuture<Void> done = new CompletableFuture<>();
    NodeId self = environment.self();
    CompletableFuture<Void> changed =
        ListState.read(store, Read.LOCAL)
            .thenApply(list -> list.get(Listing.FOUNDERS).nodes())
            .thenCompose(
                founders ->
                    Futures.each(
                        groups(followers.all()).filter(any -> !founders.contains(self)).toList(),
                        some -> some.resign(self, founders)));
    inBackground(changed.whenComplete((resigned, failure) -> done.complete(null)));
    scope.finishAfter(RESIGN_NANOS, () -> done.complete(null));
    return done;
  }

  /** Any thread. */
  Followers followers() {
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
          ListState.read(store, Read.LOCAL),
          (list, failure) -> {
            reading = false;
            if (failure == null && list.wanted().nodes().contains(environment.self())) {
              clients.leaving(false);
            }
            if (failure == null && list.has(Listing.REQUEST) && leads()) {
              reconcile(list);
            }
          });
    }
  }

  private List<NodeId> outside(ListState list) {
    return ListState.without(list.leaving(), group.status().configuration().members());
  }

  private List<NodeId> stranded(ListState list) {
    return strandedRounds * ROUND_NANOS < STRANDED_NANOS ? List.of() : outside(list);
  }

  private void reconcile(ListState list) {
    strandedRounds = outside(list).isEmpty() ? 0 : strandedRounds + 1;
    SortedSet<NodeId> preferred = new TreeSet<>(list.get(Listing.FOUNDERS).nodes());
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
    Optional<Reconciler.Write> correction =
        Reconciler.correction(list, status.configuration(), status.configurationIndex());
    if (correction.isPresent()) {
      inBackground(write(list, correction.get()));
      return;
    }
    Listing wanted = list.wanted();
    int founders = list.get(Listing.FOUNDERS).nodes().size();
    voters = Math.max(minVoters.applyAsInt(wanted.nodes().size()), founders - 1 + founders % 2);
    Map<String, Component> due = followers.all();
    if (list.followed().covers(wanted.number(), due.keySet())) {
      due.values()
          .removeIf(
              each ->
                  !(probed
                      && each instanceof GroupMembers some
                      && some.lacksVoters(wanted.nodes())));
    }
    if (!due.isEmpty()) {
      begin(new Attempt(list, due));
    }
  }

  private void probe(ListState list) {
    groups(followers.all()).forEach(some -> some.probeVoters(list.wanted().nodes()));
    observer.retain(eviction.isPresent() ? list.all() : list.leaving());
    eviction.ifPresent(
        settings ->
            inBackground(
                observer
                    .survey(list.wanted().nodes(), "node")
                    .thenCompose(seen -> evictOne(list, settings))));
  }

  private CompletableFuture<Void> evictOne(ListState list, Eviction settings) {
    Optional<NodeId> node =
        Reconciler.eviction(list, settings.nodes.get(), observer.unreachable(), settings.limit);
    if (node.isEmpty() || !leads()) {
      return CompletableFuture.allOf();
    }
    log.warn("removing a silent node node={} silence={}", node.get(), settings.limit);
    List<NodeId> rest = ListState.without(list.wanted().nodes(), List.of(node.get()));
    return ifUnchanged(list)
        .put(Listing.LIST, Listing.of(list.wanted().number() + 1, rest))
        .commit()
        .thenRun(() -> {});
  }

  private static Stream<GroupMembers> groups(Map<String, Component> components) {
    return components.values().stream()
        .filter(GroupMembers.class::isInstance)
        .map(GroupMembers.class::cast);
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
  private Transaction<String, Listing> ifUnchanged(ListState list) {
    Transaction<String, Listing> transaction = store.transaction().evenIfFull();
    for (String key : List.of(Listing.LIST, Listing.FOLLOWED)) {
      if (list.has(key)) {
        transaction.ifVersion(key, list.version(key));
      } else {
        transaction.ifAbsent(key);
      }
    }
    return transaction;
  }

  private CompletableFuture<Void> write(ListState list, Reconciler.Write write) {
    Transaction<String, Listing> transaction = ifUnchanged(list);
    write.puts().forEach(transaction::put);
    write.deletes().forEach(transaction::delete);
    return transaction.commit().thenRun(() -> {});
  }

  private Listing problem(ListState list, String component, String reason) {
    String name = component.equals(Reconciler.OWN) ? group.group() : component;
    return Listing.ofProblem(
        list.wanted().number(),
        component,
        component.equals(Reconciler.CATALOG) ? reason : "component " + name + ": " + reason);
  }

  /** The observations, the plan and the steps for one state of the list. */
  private final class Attempt {
    private final ListState list;
    private final Map<String, Component> components;

    /** The step in progress; null unless a component is changing. */
    private volatile Reconciler.Converge current;

    /** The value of {@link #current} in the previous round. */
    private Reconciler.Converge previous;

    private final AtomicInteger step = new AtomicInteger();

    /** The components that this attempt has changed. */
    private final Set<String> converged = new ConcurrentSkipListSet<>();

    Attempt(ListState list, Map<String, Component> components) {
      this.list = list;
      this.components = components;
    }

    /** A group always finishes its change, which takes a bounded time. */
    boolean isObsolete(ListState now) {
      Reconciler.Converge action = current;
      return action != null
          && !(components.get(action.component()) instanceof GroupMembers)
          && Reconciler.isUndone(list, now, action.nodes());
    }

    /**
     * Publishes the progress of a component that takes long, unless the reason of its last failure
     * is stored.
     */
    void reportDelay(ListState now, boolean probed) {
      Reconciler.Converge action = current;
      if (action != null && action.equals(previous)) {
        String name = action.component();
        Listing last = now.get(Listing.PROBLEM);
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
    private CompletableFuture<String> progress(Reconciler.Converge action) {
      return observer
          .survey(action.nodes())
          .thenApply(
              survey ->
                  survey
                      .components(
                          part -> ReleasedLayout.nameOf(part.id()).equals(action.component()))
                      .stream()
                      .flatMap(parts -> Judge.progress(survey, parts.get(0).id()).stream())
                      .toList())
          .thenApply(behind -> behind.isEmpty() ? "" : " (" + Words.names(behind) + ")");
    }

    private CompletableFuture<Void> publish(ListState now, Listing problem) {
      return problem.equals(now.get(Listing.PROBLEM))
          ? CompletableFuture.allOf()
          : ifUnchanged(now).put(Listing.PROBLEM, problem).commit().thenRun(() -> {});
    }

    CompletableFuture<Void> run() {
      return catalog
          .filter(any -> !list.leaving().isEmpty())
          .map(CatalogStore::closedMajority)
          .orElse(
              CompletableFuture.completedFuture(new ClosedMajority(Catalog.EMPTY, new TreeMap<>())))
          .thenCompose(
              closed ->
                  observe(!closed.catalog().entries().isEmpty())
                      .thenApply(seen -> plan(closed, seen)))
          .thenCompose(
              plan -> {
                CompletableFuture<Void> steps = CompletableFuture.allOf();
                for (Reconciler.Action action : plan) {
                  steps = steps.thenCompose(done -> perform(action));
                }
                return steps;
              });
    }

    private List<Reconciler.Action> plan(ClosedMajority closed, Reconciler.Observations seen) {
      List<String> obstacles = closed.obstacles(seen.survey(), list.leaving());
      return obstacles.isEmpty()
          ? Reconciler.plan(list, closed.catalog().entries(), seen)
          : List.of(new Reconciler.Hold(obstacles.get(0)));
    }

    /** Records that components which were closed during a removal have rebuilt their replicas. */
    private CompletableFuture<Void> markRepaired(CatalogStore own) {
      return own.unrepaired()
          .thenCompose(
              all -> {
                List<Receipt> moved =
                    all.stream()
                        .filter(each -> converged.contains(ReleasedLayout.nameOf(each.component())))
                        .toList();
                return moved.isEmpty()
                    ? CompletableFuture.allOf()
                    : observer
                        .survey(list.wanted().nodes(), Kinds.CLUSTER.kind())
                        .thenCompose(
                            survey ->
                                Futures.each(
                                    moved.stream()
                                        .filter(each -> !survey.isRetired(each.component()))
                                        .toList(),
                                    own::markRepaired));
              });
    }

    private CompletableFuture<Reconciler.Observations> observe(boolean needsReports) {
      // A node that stays is asked first, since it can finish the change.
      List<NodeId> asked =
          new ArrayList<>(ListState.without(list.followed().nodes(), list.leaving()));
      Collections.rotate(asked, transfers);
      asked.addAll(list.leaving());
      CompletableFuture<Survey> survey =
          observer.survey(needsReports ? list.all() : List.<NodeId>of());
      List<NodeId> probed = list.joining().isEmpty() ? stranded(list) : list.leaving();
      CompletableFuture<List<NodeId>> working = firstWorking(probed.size(), probed);
      return remote
          .find(list.isChanging() ? asked : List.of())
          .thenCombineAsync(
              CompletableFuture.allOf(survey, working),
              (found, done) -> {
                found.forEach(components::putIfAbsent);
                return new Reconciler.Observations(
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
      } else if (groups(components).anyMatch(GroupMembers::isStopped)) {
        return ++attemptsWhileStopped % ATTEMPTS_BEFORE_TRANSFER == 0;
      }
      List<String> left =
          components.keySet().stream()
              .filter(
                  name ->
                      components.get(name) instanceof GroupMembers some
                          && some.isOutside(environment.self()))
              .toList();
      left.stream()
          .filter(name -> !name.equals(Reconciler.OWN) && elsewhere.containsKey(name))
          .forEach(name -> components.put(name, elsewhere.get(name)));
      return !left.isEmpty();
    }

    private CompletableFuture<Void> perform(Reconciler.Action action) {
      if (action instanceof Reconciler.Converge converge) {
        return confirm()
            .thenCompose(done -> converge(converge))
            .thenRun(() -> converged.add(converge.component()));
      } else if (action instanceof Reconciler.Transfer transfer) {
        return scope.call(() -> transfer(transfer.nodes()));
      } else if (action instanceof Reconciler.Certify certify) {
        return catalog
            .map(
                own ->
                    CompletableFuture.allOf(
                        own.prune(), Futures.each(certify.receipts(), own::recordIfAbsent)))
            .orElse(CompletableFuture.allOf());
      } else if (action instanceof Reconciler.Write write) {
        return catalog
            .map(this::markRepaired)
            .orElse(CompletableFuture.allOf())
            .thenCompose(marked -> write(list, write));
      } else if (action instanceof Reconciler.Hold hold) {
        return fail(Reconciler.CATALOG, hold.obstacle());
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
      return ListState.read(store, Read.LINEARIZABLE)
          .thenAccept(
              now -> {
                boolean same =
                    now.version(Listing.LIST) == list.version(Listing.LIST)
                        && now.version(Listing.FOLLOWED) == list.version(Listing.FOLLOWED);
                if (!same || scope.isClosed() || attempt != this || !leads()) {
                  throw new RefusedException("the list or the leader has changed");
                }
              });
    }

    private CompletableFuture<Void> converge(Reconciler.Converge action) {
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
                if (Ends.isFinal(failure) && groups(components).anyMatch(GroupMembers::isClosed)) {
                  // The node is closing, and the next leader continues.
                  return CompletableFuture.<Void>failedFuture(failure);
                }
                return failure == null
                    ? CompletableFuture.allOf()
                    : progress(action)
                        .thenCompose(
                            nodes -> fail(action.component(), Failures.reason(failure) + nodes));
              })
          .thenCompose(next -> next);
    }

    /** A running node that is being replaced keeps its place while its successor is down. */
    private CompletableFuture<Void> requireSuccessors(SortedSet<NodeId> nodes) {
      List<NodeId> successors = new ArrayList<>(list.get(Listing.SUCCESSORS).nodes());
      successors.retainAll(list.wanted().nodes());
      List<NodeId> leaving = ListState.without(list.leaving(), nodes);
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
      Listing problem = problem(list, component, reason);
      if (!problem.equals(list.get(Listing.PROBLEM))) {
        log.warn("change of the node list not applied, will retry problem={}", problem.problem());
      }
      return publish(list, problem)
          .thenCompose(done -> CompletableFuture.failedFuture(new RefusedException(reason)));
    }
  }
}
