package io.quorate.consensus.cluster;

import io.quorate.consensus.coordination.Coordination;
import io.quorate.consensus.coordination.NodeList;
import io.quorate.consensus.election.LeaderElection;
import io.quorate.consensus.raft.Raft;
import io.quorate.consensus.raft.RaftNode;
import io.quorate.consensus.replica.Ends;
import io.quorate.consensus.sharded.ShardOptions;
import io.quorate.consensus.sharded.ShardedStore;
import io.quorate.consensus.store.ConsistentStore;
import io.quorate.consensus.topic.ReplicatedTopics;
import io.quorate.consensus.topic.TopicsOptions;
import io.quorate.core.AgreedValue;
import io.quorate.core.Environment;
import io.quorate.core.Lifecycle;
import io.quorate.core.NodeId;
import io.quorate.core.Registration;
import io.quorate.core.admin.Admin;
import io.quorate.core.admin.Report;
import io.quorate.core.callback.JointEnd;
import io.quorate.core.callback.Repetition;
import io.quorate.core.callback.Reply;
import io.quorate.core.callback.Scope;
import io.quorate.core.cluster.ClusterNode;
import io.quorate.core.cluster.ListedNode;
import io.quorate.core.codec.Codec;
import io.quorate.core.transport.Address;
import io.quorate.core.transport.TransportOptions;
import java.time.Duration;
import java.util.Collection;
import java.util.Deque;
import java.util.List;
import java.util.Objects;
import java.util.Optional;
import java.util.SortedSet;
import java.util.TreeSet;
import java.util.concurrent.CompletableFuture;
import java.util.concurrent.ConcurrentLinkedDeque;
import java.util.concurrent.CopyOnWriteArrayList;
import java.util.function.Consumer;
import java.util.function.Supplier;
import java.util.stream.Stream;

/**
 * One node of a cluster, with stores, locks and topics that follow one list of members.
 *
 * <pre>{@code
 * Cluster cluster = Cluster.open(ClusterOptions.of("n1", "n1=a:7400,n2=b:7400,n3=c:7400"));
 * cluster.ready().join();
 * cluster.store("prices", Codec.STRING, Codec.LONG).put("mug", 250L).join();
 * }</pre>
 *
 * <p>Nodes may start in any order. A new cluster begins once all founders run, so that founders
 * with new disks never form a second one. Other nodes wait until they are {@linkplain NodeList#add
 * added}. All nodes must open the same components. Thread-safe.
 */
public final class Cluster implements ClusterNode, Lifecycle {
  private static final String TOPICS = "quorate-topics";
  private static final Duration PATIENCE = Duration.ofSeconds(20);

  private final Raft raft;
  private final Coordination coordination;
  private final Scope scope;
  private final Founding founding;
  private final JointEnd end;

  /** The conditions of {@link #ready}; each may be tried again. */
  private final List<Supplier<CompletableFuture<?>>> conditions = new CopyOnWriteArrayList<>();

  /** The parts to close, the newest first. */
  private final Deque<Registration> parts = new ConcurrentLinkedDeque<>();

  /** Null until the topics are open. Guarded by this. */
  private ReplicatedTopics topics;

  private volatile boolean ownsEnvironment;

  private Cluster(Raft raft, Coordination coordination, Founding.Start start) {
    SortedSet<NodeId> founders = start.founders();
    Environment environment = raft.environment();
    this.raft = raft;
    this.coordination = coordination;
    this.scope = new Scope(environment.eventLoop("cluster"), environment.clock(), "the cluster");
    this.founding = new Founding(environment, scope, coordination);
    this.end = new JointEnd(environment);
    end.failWith(coordination.ended());
    CompletableFuture<Void> begun = founding.begin(start);
    conditions.add(() -> begun.thenCompose(done -> coordination.ready()));
    // A cluster that has not begun has no other record of its nodes.
    parts.push(
        Admin.of(environment)
            .register(
                "cluster",
                "cluster",
                () ->
                    CompletableFuture.completedFuture(
                        Report.of("founders", founders)
                            .with("members", founding.hasLog() ? List.of() : founders))));
  }

  /**
   * Starts a node. Returns at once. Sharded, quorum and eventual stores that are opened on its
   * {@link #environment} follow the list of nodes.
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
    Raft raft = Raft.open(environment, options.raft());
    Coordination coordination = Coordination.open(raft, List.of());
    TransportOptions transport = options.environment().transport();
    List<Address> peers = transport.peers().orElse(List.of());
    int known = 1 + (int) peers.stream().distinct().filter(peer -> !isOwn(peer, transport)).count();
    SortedSet<NodeId> founders = options.founders();
    Founding.Start start =
        new Founding.Start(founders, founders.size(), known, () -> nodesAt(peers, environment));
    Cluster cluster = new Cluster(raft, coordination, start);
    cluster.parts.addLast(coordination::close);
    cluster.parts.addLast(environment::close);
    cluster.ownsEnvironment = true;
    cluster.parts.push(cluster.topics(options.topics())::close);
    cluster.parts.push(
        Admin.of(environment)
            .listen((name, component) -> coordination.nodes().follow(name, component::use)));
    options
        .removalAfter()
        .ifPresent(silence -> SilentNodes.removeAfter(silence, coordination, cluster.scope));
    return cluster;
  }

  private static boolean isOwn(Address address, TransportOptions transport) {
    return address.equals(transport.listen())
        || address.port() == transport.listen().port()
            && transport.advertise().equals(Optional.of(address.host()));
  }

  private static CompletableFuture<List<NodeId>> nodesAt(List<Address> peers, Environment node) {
    CompletableFuture<List<NodeId>> all = CompletableFuture.completedFuture(List.of());
    for (Address peer : peers) {
      all =
          all.thenCombine(
              node.transport().meet(peer),
              (some, more) -> Stream.concat(some.stream(), more.stream()).toList());
    }
    return all;
  }

  /**
   * Builds a cluster on the parts of an application, which also closes them and the topics. Only
   * the components that this cluster opens or {@linkplain #follow follows} change with its list.
   *
   * @param coordination opened on {@code raft}, best without members
   * @param founders a new cluster begins once a majority of them runs, and no node has its data
   * @param nodes the known nodes besides the founders, which are asked for that data too
   */
  public static Cluster open(
      Raft raft, Coordination coordination, Collection<NodeId> founders, Collection<NodeId> nodes) {
    if (founders.isEmpty()) {
      throw new IllegalArgumentException("founders must not be empty");
    }
    SortedSet<NodeId> first = new TreeSet<>(founders);
    CompletableFuture<List<NodeId>> others = CompletableFuture.completedFuture(List.copyOf(nodes));
    return new Cluster(
        raft,
        coordination,
        new Founding.Start(first, first.size() / 2 + 1, first.size(), () -> others));
  }

