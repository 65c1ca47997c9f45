package io.quorate.consensus.cluster;

import io.quorate.consensus.catalog.CatalogAgent;
import io.quorate.consensus.catalog.NodeObserver;
import io.quorate.consensus.cluster.assembly.ClusterAssembler;
import io.quorate.consensus.coordination.Coordination;
import io.quorate.consensus.coordination.NodeList;
import io.quorate.consensus.election.LeaderElection;
import io.quorate.consensus.raft.Raft;
import io.quorate.consensus.raft.RaftNode;
import io.quorate.consensus.raft.RaftStatus;
import io.quorate.consensus.raft.StateMachine;
import io.quorate.consensus.replica.FinalFailureClassifier;
import io.quorate.consensus.sharded.ShardOptions;
import io.quorate.consensus.sharded.ShardedStore;
import io.quorate.consensus.store.ConsistentStore;
import io.quorate.consensus.store.StoreOptions;
import io.quorate.consensus.topic.ReplicatedTopics;
import io.quorate.consensus.topic.TopicsOptions;
import io.quorate.core.AgreedValue;
import io.quorate.core.Environment;
import io.quorate.core.Lifecycle;
import io.quorate.core.NodeId;
import io.quorate.core.Registration;
import io.quorate.core.admin.Admin;
import io.quorate.core.argument.DurationClamp;
import io.quorate.core.argument.Text;
import io.quorate.core.callback.BlockingWaitGuard;
import io.quorate.core.callback.ReplyFuture;
import io.quorate.core.catalog.Catalog;
import io.quorate.core.catalog.ComponentId;
import io.quorate.core.cluster.ClusterNode;
import io.quorate.core.cluster.ListedNode;
import io.quorate.core.codec.Codec;
import io.quorate.core.identity.CheckedEnvironment;
import io.quorate.core.identity.Identity;
import io.quorate.core.lifecycle.ClosingStage;
import io.quorate.core.lifecycle.CompositeTermination;
import io.quorate.core.lifecycle.LateRegistration;
import io.quorate.core.lifecycle.OwnedComponents;
import io.quorate.core.lifecycle.Scope;
import io.quorate.core.maintenance.StoreClaims;
import io.quorate.core.rights.PeerAuthorizer;
import io.quorate.core.status.ComponentKinds;
import io.quorate.core.transport.Address;
import java.nio.file.Path;
import java.time.Duration;
import java.util.Deque;
import java.util.List;
import java.util.Objects;
import java.util.OptionalLong;
import java.util.SortedMap;
import java.util.TreeMap;
import java.util.concurrent.CompletableFuture;
import java.util.concurrent.ConcurrentLinkedDeque;
import java.util.function.Consumer;
import java.util.function.Supplier;
import java.util.stream.Stream;
import org.slf4j.Logger;
import org.slf4j.LoggerFactory;

/**
 * One node of a cluster, with stores, locks and topics that follow one list of members.
 *
 * <pre>{@code
 * Cluster cluster = Cluster.open(ClusterOptions.of("n1", "n1=a:7400,n2=b:7400,n3=c:7400"));
 * await(cluster.ready());
 * await(cluster.store("prices", Codec.STRING, Codec.LONG).put("mug", 250L));
 * }</pre>
 *
 * <p>Nodes may start in any order. A new cluster begins once all initial members run, and then
 * draws an id; nodes and directories of other clusters are refused. Other nodes wait until they are
 * {@linkplain NodeList#add added}. All nodes should open the same components. Thread-safe.
 *
 * <p>Before they begin a new cluster, the initial members listen for an existing one for 3.5 s, or
 * 1 s on loopback, so that nodes with wiped disks do not cause a split brain.
 */
public final class Cluster implements ClusterNode, Lifecycle {
  static final String LOOP = "cluster";

  private static final Logger log = LoggerFactory.getLogger(Cluster.class);
  static final String TOPICS = "quorate-topics";
  private static final Duration LEASE = Duration.ofSeconds(10);
  private static final int MAX_LABEL_LENGTH = 1_024;

  static {
    ClusterAssembler.register(Cluster::new);
  }

  private final Raft raft;
  private final Coordination coordination;
  private final StoreOptions stores;
  private final Scope scope;
  private final GroupBootstrap bootstrap;
  private final NodeAddressRegistry addressRegistry;
  private final ClusterContext context;
  private final OpenComponents components;
  private final ClusterOperations operations;
  private final CompositeTermination termination;

  /** Completes when this node has entries of the cluster's log. */
  private final CompletableFuture<Void> begun;

