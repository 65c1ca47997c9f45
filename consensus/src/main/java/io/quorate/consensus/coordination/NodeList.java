package io.quorate.consensus.coordination;

import static io.quorate.consensus.catalog.NodeListVersion.LIST;
import static io.quorate.consensus.catalog.NodeListVersion.PROBLEM;
import static io.quorate.consensus.catalog.NodeListVersion.REQUEST;

import io.quorate.consensus.catalog.CatalogStore;
import io.quorate.consensus.catalog.NodeListState;
import io.quorate.consensus.catalog.NodeListVersion;
import io.quorate.consensus.catalog.NodeObserver;
import io.quorate.consensus.coordination.NodeListChange.Edit;
import io.quorate.consensus.raft.RaftNode;
import io.quorate.consensus.raft.Read;
import io.quorate.consensus.raft.admin.ManagedGroupRegistry;
import io.quorate.consensus.replica.FinalFailureClassifier;
import io.quorate.consensus.store.ConsistentStore;
import io.quorate.consensus.store.Transaction;
import io.quorate.consensus.store.Versioned;
import io.quorate.core.NodeId;
import io.quorate.core.RefusedException;
import io.quorate.core.Registration;
import io.quorate.core.admin.Admin;
import io.quorate.core.admin.Report;
import io.quorate.core.argument.DurationClamp;
import io.quorate.core.callback.ReplyFuture;
import io.quorate.core.cluster.ListedNode;
import io.quorate.core.codec.Codec;
import io.quorate.core.lifecycle.LateRegistration;
import io.quorate.core.lifecycle.Scope;
import io.quorate.core.lifecycle.StepRetryRule;
import io.quorate.core.rights.PeerAuthorizer;
import io.quorate.core.status.ComponentDetail;
import io.quorate.core.status.ComponentStatus;
import io.quorate.core.status.StatusReportCodec;
import java.time.Duration;
import java.util.Collection;
import java.util.List;
import java.util.Objects;
import java.util.Optional;
import java.util.Set;
import java.util.SortedSet;
import java.util.TreeSet;
import java.util.concurrent.CompletableFuture;
import java.util.concurrent.CopyOnWriteArrayList;
import java.util.concurrent.atomic.AtomicReference;
import java.util.function.Consumer;
import java.util.function.IntUnaryOperator;
import java.util.function.Supplier;
import org.slf4j.Logger;
import org.slf4j.LoggerFactory;

/**
 * The nodes of a system, in one list that all of its components follow. One call on any process
 * adds, removes or replaces a node.
 *
 * <pre>{@code
 * NodeList nodes = shared.nodes();
 * nodes.follow("events", 3, events.node());                      // a Raft group with three voters
 * nodes.follow("users", users::changeMembersEverywhere);         // any other component
 * nodes.add(NodeId.of("n4"), Duration.ofMinutes(5));
 * }</pre>
 *
 * <p>The list begins with the members of the group of {@link Coordination}, and takes over later
 * changes of these members. The group has three voters, or five once five nodes are listed, spread
 * over zones; a group that began with more keeps them. The leader of the group changes the
 * components, one after another, and repeats steps that fail. If the leader has not registered a
 * component, another node changes it. New nodes come first to the components that were registered
 * first, and leave them last, unless they are dead and being replaced. Thread-safe.
 *
 * <p>Running initial members are preferred as voters, unless one of three zones would then have a
 * majority. A learner replaces a voter whose process or disk has been down for about a minute.
 * Before an added node stops, it checks whether the group would lose its majority. If so, and most
 * initial members run, these become the only voters. A single initial member never gets the only
 * vote, which would put writes on one disk.
 */
public final class NodeList implements AutoCloseable {
  /** The number of voters for a group in which every node votes. */
  public static final int ALL = Integer.MAX_VALUE;

  static final String PREFIX = NodeListState.PREFIX;
  static final String LOOP = "node-list";
  static final long POLL_NANOS = 200_000_000L;

  private static final Logger log = LoggerFactory.getLogger(NodeList.class);

  /** The time for a leader to write the first list. */
  private static final Duration FIRST_LIST = Duration.ofSeconds(30);

  /** A component that uses the nodes of a list. */
  @FunctionalInterface
  public interface Component {
    /**
     * Makes the component use exactly {@code nodes}. May be called again, after a failure or on
     * another process, and must then continue or do nothing. If a node is removed, or a removal is
     * undone, while an earlier call is incomplete, the next call does not wait for the earlier one.
     *
     * @return completes when the component has changed
     */
    CompletableFuture<?> use(SortedSet<NodeId> nodes);
  }

  private final ConsistentStore<String, NodeListVersion> store;
  private final String groupName;
  private final Scope scope;
  private final NodeObserver observer;

  /** The group of the list; empty if this process is outside it, and then so is the driver. */
  private final Optional<RaftNode<?, ?, ?>> group;

