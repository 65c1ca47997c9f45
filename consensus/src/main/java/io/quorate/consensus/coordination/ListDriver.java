package io.quorate.consensus.coordination;

import static io.quorate.consensus.coordination.Listing.FOLLOWED;
import static io.quorate.consensus.coordination.Listing.FOUNDERS;
import static io.quorate.consensus.coordination.Listing.LIST;
import static io.quorate.consensus.coordination.Listing.PROBLEM;
import static io.quorate.consensus.coordination.Listing.REQUEST;
import static io.quorate.consensus.coordination.Listing.SUCCESSORS;

import io.quorate.consensus.coordination.NodeList.Component;
import io.quorate.consensus.raft.Configuration;
import io.quorate.consensus.raft.RaftNode;
import io.quorate.consensus.raft.RaftStatus;
import io.quorate.consensus.raft.Read;
import io.quorate.consensus.raft.Role;
import io.quorate.consensus.raft.client.ClientService;
import io.quorate.consensus.store.ConsistentStore;
import io.quorate.consensus.store.Scan;
import io.quorate.consensus.store.Transaction;
import io.quorate.core.Environment;
import io.quorate.core.NodeId;
import io.quorate.core.RefusedException;
import io.quorate.core.admin.Report;
import io.quorate.core.callback.CallbackRoutes;
import io.quorate.core.callback.Failures;
import io.quorate.core.callback.Scope;
import java.util.ArrayList;
import java.util.Collection;
import java.util.Collections;
import java.util.LinkedHashMap;
import java.util.List;
import java.util.Map;
import java.util.Objects;
import java.util.SortedSet;
import java.util.TreeMap;
import java.util.TreeSet;
import java.util.concurrent.CompletableFuture;
import java.util.function.IntUnaryOperator;
import java.util.stream.Stream;
import org.slf4j.Logger;
import org.slf4j.LoggerFactory;

/**
 * Changes the components of a {@link NodeList} while this node leads the group of the list.
 *
 * <p>Once a second, the driver compares its own copies of the list and of the progress, so that the
 * group may rest. Before it changes a component, it confirms both by a linearizable read: a former
 * leader must not bring back an older list. Owned by one loop, unless stated otherwise.
 */
final class ListDriver implements RemoteComponents.Local {
  private static final Logger log = LoggerFactory.getLogger(NodeList.class);

  /** The name of the group of the list as a component; users cannot choose it. */
  private static final String OWN = "";

  private static final long ROUND_NANOS = 1_000_000_000L;

  /** Rounds between two checks for missing voters and for voters that are down. */
  private static final int VOTER_ROUNDS = 5;

  /** Limits the changes of the leader if a group has stopped on all nodes. */
  private static final int ATTEMPTS_BEFORE_HANDOVER = 10;

  private static final int MAX_ITEMS = 10;

  private final ConsistentStore<String, Listing> store;
  private final RaftNode<?, ?, ?> group;
  private final Environment environment;
  private final Scope scope;
  private final RunningNodes running;
  private final RemoteComponents remote;
  private final ClientService clients;

  /** The least number of voters, given the number of listed nodes. */
  private final IntUnaryOperator minVoters;

  /** In the order of their registration. Guarded by itself. */
  private final Map<String, Component> components = new LinkedHashMap<>();

  /** The number of voters that the group of the list should have; set before each change. */
  private volatile int voters;

  /** The change in progress; null if there is none. Also read by other threads. */
  private volatile Change change;

  private boolean reading;
  private int roundsSinceVoters;
  private int attemptsWhileStopped;
  private int handovers;

  ListDriver(
      ConsistentStore<String, Listing> store,
      RaftNode<?, ?, ?> group,
      Scope scope,
      IntUnaryOperator minVoters) {
    this.store = store;
    this.group = group;
    this.environment = store.environment();
    this.scope = scope;
    this.running = new RunningNodes(environment, group.group());
    this.remote = new RemoteComponents(environment, group.group(), scope, this);
    this.clients = ClientService.of(environment);
    this.minVoters = minVoters;
    components.put(OWN, new GroupMembers(group, listed -> voters, running));
    roundLater();
  }

  /** Any thread: registers {@code component}. */
  void follow(String name, Component component) {
    synchronized (components) {
      components.put(name, component);
    }
  }

  /** Any thread: removes the component called {@code name}. */
  void unfollow(String name) {
    synchronized (components) {
      components.remove(name);
    }
  }

  @Override
  public Collection<String> names() {
    return components().keySet();
  }