  /** Completes when this node is a member, and has stored the cluster's id and its own entry. */
  private final CompletableFuture<Void> joined;

  /** The parts to close if the environment stays open, the newest first. */
  private final Deque<Registration> parts = new ConcurrentLinkedDeque<>();

  /** Null until the topics are open. Guarded by this, as are their options. */
  private ReplicatedTopics topics;

  private TopicsOptions topicsOptions;
  private volatile boolean ownsEnvironment;

  private Cluster(Raft raft, Coordination coordination, ClusterOptions options) {
    Environment environment = raft.environment();
    Identity identity = Identity.of(environment);
    if (raft.options().durable()) {
      identity.load(environment.storage());
    }
    GroupBootstrap.Start start = GroupBootstrap.Start.of(options, environment);
    this.raft = raft;
    this.coordination = coordination;
    this.stores = options.stores();
    this.scope = new Scope(environment.eventLoop(LOOP), environment.clock(), "the cluster");
    Admin admin = Admin.of(environment);
    NodeObserver observer = new NodeObserver(environment, admin);
    this.bootstrap = new GroupBootstrap(coordination, scope, identity, admin);
    this.addressRegistry = new NodeAddressRegistry(coordination, scope, bootstrap, observer);
    CatalogAgent catalog = new CatalogAgent(raft, coordination.all(), observer, scope);
    this.context =
        new ClusterContext(
            coordination, scope, identity, admin, observer, bootstrap, addressRegistry, catalog);
    AgreedMembers.supply(context, PeerAuthorizer.of(environment), start.initialMembers());
    this.components = new OpenComponents(context);
    StoreMaintainer maintainer = new StoreMaintainer(context, components, this);
    this.operations = new ClusterOperations(context, components, maintainer, start);
    this.termination = new CompositeTermination(environment);
    termination.onFailure(operations::failed);
    termination.failWith(coordination.ended());
    identity.join(new IdentityMember());
    ClusterIdAgreement agreedId =
        new ClusterIdAgreement(context, start.checksum(), raft.options().durable());
    this.begun = raft.ready().thenCompose(opened -> bootstrap.begin(start));
    this.joined =
        begun
            .thenCompose(member -> agreedId.begin())
            .thenCompose(agreed ->
                CompletableFuture.allOf(
                    addressRegistry.begin(agreedId.hasOriginalInitialMembers()),
                    components.begin(maintainer)));
    components.await(
        ComponentKinds.COORDINATION_GROUP,
        () -> joined.thenCompose(member -> coordination.ready()));
    Registration calls = InitialMemberProber.start(context, start);
    Registration report =
        admin.register(ComponentKinds.CLUSTER.kind(), ComponentKinds.CLUSTER.name(), operations);
    closeInOrder(() -> {
      scope.close();
      calls.close();
      catalog.close();
      if (ownsEnvironment) {
        coordination.close();
      } else {
        report.close();
      }
      termination.closed();
      return CompletableFuture.allOf();
    });
    parts.push(
        ClosingStage.NOTICE.add(
            environment,
            () -> {
              operations.closing();
              return CompletableFuture.allOf();
            }));
    parts.push(ClosingStage.JOBS.add(environment, coordination::drain));
    options
        .removalAfter()
        .ifPresent(limit -> nodes().removeUnreachable(limit, addressRegistry::latest));
  }

  /** Closes a part with the cluster or its environment. Returns a way to release the part. */
  private Registration closeInOrder(Supplier<CompletableFuture<?>> closing) {
    Registration hook = ClosingStage.STORES.add(environment(), closing);
    Registration part =
        () -> {
          hook.close();
          // The component's own end reports a failure.
          scope.then(closing.get(), (done, failure) -> {});
        };
    parts.push(part);
    return () -> {
      hook.close();
      parts.remove(part);
    };
  }

  private final class IdentityMember implements Identity.Member {
    @Override
    public boolean hasLeader() {
      return coordination.node().status().leader().isPresent();
    }

    @Override
    public OptionalLong ledLog() {
      RaftStatus status = coordination.node().status();
      return status.leader().isPresent() ? OptionalLong.of(status.logId()) : OptionalLong.empty();
    }

    @Override
    public boolean hasLog() {
      return coordination.node().status().lastIndex() > 0;
    }

    @Override
    public void stop(String reason) {
      scope.execute(() -> {
        if (!scope.isClosed()) {
          String message =
              "split brain: the initial members have bootstrapped a cluster beside an older one"
                  + " ("
                  + reason
                  + "). Start this node with an empty directory to rejoin the older cluster";
          log.error("node stops reason={}", message);
          termination.failWith(CompletableFuture.failedFuture(new IllegalStateException(message)));
          scope.close();
          environment().close();
        }
      });
    }
  }