  /**
   * Completes when this node is a member and all components opened so far answer, however long that
   * takes. Fails if the node's files cannot be used, the node was removed, or it is closed.
   */
  @Override
  public CompletableFuture<Void> ready() {
    CompletableFuture<?> all = raft.ready();
    for (Supplier<CompletableFuture<?>> condition : conditions) {
      all = all.thenCompose(before -> repeat(condition));
    }
    return Reply.of(environment(), all.thenRun(() -> {}));
  }

  private CompletableFuture<Void> repeat(Supplier<CompletableFuture<?>> step) {
    return scope.repeat(
        () -> step.get().thenRun(() -> {}),
        Repetition.pausing(50_000_000L, 1_000_000_000L)
            .after(failure -> !Ends.isHopeless(failure)));
  }

  /** The strongly consistent store called {@code name}; see {@link Coordination#store}. */
  public <K, V> ConsistentStore<K, V> store(String name, Codec<K> keys, Codec<V> values) {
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
    AgreedValue<byte[]> layout = coordination.item(name);
    ShardedStore<K, V> store = ShardedStore.open(raft, name, layout, keys, values);
    parts.push(store::close);
    end.await(store.ended());
    nodes().follow("sharded/" + name, listed -> store.changeNodes(listed, PATIENCE));
    CompletableFuture<Void> formed =
        founding.insist(
            "sharded store " + name,
            () ->
                layout
                    .read()
                    .thenCompose(
                        found ->
                            found.isPresent()
                                ? CompletableFuture.completedFuture(null)
                                : store.form(founding.members(), options, PATIENCE)));
    conditions.add(() -> formed.thenCompose(done -> store.ready()));
    return store;
  }

  /** Locks, elections, daily jobs, limits and counters. */
  public Coordination coordination() {
    return coordination;
  }

  /** The topics of the cluster. */
  public ReplicatedTopics topics() {
    return topics(TopicsOptions.defaults());
  }

  /** The topics of the cluster, which are opened with {@code options} unless they are open. */
  public synchronized ReplicatedTopics topics(TopicsOptions options) {
    if (topics == null) {
      topics =
          options.equals(TopicsOptions.defaults())
              ? ReplicatedTopics.open(raft, TOPICS, List.of())
              : ReplicatedTopics.open(
                  raft, TOPICS, List.of(), options, ReplicatedTopics.busDefaults());
      follow(topics.node());
      conditions.add(topics::ready);
    }
    return topics;
  }

  /**
   * Founds a Raft group if it is new, and changes its members with the list of nodes. Open the
   * group without members on {@link #raft}, on every node.
   */
  public void follow(RaftNode<?, ?, ?> group) {
    CompletableFuture<Void> following = founding.follow(Objects.requireNonNull(group, "group"));
    conditions.add(() -> following);
    end.failWith(group.ended());
  }

  /** The list of nodes, for adding, removing and replacing them. */
  public NodeList nodes() {
    return coordination.nodes();
  }

  @Override
  public AgreedValue<byte[]> agreed(String name) {
    return coordination.item(name);
  }

  @Override
  public CompletableFuture<List<ListedNode>> listedNodes() {
    return scope
        .repeat(
            () -> nodes().current(),
            Repetition.pausing(50_000_000L, 1_000_000_000L)
                .after(failure -> !Ends.isHopeless(failure)))
        .thenApply(ids -> ids.stream().map(ListedNode::of).toList());
  }

  @Override
  public Registration watchNodes(Consumer<? super List<ListedNode>> listener) {
    return nodes().listen(ids -> listener.accept(ids.stream().map(ListedNode::of).toList()));
  }

  @Override
  public LeaderElection election(String name) {
    return coordination.election(name, Duration.ofSeconds(10));
  }

  @Override
  public Registration adopt(String kind, String name, Component component) {
    Registration closing = component::close;
    Supplier<CompletableFuture<?>> ready = component::ready;
    parts.push(closing);
    conditions.add(ready);
    end.failWith(component.ended());
    nodes()
        .follow(kind + "/" + name, ids -> component.use(ids.stream().map(ListedNode::of).toList()));
    return () -> {
      parts.remove(closing);
      conditions.remove(ready);
    };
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
    return ownsEnvironment ? end.reply().thenCompose(done -> environment().ended()) : end.reply();
  }

  /** Closes this node in order; see {@link Coordination#close}. May be called twice. */
  @Override
  public void close() {
    scope.close();
    for (Registration part = parts.poll(); part != null; part = parts.poll()) {
      part.close();
    }
    end.closed();
  }
}