  private final Optional<ReconcilerDriver> driver;

  /** Empty for a list in an application's own store. */
  private final Optional<CatalogStore> catalog;

  private final List<Registration> owned = new CopyOnWriteArrayList<>();

  NodeList(
      ConsistentStore<String, NodeListVersion> store,
      String groupName,
      Optional<RaftNode<?, ?, ?>> group,
      IntUnaryOperator minVoters,
      Optional<CatalogStore> catalog) {
    this.store = store;
    this.catalog = catalog;
    this.groupName = groupName;
    this.group = group;
    this.scope =
        new Scope(
            store.environment().eventLoop(LOOP), store.environment().clock(), "the membership");
    this.observer = new NodeObserver(store.environment(), Admin.of(store.environment()));
    this.driver = group.map(own -> new ReconcilerDriver(store, catalog, scope, minVoters));
    if (group.isPresent()) {
      owned.add(
          ManagedGroupRegistry.of(store.environment()).own(group.get(), this::changeOwnGroup));
      owned.add(
          Admin.of(store.environment())
              .register(
                  "list",
                  groupName,
                  new NodeListOperations(
                      this,
                      store.environment().transport(),
                      PeerAuthorizer.of(store.environment()))));
    }
  }

  /**
   * Opens a list in {@code store}, for a system that has a shared store and no {@link
   * Coordination}. The list uses the keys that begin with {@code nodes/}, and changes the members
   * of the store's group. Every member of the group must open the list.
   *
   * @param voters an odd number of nodes that vote in the group, or {@link #ALL}. A group that has
   *     more voters when the list begins keeps them
   * @throws IllegalStateException if {@code store} was opened from outside its group
   */
  public static NodeList open(ConsistentStore<String, ?> store, int voters) {
    RaftNode<?, ?, ?> member = store.node();
    requireOdd(voters);
    return new NodeList(
        viewOf(store), member.group(), Optional.of(member), listed -> voters, Optional.empty());
  }

  private static ConsistentStore<String, NodeListVersion> viewOf(ConsistentStore<String, ?> store) {
    return store.view(PREFIX, Codec.STRING, NodeListVersion.CODEC);
  }

  /** Four voters survive no more failures than three, and more than five slow down each write. */
  static int votersAmong(int listed) {
    return listed < 5 ? 3 : 5;
  }

  private static void requireOdd(int voters) {
    if (voters < 1 || voters % 2 == 0) {
      throw new IllegalArgumentException("voters must be an odd number, was " + voters);
    }
  }

  /**
   * Changes {@code component} with the list from now on. If the list has changed before, the
   * component catches up.
   *
   * @param name the same on all processes; replaces an earlier component with this name
   */
  public void follow(String name, Component component) {
    Objects.requireNonNull(component, "component");
    if (name.isEmpty()) {
      throw new IllegalArgumentException("name must not be empty");
    }
    driver.ifPresent(own -> own.listComponents().add(name, component));
  }

  /**
   * Treats the component called {@code name} as registered before all components without this
   * priority, because they may need it on a node that joins or leaves. It may be registered later.
   *
   * @since 0.5.0
   */
  public void prioritize(String name) {
    Objects.requireNonNull(name, "name");
    driver.ifPresent(own -> own.listComponents().prioritize(name));
  }

  /** Stops changing the component called {@code name} on this process. */
  public void unfollow(String name) {
    if (!name.isEmpty()) {
      driver.ifPresent(own -> own.listComponents().remove(name));
    }
  }

  /**
   * Makes all components use the present nodes again, for example after a node's zone has changed.
   * Completes once the request is stored.
   */
  public CompletableFuture<Void> reapply() {
    return ReplyFuture.of(
        store.environment(),
        listing(scope.nowNanos() + FIRST_LIST.toNanos())
            .thenCompose(found -> replace(found, found.value().nodes()))
            .thenCompose(replaced -> replaced ? CompletableFuture.allOf() : reapply()));
  }

  /** Writes the next list. Changes of the nodes relieve full disks, so they may use the reserve. */
  CompletableFuture<Boolean> replace(Versioned<NodeListVersion> found, SortedSet<NodeId> nodes) {
    return store
        .transaction()
        .evenIfFull()
        .ifVersion(LIST, found.version())
        .put(LIST, NodeListVersion.of(found.value().number() + 1, nodes))
        .commit()
        .thenApply(Transaction.Outcome::held);
  }

  /**
   * Changes the members of {@code member}'s group with the list from now on. All nodes become
   * members, so they must open the group; those that are added later open it without members.
   *
   * <p>Only nodes that run become voters. If there are too few, the group has fewer voters until
   * more nodes run. A change waits while the new voters would have no majority. A running learner
   * replaces a voter that has been down for about a minute.
   *
   * @param voters an odd number of nodes that vote, or {@link #ALL}; others only receive the data
   */
  public void follow(String name, int voters, RaftNode<?, ?, ?> member) {
    requireOdd(voters);
    follow(name, member, listed -> voters);
  }