  /**
   * Starts a node. Returns at once.
   *
   * @throws IllegalArgumentException as {@link Environment#real} does
   * @throws IllegalStateException if the address is in use
   */
  public static Cluster open(ClusterOptions options) {
    Environment environment = Environment.real(options.environment());
    try {
      return open(environment, options);
    } catch (RuntimeException e) {
      environment.close();
      throw e;
    }
  }

  /**
   * As {@link #open(ClusterOptions)} on {@code environment}, such as that of a simulated node. Uses
   * only the addresses of {@link ClusterOptions#environment}; closing the cluster closes the
   * environment.
   */
  public static Cluster open(Environment environment, ClusterOptions options) {
    SortedMap<NodeId, Address> initialMembers = new TreeMap<>();
    if (options.addresses().size() == options.initialMembers().size()) {
      options
          .initialMembers()
          .forEach(id -> initialMembers.put(id, options.addresses().get(initialMembers.size())));
    }
    String name = options.environment().cluster();
    return openOn(
        CheckedEnvironment.of(environment, name, initialMembers, options.raft().durable()),
        options);
  }

  private static Cluster openOn(Environment environment, ClusterOptions options) {
    if (options.raft().durable()) {
      Identity.of(environment).load(environment.storage());
    }
    Raft raft = Raft.open(environment, options.raft());
    Coordination coordination = Coordination.open(raft, List.of(), options.stores());
    Cluster cluster = new Cluster(raft, coordination, options);
    cluster.ownsEnvironment = true;
    cluster.topics(options.topics());
    cluster
        .context
        .admin()
        .listen(
            (title, store) -> cluster.components.offer(ComponentId.parse(title), store),
            title -> cluster.components.release(ComponentId.parse(title)));
    cluster.context.catalog().searchDisk();

    return cluster;
  }

  /**
   * Starts a whole cluster in this process, on loopback ports: for first programs and tests.
   * Returns at once. Close each node.
   *
   * @param directory has the files of each node, in a directory of its name
   * @param initialMembers the number of nodes, counted from the first, that bootstrap the cluster.
   *     The others wait until they are added
   * @since 0.2.0
   */
  public static List<Cluster> local(Path directory, int initialMembers, String... names) {
    if (initialMembers < 1 || initialMembers > names.length) {
      throw new IllegalArgumentException(
          "initialMembers must be 1 to " + names.length + ", was " + initialMembers);
    }
    List<NodeId> all = Stream.of(names).map(NodeId::of).toList();
    return Environment.local(directory, names).stream()
        .map(node -> {
          ClusterOptions options =
              ClusterOptions.of(Raft.open(node), all.subList(0, initialMembers));
          // The first node starts before the others have addresses, so it names them instead.
          return openOn(node, initialMembers == 1 ? options.withMajorityBootstrap(all) : options);
        })
        .toList();
  }

  /**
   * Completes when this node is a member and has the data of all components opened so far, however
   * long that takes. The next node may then be restarted. A component that other nodes have not
   * opened within ten seconds is not awaited, so that a rolling update can add it. Fails if the
   * node's files cannot be used, the catalog has refused a component, the node was removed, or it
   * is closed.
   */
  @Override
  public CompletableFuture<Void> ready() {
    CompletableFuture<Void> ready = asMember(components.readiness());
    termination.failing(ready);
    return ReplyFuture.of(environment(), ready);
  }

  /** Runs {@code next} once this node has joined. Fails if the node was removed. */
  private <T> CompletableFuture<T> asMember(Supplier<CompletableFuture<T>> next) {
    return begun
        .thenCompose(done -> repeat(coordination::ready))
        .thenCompose(member -> joined)
        .thenCompose(done -> next.get());
  }

  private <T> CompletableFuture<T> repeat(Supplier<CompletableFuture<T>> step) {
    return scope.repeat(
        step, ComponentStartup.RULE.after(failure -> !FinalFailureClassifier.isHopeless(failure)));
  }

  /** The strongly consistent store called {@code name}; see {@link Coordination#store}. */
  public <K, V> ConsistentStore<K, V> store(String name, Codec<K> keys, Codec<V> values) {
    components.checkStrong(Text.requireName("store", name));
    return coordination.store(name, keys, values);
  }