  @Override
  public CompletableFuture<?> useIfListed(String name, SortedSet<NodeId> nodes) {
    return read(Read.LINEARIZABLE)
        .thenComposeAsync(
            now -> {
              SortedSet<NodeId> allowed = new TreeSet<>(now.get(FOLLOWED).nodes());
              allowed.addAll(now.get(LIST).nodes());
              Component component = components().get(name);
              if (component == null
                  || name.equals(OWN)
                  || !nodes.containsAll(now.get(LIST).nodes())
                  || !allowed.containsAll(nodes)) {
                throw new RefusedException("the list or the components have changed");
              }
              return component.use(nodes);
            },
            CallbackRoutes.of(environment).steps());
  }

  /** Any thread: stops answering the leader. */
  void close() {
    remote.close();
    clients.leaving(false);
  }

  /** Any thread: the registered components, in their order. */
  Map<String, Component> components() {
    synchronized (components) {
      return new LinkedHashMap<>(components);
    }
  }

  /** Any thread: the list as this node knows it. */
  CompletableFuture<Report> report() {
    return read(Read.LOCAL)
        .thenApply(
            stored ->
                Report.of("group", group.group())
                    .with("members", stored.get(LIST).nodes())
                    .with("changing", stored.get(LIST).number() != stored.get(FOLLOWED).number())
                    .with("problem", stored.get(PROBLEM).problem())
                    .with("followers", stored.get(FOLLOWED).components()));
  }

  private void roundLater() {
    scope.schedule(ROUND_NANOS, this::round);
  }

  private void round() {
    if (scope.isClosed()) {
      return;
    }
    roundLater();
    if (!reading && (leads() || clients.isLeaving())) {
      reading = true;
      read(Read.LOCAL)
          .whenCompleteAsync(
              (stored, failure) -> {
                reading = false;
                if (failure == null && stored.get(LIST).nodes().contains(environment.self())) {
                  clients.leaving(false);
                }
                if (failure == null && stored.has(REQUEST) && leads()) {
                  look(stored);
                }
              },
              scope);
    }
  }

  private boolean leads() {
    return group.status().role() == Role.LEADER;
  }

  /** The items of the store at one moment. */
  private record Stored(Map<String, Scan.Item<String, Listing>> items) {
    boolean has(String key) {
      return items.containsKey(key);
    }

    Listing get(String key) {
      return has(key) ? items.get(key).value() : Listing.of(0, List.of());
    }

    long version(String key) {
      return has(key) ? items.get(key).version() : 0;
    }
  }

  private CompletableFuture<Stored> read(Read mode) {
    return store
        .scanAll(MAX_ITEMS, mode)
        .thenApply(
            scan -> {
              Map<String, Scan.Item<String, Listing>> items = new TreeMap<>();
              scan.items().forEach(item -> items.put(item.key(), item));
              return new Stored(items);
            });
  }

  /** A transaction that fails if the list or the progress is no longer as in {@code stored}. */
  private Transaction<String, Listing> ifUnchanged(Stored stored) {
    Transaction<String, Listing> transaction = store.transaction().evenIfFull();
    for (String key : List.of(LIST, FOLLOWED)) {
      if (stored.has(key)) {
        transaction.ifVersion(key, stored.version(key));
      } else {
        transaction.ifAbsent(key);
      }
    }
    return transaction;
  }

  private void look(Stored stored) {
    // Also during a change, whose next attempt then replaces the voters that are down.
    boolean probed = ++roundsSinceVoters >= VOTER_ROUNDS;
    if (probed) {
      roundsSinceVoters = 0;
      for (Component each : components().values()) {
        if (each instanceof GroupMembers some) {
          some.probeVoters(stored.get(LIST).nodes());
        }
      }
    }
    if (change != null && !change.isObsolete(stored)) {
      change.reportDelay(stored);
      return;
    }
    change = null;
    Listing wanted = stored.get(LIST);
    Listing followed = stored.get(FOLLOWED);
    RaftStatus status = group.status();
    Configuration present = status.configuration();
    boolean foreign =
        Collections.disjoint(present.members(), wanted.nodes())
            && Collections.disjoint(present.members(), followed.nodes());
    // Only a restore writes the founders again after the members have changed.
    boolean outdated =
        stored.version(FOUNDERS) > status.configurationIndex()
            && !followed.nodes().equals(present.members());
    if (foreign || outdated) {
      // There is no list yet, or the list comes from a backup with other members.
      ifUnchanged(stored)
          .put(LIST, Listing.of(wanted.number() + 1, present.members()))
          .put(FOLLOWED, Listing.of(wanted.number(), present.members()))
          .put(FOUNDERS, Listing.of(1, present.voters()))
          .commit()
          .whenComplete((outcome, failure) -> logRetry(failure));
      return;
    }
    if (followed.number() == wanted.number()
        && !present.isJoint()
        && !followed.nodes().equals(present.members())) {
      // The members were changed without the list, which must not undo that.
      ifUnchanged(stored)
          .put(LIST, Listing.of(wanted.number() + 1, present.members()))
          .commit()
          .whenComplete((outcome, failure) -> logRetry(failure));
      return;
    }
    int founders = stored.get(FOUNDERS).nodes().size();
    voters = Math.max(minVoters.applyAsInt(wanted.nodes().size()), founders - 1 + founders % 2);
    Map<String, Component> all = components();
    if (!followed.covers(wanted.number(), all.keySet())) {
      begin(new Change(stored, all));
    } else if (probed) {
      all.values()
          .removeIf(
              each -> !(each instanceof GroupMembers some && some.lacksVoters(wanted.nodes())));
      if (!all.isEmpty()) {
        begin(new Change(stored, all));
      }
    }
  }