  /**
   * As {@link #follow(String, int, RaftNode)}, with at least {@code minVoters} voters, and with
   * five once five nodes are listed.
   */
  public void followGrowing(String name, int minVoters, RaftNode<?, ?, ?> member) {
    requireOdd(minVoters);
    follow(name, member, listed -> Math.max(minVoters, votersAmong(listed)));
  }

  private void follow(String name, RaftNode<?, ?, ?> member, IntUnaryOperator voters) {
    Objects.requireNonNull(member, "member");
    follow(name, new RaftGroupComponent(member, voters, observer, groupName));
    if (group.isPresent()) {
      owned.add(
          ManagedGroupRegistry.of(store.environment())
              .own(member, (in, out, timeout, direct) -> changeFor(in, out, timeout)));
    }
  }

  /** A change beside the list could be undone by a change of the list that is in progress. */
  private CompletableFuture<Void> changeOwnGroup(
      SortedSet<NodeId> joining,
      SortedSet<NodeId> leaving,
      Duration timeout,
      Supplier<CompletableFuture<Void>> direct) {
    DurationClamp.requirePositive("timeout", timeout);
    return store
        .get(LIST, Read.LOCAL)
        .thenCompose(
            list -> list.isPresent() ? changeFor(joining, leaving, timeout) : direct.get());
  }

  /** Carries out a change of members that was asked of a group which follows this list. */
  CompletableFuture<Void> changeFor(
      SortedSet<NodeId> joining, SortedSet<NodeId> leaving, Duration timeout) {
    return change(List.copyOf(joining), List.copyOf(leaving), timeout);
  }

  /** The list as this node knows it, with the reason why a component does not follow yet. */
  CompletableFuture<Report> report() {
    return NodeListState.read(store, Read.LOCAL)
        .thenApply(list -> {
          ComponentDetail detail =
              new ComponentDetail.Membership(
                  list.isChanging(),
                  list.get(PROBLEM).problem(),
                  List.copyOf(list.followed().components()));
          return Report.from(
              StatusReportCodec.encode(
                  ComponentStatus.of(list.wanted().nodes(), detail).withGroup(groupName)));
        });
  }

  /**
   * Removes nodes that stay unreachable for {@code limit}, one at a time, while this node leads.
   * Three nodes always stay, and so does a zone that is unreachable as a whole.
   *
   * @param nodes gives the listed nodes with their zones; must not block
   * @since 0.2.0
   */
  public void removeUnreachable(Duration limit, Supplier<List<ListedNode>> nodes) {
    DurationClamp.requirePositive("limit", limit);
    Objects.requireNonNull(nodes, "nodes");
    driver.ifPresent(own -> own.evict(new ReconcilerDriver.Eviction(limit, nodes)));
  }

  /** The listed nodes. */
  public CompletableFuture<SortedSet<NodeId>> current() {
    return ReplyFuture.of(
        store.environment(),
        listing(scope.nowNanos() + FIRST_LIST.toNanos()).thenApply(found -> found.value().nodes()));
  }

  /**
   * Calls {@code listener} with the present nodes, and after each change.
   *
   * @return ends the calls when closed
   */
  public Registration listen(Consumer<? super SortedSet<NodeId>> listener) {
    Objects.requireNonNull(listener, "listener");
    AtomicReference<SortedSet<NodeId>> last = new AtomicReference<>();
    Consumer<NodeListVersion> distinct =
        listing -> {
          if (!listing.nodes().equals(last.getAndSet(listing.nodes()))) {
            listener.accept(listing.nodes());
          }
        };
    // A node that has not applied its log yet would begin with lists of the past.
    return LateRegistration.after(
        scope.repeat(
            this::current,
            StepRetryRule.pausing(POLL_NANOS, POLL_NANOS)
                .after(failure -> !FinalFailureClassifier.isFinal(failure))),
        present -> store.item(LIST).watch(distinct),
        closed -> log.debug("membership not watched", closed));
  }

  /**
   * Adds {@code node}, once it runs and has opened {@link Coordination}. A new node can add itself
   * through the list of {@link Coordination#remote}. A {@code Cluster} of one initial member
   * refuses to grow until that member names another node among its peers.
   *
   * @param timeout the time after which the future fails. If the node does not answer, nothing has
   *     changed. Otherwise, the failure has the reason why a component does not follow, and the
   *     components still continue to change
   * @return completes when all components use the node, and the node still runs
   */
  public CompletableFuture<Void> add(NodeId node, Duration timeout) {
    return change(List.of(node), List.of(), timeout);
  }