  /**
   * Opens a store for more data than one node holds, and forms it if it is new. Call this once on
   * each node.
   *
   * @param options the layout of a new store; an existing store keeps its layout
   */
  public <K, V> ShardedStore<K, V> sharded(
      String name, Codec<K> keys, Codec<V> values, ShardOptions options) {
    Objects.requireNonNull(options, "options");
    boolean maintained =
        StoreClaims.of(environment())
            .openingForMaintenance(new ComponentId("sharded", name))
            .isPresent();
    ShardedStore<K, V> store =
        ShardedStore.open(
            raft, name, agreed(name), keys, values, maintained ? stores.withOnDisk(true) : stores);
    ShardedStoreComponent shards = new ShardedStoreComponent(store, name, options, context);
    if (!adopt(new ComponentId("sharded", name), shards).isMaintained()) {
      termination.await(store.ended());
    }
    components.activate(new ComponentId("sharded", name), shards.begin(components.declarations()));
    return store;
  }

  /** Locks, elections, daily jobs, limits and counters. */
  public Coordination coordination() {
    return coordination;
  }

  /** The topics of the cluster. */
  public synchronized ReplicatedTopics topics() {
    return topics == null ? topics(TopicsOptions.defaults()) : topics;
  }

  /**
   * The topics of the cluster, which are opened with {@code options} unless they are open.
   *
   * @throws IllegalStateException if they are open with other options
   */
  public synchronized ReplicatedTopics topics(TopicsOptions options) {
    if (topics == null) {
      topics =
          options.equals(TopicsOptions.defaults())
              ? ReplicatedTopics.open(raft, TOPICS, List.of())
              : ReplicatedTopics.open(
                  raft, TOPICS, List.of(), options, ReplicatedTopics.busDefaults());
      topicsOptions = options;
      follow(topics.node(), topics::ready);
    } else if (!options.equals(topicsOptions)) {
      throw new IllegalStateException(
          "the topics are open with "
              + topicsOptions
              + "; pass "
              + options
              + " to ClusterOptions.withTopics");
    }
    return topics;
  }

  /**
   * Replicates {@code machine} in the Raft group called {@code name}, and {@linkplain #follow
   * follows} that group. Call this once on each node. Returns at once.
   *
   * @param machine this node's replica, in its initial state
   * @throws IllegalStateException if this node has the group open already, or is closed
   * @since 0.4.0
   */
  public <C, R, M extends StateMachine<C, R>> RaftNode<C, R, M> group(
      String name, M machine, Codec<C> commands, Codec<R> results) {
    RaftNode<C, R, M> group = raft.group(name).open(machine, commands, results);
    follow(group);
    return group;
  }

  /**
   * Founds a Raft group if it is new, and changes its members with the membership. Open the group
   * without members on {@link #raft}, on every node. This node is {@linkplain #ready ready} once
   * its state machine has answered a linearizable read.
   *
   * <p>A node joins the group before it joins any quorum store or other adopted component, and
   * leaves the group after them. Such a component may therefore keep its placement in the group.
   */
  public void follow(RaftNode<?, ?, ?> group) {
    follow(Objects.requireNonNull(group, "group"), () -> GroupBootstrap.firstRead(group));
    // The group is registered only once it has begun, and so later than the stores that use it.
    nodes().prioritize(group.group());
  }

  private void follow(RaftNode<?, ?, ?> group, Supplier<CompletableFuture<Void>> answers) {
    OpenComponents.Open open = components.declareGroup(group);
    CompletableFuture<Void> following =
        components.declarations().thenCompose(stored -> bootstrap.follow(group));
    open.await(() -> following.thenCompose(done -> answers.get()));
    termination.failWith(group.ended().thenRun(open::close));
  }

  /** The membership, for adding, removing and replacing nodes. */
  public NodeList nodes() {
    return coordination.nodes();
  }

  @Override
  public AgreedValue<byte[]> agreed(String name) {
    return coordination.item(name);
  }

  @Override
  public CompletableFuture<List<ListedNode>> listedNodes() {
    return ReplyFuture.of(
        environment(),
        asMember(components::declarations)
            .thenCompose(
                stored -> repeat(() -> nodes().current().thenCompose(addressRegistry::describe))));
  }

  @Override
  public Registration watchNodes(Consumer<? super List<ListedNode>> listener) {
    Objects.requireNonNull(listener, "listener");
    return LateRegistration.after(
        components.declarations(),
        stored -> addressRegistry.watch(listener),
        closed -> log.debug("membership not watched", closed));
  }

  /**
   * Reads the agreed nodes, stores, state machines and jobs, including those that no node has open.
   * Needs a majority.
   *
   * @since 0.2.0
   */
  public CompletableFuture<Catalog> catalog() {
    return ReplyFuture.of(environment(), operations.requests().list());
  }