  private void begin(Change next) {
    change = next;
    next.run()
        .whenCompleteAsync(
            (done, failure) -> {
              if (change == next) {
                change = null;
              }
              logRetry(failure);
            },
            scope);
  }

  /** The next round repeats a step that has failed; {@code failure} is null after a success. */
  private void logRetry(Throwable failure) {
    if (failure != null && !scope.isClosed()) {
      log.debug("change of the node list not applied, will retry", Failures.cause(failure));
    }
  }

  /**
   * One attempt to change components. If some nodes join and others leave, the new nodes only join
   * at first, since the others may still be needed: the components can use each other. Dead nodes
   * leave at once, because a component that has lost them already could not add them again.
   */
  private final class Change {
    private final Stored stored;
    private final Map<String, Component> chosen;
    private final Listing wanted;
    private final Listing before;

    /** The nodes after this attempt. */
    private volatile SortedSet<NodeId> nodes;

    /** The name of the component that is changing; null if there is none. */
    private volatile String current;

    /** The value of {@link #current} in the previous round. */
    private String previous;

    Change(Stored stored, Map<String, Component> chosen) {
      this.stored = stored;
      this.chosen = chosen;
      this.wanted = stored.get(LIST);
      this.before = stored.get(FOLLOWED);
      this.nodes = wanted.nodes();
    }

    /** Returns whether a user's component works on a change that has been undone in part. */
    boolean isObsolete(Stored now) {
      String name = current;
      SortedSet<NodeId> listed = now.get(LIST).nodes();
      boolean returned =
          before.nodes().stream().anyMatch(node -> listed.contains(node) && !nodes.contains(node));
      return name != null
          && !(chosen.get(name) instanceof GroupMembers)
          && (returned || !listed.containsAll(wanted.nodes()));
    }

    /** Names a component that takes long, unless the reason of its last failure is stored. */
    void reportDelay(Stored now) {
      String name = current;
      Listing last = now.get(PROBLEM);
      long number = now.get(LIST).number();
      if (name != null && name.equals(previous) && !last.covers(number, List.of(name))) {
        store
            .transaction()
            .evenIfFull()
            .put(PROBLEM, problem(number, name, "has not finished"))
            .commit()
            .whenComplete((version, failure) -> logRetry(failure));
      }
      previous = name;
    }

    CompletableFuture<?> run() {
      if (before.number() == wanted.number()) {
        return chooseNodes();
      }
      // A node that stays is asked first, since it can finish the change.
      List<NodeId> all = new ArrayList<>(before.nodes());
      all.retainAll(wanted.nodes());
      all.addAll(leaving());
      return remote
          .find(all)
          .thenComposeAsync(
              found -> {
                found.forEach(chosen::putIfAbsent);
                return chooseNodes();
              },
              scope);
    }

    private List<NodeId> leaving() {
      return before.nodes().stream().filter(node -> !wanted.nodes().contains(node)).toList();
    }

    private CompletableFuture<Void> chooseNodes() {
      List<NodeId> leaving = leaving();
      if (leaving.isEmpty() || !hasNewNodes()) {
        return changeOrHandOver();
      }
      return running
          .first(leaving.size(), leaving)
          .thenComposeAsync(
              up -> {
                SortedSet<NodeId> next = new TreeSet<>(wanted.nodes());
                next.addAll(up);
                nodes = Collections.unmodifiableSortedSet(next);
                return changeOrHandOver();
              },
              scope);
    }

    private boolean hasNewNodes() {
      return !before.nodes().containsAll(wanted.nodes());
    }

    private CompletableFuture<Void> changeOrHandOver() {
      // After a failure, this node could not repeat the change of a group that it has left.
      if (nodes.contains(environment.self()) && !isUnable()) {
        return changeAll();
      }
      // Otherwise a preferred zone would bring the leadership back.
      clients.leaving(!nodes.contains(environment.self()));
      List<NodeId> heirs = new ArrayList<>(group.status().configuration().voters());
      heirs.retainAll(nodes);
      heirs.remove(environment.self());
      // The heir may be unable too, so the voters take turns.
      Collections.rotate(heirs, handovers++);
      return running
          .first(1, heirs)
          .thenCompose(heir -> heir.isEmpty() ? changeAll() : group.transferTo(heir.get(0)));
    }