  /**
   * Removes {@code node}, which may be dead; otherwise as {@link #add}. Changes nothing if the node
   * is not listed, so that the call can be repeated.
   *
   * <p>In a {@code Cluster}, success means that the catalog has a receipt for each entry of the
   * node. The call is refused if the node is reachable and an entry is not open, and fails with
   * {@link MissedHandoffException} if the node is reachable and has not handed off an entry. For a
   * dead node, the catalog records the entries that may have lost writes.
   *
   * <p>The node stays {@code leaving} until the data of each entry has been handed off, or recorded
   * as possibly lost. The catalog keeps these records for the last 64 removed nodes. A removed node
   * keeps its files.
   */
  public CompletableFuture<Void> remove(NodeId node, Duration timeout) {
    return change(List.of(), List.of(node), timeout);
  }

  /**
   * Puts {@code successor} in the place of {@code node}, which may be dead, in one change. Is
   * refused if neither is listed.
   *
   * @throws IllegalArgumentException if both are the same. A node with a new disk needs no change
   */
  public CompletableFuture<Void> replace(NodeId node, NodeId successor, Duration timeout) {
    if (node.equals(successor)) {
      throw new IllegalArgumentException("successor must differ from node, was " + successor);
    }
    return change(List.of(successor), List.of(node), timeout);
  }

  /**
   * Makes exactly {@code nodes} the list, in one change, for a system that keeps its nodes
   * elsewhere. Unlike {@link #add}, this call does not wait until new nodes run, so a component may
   * wait for a wrong name until the list changes again.
   *
   * @throws IllegalArgumentException if {@code nodes} is empty
   */
  public CompletableFuture<Void> set(Collection<NodeId> nodes, Duration timeout) {
    SortedSet<NodeId> wanted = new TreeSet<>(nodes);
    if (wanted.isEmpty()) {
      throw new IllegalArgumentException("nodes must not be empty");
    }
    return change(new Edit(List.of(), List.of(), Optional.of(wanted)), timeout);
  }

  private CompletableFuture<Void> change(
      List<NodeId> joining, List<NodeId> leaving, Duration timeout) {
    return change(new Edit(joining, leaving, Optional.empty()), timeout);
  }

  private CompletableFuture<Void> change(Edit edit, Duration timeout) {
    DurationClamp.requirePositive("timeout", timeout);
    NodeId self = store.environment().self();
    if (group.isEmpty() || edit.applyTo(List.of(self)).contains(self)) {
      return begin(edit, timeout);
    }
    // A node that has left the group cannot read the progress as a member.
    SortedSet<NodeId> members = edit.applyTo(group.get().status().configuration().members());
    if (members.isEmpty()) {
      return begin(edit, timeout);
    }
    members.add(self);
    ConsistentStore<String, byte[]> remote =
        ConsistentStore.remote(store.environment(), groupName, members, Codec.STRING, Codec.BYTES)
            .measuredAs("");
    NodeList outside =
        new NodeList(
            viewOf(remote),
            groupName,
            Optional.empty(),
            listed -> ALL,
            catalog.map(any -> new CatalogStore(remote.view("", Codec.BYTES, Codec.BYTES))));
    CompletableFuture<Void> changed = outside.change(edit, timeout);
    changed.whenComplete((done, failure) -> {
      outside.close();
      remote.close();
    });
    return changed;
  }

  private CompletableFuture<Void> begin(Edit edit, Duration timeout) {
    NodeListContext context = new NodeListContext(store, catalog, groupName, scope, observer);
    return new NodeListChange(this, context, edit, timeout).run();
  }

  /** The names of the components that this process has registered. */
  Set<String> componentNames() {
    return driver.map(own -> own.listComponents().names()).orElse(Set.of());
  }

  /** Completes with the list. The leader writes the first one, since it knows the members. */
  CompletableFuture<Versioned<NodeListVersion>> listing(long deadlineNanos) {
    return store
        .get(LIST)
        .thenCompose(found -> {
          if (found.isPresent()) {
            return CompletableFuture.completedFuture(found.get());
          }
          if (scope.nowNanos() - deadlineNanos > 0) {
            throw new RefusedException("the leader did not create the node list in time");
          }
          return store
              .transaction()
              .evenIfFull()
              .ifAbsent(REQUEST)
              .put(REQUEST, NodeListVersion.of(0, List.of()))
              .commit()
              .thenCompose(done -> pause())
              .thenCompose(done -> listing(deadlineNanos));
        });
  }

  private CompletableFuture<Void> pause() {
    CompletableFuture<Void> pause = new CompletableFuture<>();
    scope.schedule(POLL_NANOS, () -> pause.complete(null));
    return pause;
  }

  /** Stops changing components on this process. */
  @Override
  public void close() {
    owned.forEach(Registration::close);
    driver.ifPresent(ReconcilerDriver::close);
    scope.close();
  }
}