  /**
   * Deletes a component and its data on all nodes. This cannot be undone. A member that is down
   * deletes its files when it returns; until then, or until it is removed, the name cannot be used
   * again.
   *
   * <p>If the name is opened again too early, the store closes and {@link #ready} fails.
   * Afterwards, the name starts an empty store in the next generation, which the metric label
   * {@code service} includes: {@code quorum-repair2.invoices}. The keys of a {@link #store} are
   * deleted in batches, so stop its writers first.
   *
   * @return completes once all reachable members have deleted their files. Is refused if the
   *     catalog has no such entry, or a reachable node has the component open. A {@link #store} has
   *     no files and need not be closed: only its keys are deleted
   * @since 0.2.0
   */
  public CompletableFuture<Void> drop(ComponentId id, Duration timeout) {
    Objects.requireNonNull(id, "id");
    DurationClamp.requirePositive("timeout", timeout);
    return ReplyFuture.of(environment(), operations.requests().drop(id, false, timeout));
  }

  /**
   * States a label of this node, such as its HTTP address. State it again after each start.
   *
   * @param value at most 1,024 characters
   * @return completes when the list has the label
   */
  public CompletableFuture<Void> label(String name, String value) {
    Text.requireName("label", name);
    Text.requireWellFormed("value", value);
    if (value.length() > MAX_LABEL_LENGTH) {
      throw new IllegalArgumentException(
          "value must have at most " + MAX_LABEL_LENGTH + " characters, had " + value.length());
    }
    return ReplyFuture.of(environment(), addressRegistry.label(name, value));
  }

  /**
   * The values of the label {@code name} on all listed nodes, including those that are down. Asks
   * no other node, so it suits a balancer's {@code Resolver}. Empty until this node is a member.
   */
  public List<String> labels(String name) {
    Text.requireName("label", name);
    return addressRegistry.latest().stream()
        .flatMap(node -> Stream.ofNullable(node.labels().get(name)))
        .toList();
  }

  @Override
  public LeaderElection election(String name) {
    return election(name, LEASE);
  }

  @Override
  public LeaderElection election(String name, Duration lease) {
    return coordination.election(name, lease);
  }

  @Override
  public Registration adopt(String kind, String name, Component component) {
    Objects.requireNonNull(component, "component");
    return adopt(new ComponentId(kind, name), component);
  }

  private OpenComponents.Open adopt(ComponentId id, Component component) {
    OpenComponents.Open open = components.adopt(id, component);
    open.await(component::ready);
    open.own(closeInOrder(() -> component.shutdown().exceptionally(reportedByEnd -> null)));
    CompletableFuture<Void> released = component.ended().thenRun(open::close);
    if (!open.isMaintained()) {
      termination.failWith(released);
    }
    return open;
  }

  /** The Raft groups of this node. */
  public Raft raft() {
    return raft;
  }

  /** The environment of this node, for other components of the library. */
  @Override
  public Environment environment() {
    return raft.environment();
  }

  /** {@inheritDoc} The failure of any group that this cluster has opened or follows counts. */
  @Override
  public CompletableFuture<Void> ended() {
    return ownsEnvironment
        ? termination.reply().thenCompose(done -> environment().ended())
        : termination.reply();
  }

  /**
   * Takes the first steps of {@link #close}, for frameworks that close the components themselves:
   * reports that this node is not ready, runs the application's hooks, and lets daily jobs finish.
   * Blocks for up to 30 seconds.
   */
  public void drain() {
    long nanos = BlockingWaitGuard.areAllowed(environment()) ? OwnedComponents.WORK_NANOS : 0;
    OwnedComponents.of(environment()).endUpTo(ClosingStage.JOBS, nanos, environment());
  }

  /**
   * Closes this node, as closing its environment does. The node reports that it is not ready, runs
   * the application's {@linkplain Environment#onClose hooks}, and lets jobs and deliveries finish.
   * It then closes its stores, and hands over leadership. A lock that is still held expires. May be
   * called twice.
   *
   * <p>Blocks until the node has released its port and its directory, unless it is called on an
   * event loop or another thread is already closing the node.
   */
  @Override
  public void close() {
    if (ownsEnvironment) {
      environment().close();
      return;
    }
    operations.closing();
    for (Registration part = parts.poll(); part != null; part = parts.poll()) {
      part.close();
    }
  }

  /** {@inheritDoc} In a simulation, unfinished hooks and jobs get virtual time to end. */
  @Override
  public CompletableFuture<Void> shutdown() {
    if (ownsEnvironment) {
      OwnedComponents.of(environment()).markAwaited();
    }
    close();
    return ended();
  }
}