    /**
     * Returns true while this node is outside one of the groups, and from time to time while its
     * part in one of them has stopped.
     */
    private boolean isUnable() {
      if (before.covers(wanted.number(), chosen.keySet())) {
        return false;
      }
      return groups().anyMatch(GroupMembers::isStopped)
          ? ++attemptsWhileStopped % ATTEMPTS_BEFORE_HANDOVER == 0
          : groups().anyMatch(some -> some.isOutside(environment.self()));
    }

    private Stream<GroupMembers> groups() {
      return chosen.values().stream()
          .filter(GroupMembers.class::isInstance)
          .map(GroupMembers.class::cast);
    }

    private CompletableFuture<Void> changeAll() {
      List<String> order = new ArrayList<>(chosen.keySet());
      if (!hasNewNodes() && !nodes.containsAll(before.nodes())) {
        Collections.reverse(order);
      }
      CompletableFuture<Void> all = CompletableFuture.completedFuture(null);
      for (String name : order) {
        all = all.thenCompose(done -> confirm()).thenCompose(done -> use(name));
      }
      return all.thenCompose(done -> record());
    }

    private CompletableFuture<Void> confirm() {
      return read(Read.LINEARIZABLE)
          .thenAccept(
              now -> {
                boolean same =
                    now.version(LIST) == stored.version(LIST)
                        && now.version(FOLLOWED) == stored.version(FOLLOWED);
                if (!same || scope.isClosed() || change != this || !leads()) {
                  throw new RefusedException("the list or the leader has changed");
                }
              });
    }

    private CompletableFuture<Void> use(String name) {
      current = name;
      return requireSuccessors()
          .thenApplyAsync(
              ready -> chosen.get(name).use(nodes), CallbackRoutes.of(environment).steps())
          .thenCompose(used -> Objects.requireNonNull(used, "use returned null"))
          .handle(
              (done, failure) -> {
                current = null;
                return failure == null
                    ? CompletableFuture.<Void>completedFuture(null)
                    : failed(name, Failures.cause(failure));
              })
          .thenCompose(next -> next);
    }

    /** A running node that is being replaced keeps its place while its successor is down. */
    private CompletableFuture<Void> requireSuccessors() {
      List<NodeId> successors = new ArrayList<>(stored.get(SUCCESSORS).nodes());
      successors.retainAll(wanted.nodes());
      List<NodeId> leaving = leaving().stream().filter(node -> !nodes.contains(node)).toList();
      if (successors.isEmpty() || leaving.isEmpty()) {
        return CompletableFuture.completedFuture(null);
      }
      return running
          .first(1, leaving)
          .thenCompose(
              old ->
                  running
                      .first(old.isEmpty() ? 0 : successors.size(), successors)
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
    private CompletableFuture<Void> failed(String name, Throwable cause) {
      String reason = Objects.requireNonNullElse(cause.getMessage(), cause.toString());
      Listing problem = problem(wanted.number(), name, reason);
      if (problem.equals(stored.get(PROBLEM))) {
        return CompletableFuture.failedFuture(cause);
      }
      log.warn("change of the node list not applied, will retry problem={}", problem.problem());
      return ifUnchanged(stored)
          .put(PROBLEM, problem)
          .commit()
          .thenCompose(written -> CompletableFuture.failedFuture(cause));
    }

    private CompletableFuture<Void> record() {
      SortedSet<String> names = new TreeSet<>(chosen.keySet());
      if (before.number() == wanted.number()) {
        names.addAll(before.components());
      }
      Listing progress =
          nodes.equals(wanted.nodes())
              ? wanted.withComponents(names)
              : Listing.of(before.number(), nodes);
      if (progress.equals(before)) {
        return CompletableFuture.completedFuture(null);
      }
      Transaction<String, Listing> done =
          ifUnchanged(stored).put(FOLLOWED, progress).delete(PROBLEM);
      if (nodes.equals(wanted.nodes())) {
        done.delete(SUCCESSORS);
      } else {
        SortedSet<NodeId> successors = new TreeSet<>(wanted.nodes());
        successors.removeAll(before.nodes());
        done.put(SUCCESSORS, Listing.of(wanted.number(), successors));
      }
      return done.commit().thenRun(() -> {});
    }
  }

  private Listing problem(long number, String component, String reason) {
    String name = component.equals(OWN) ? group.group() : component;
    return Listing.ofProblem(number, component, "component " + name + ": " + reason);
  }
}
