package io.quorate.examples.node;

import io.quorate.consensus.coordination.NodeList;
import io.quorate.consensus.raft.Raft;
import io.quorate.consensus.raft.RaftNode;
import io.quorate.consensus.raft.RaftOptions;
import io.quorate.consensus.raft.RaftStatus;
import io.quorate.consensus.raft.Role;
import io.quorate.consensus.store.ConsistentStore;
import io.quorate.core.Environment;
import io.quorate.core.EnvironmentOptions;
import io.quorate.core.MetricsRegistry;
import io.quorate.core.NodeId;
import io.quorate.core.codec.Codec;
import io.quorate.core.identity.ClusterId;
import io.quorate.core.identity.Identity;
import io.quorate.core.storage.StorageException;
import io.quorate.core.transport.Address;
import io.quorate.core.transport.TlsOptions;
import io.quorate.core.transport.TransportOptions;
import io.quorate.core.transport.TransportTimeouts;
import io.quorate.partitioning.ConsistentHashRing;
import io.quorate.partitioning.Member;
import io.quorate.partitioning.RingOptions;
import io.quorate.replication.eventual.EventualOptions;
import io.quorate.replication.eventual.EventualStore;
import io.quorate.replication.quorum.Placement;
import io.quorate.replication.quorum.PlacementRegister;
import io.quorate.replication.quorum.QuorumStore;
import java.io.IOException;
import java.io.UncheckedIOException;
import java.nio.file.Path;
import java.time.Duration;
import java.util.ArrayDeque;
import java.util.Collection;
import java.util.Deque;
import java.util.LinkedHashMap;
import java.util.List;
import java.util.Locale;
import java.util.Map;
import java.util.Optional;
import java.util.SortedMap;
import java.util.SortedSet;
import java.util.TreeMap;
import java.util.TreeSet;
import java.util.concurrent.CompletionException;
import java.util.function.Consumer;
import tools.jackson.databind.json.JsonMapper;

/**
 * A node of a cluster: its environment, its part in each store and in the agreement on who is a
 * member, and its HTTP interface.
 */
final class Node implements AutoCloseable {
  private static final int REPLICAS = 3;
  private static final String PLACEMENT = "placement";

  /** All nodes must answer alike soon after the last fault: links come back within seconds. */
  private static final TransportTimeouts LINKS =
      TransportTimeouts.defaults()
          .withConnect(Duration.ofSeconds(1))
          .withHandshake(Duration.ofSeconds(2))
          .withIdle(Duration.ofSeconds(6))
          .withBackoff(Duration.ofMillis(50), Duration.ofMillis(500));

  private final NodeOptions options;
  private final Consumer<String> progressLine;
  private final MetricsRegistry metrics = new MetricsRegistry();
  private final Deque<AutoCloseable> opened = new ArrayDeque<>();
  private final Environment environment;
  private final AddressAnnouncementHandler arrivals;
  private final ConsistentStore<String, byte[]> strong;
  private final EventualKeys eventual;
  private final OpeningQuorum quorum;
  private final HttpApi http;
  private volatile Home home;
  private volatile SortedSet<NodeId> members;
  private volatile String progress = "";

  private Node(
      NodeOptions options, Consumer<String> progressLine, Consumer<Throwable> onFailure)
      throws IOException {
    this.options = options;
    this.progressLine = progressLine;
    HttpServer server = HttpApi.listen(options.http(), options.names());
    try {
      this.environment = opened(environment());
      environment
          .ended()
          .whenComplete(
              (ended, failure) -> {
                if (failure != null) {
                  onFailure.accept(failure);
                }
              });
      this.home = home();
      this.members = home.founders();
      this.arrivals = opened(new AddressAnnouncementHandler(environment, this::announced));
      options.addresses().forEach(this::dial);
      home.peers().forEach(this::dial);
      SortedSet<NodeId> founders = home.founders();
      Collection<NodeId> voters = options.joins() ? List.of() : founders;
      Raft raft =
          opened(Raft.open(environment, RaftOptions.defaults().withOperationTimeout(options.timeout())));
      raft.ready().join();
      this.strong =
          opened(
              ConsistentStore.open(raft, "strong", voters, Codec.STRING, Codec.BYTES));
      ConsistentStore<String, byte[]> cluster =
          opened(
              ConsistentStore.open(raft, "cluster", voters, Codec.STRING, Codec.BYTES));
      strong.node().ready().join();
      cluster.node().ready().join();
      PlacementRegister register = PlacementRegister.on(cluster.item(PLACEMENT));
      this.quorum =
          opened(
              new OpeningQuorum(
                  environment,
                  register,
                  options.joins() ? Optional.empty() : Optional.of(placement(founders)),
                  onFailure));
      this.eventual = opened(new EventualKeys(eventual()));
      Registry registry = new Registry(cluster);
      Map<String, RaftNode<?, ?, ?>> groups =
          new TreeMap<>(Map.of("strong", strong.node(), "cluster", cluster.node()));
      // New nodes come to the components in this order, and leave them in the reverse order.
      NodeList nodes = opened(NodeList.open(cluster, NodeList.ALL));
      nodes.follow("registry", registry::confirm);
      nodes.follow("strong", NodeList.ALL, strong.node());
      nodes.follow("quorum", now -> quorum.store().thenCompose(store -> store.changeNodes(now)));
      Steward steward =
          opened(
              new Steward(
                  environment.transport().advertised(),
                  options,
                  founders,
                  registry,
                  nodes,
                  new World()));
      ClusterPages pages =
          new ClusterPages(
              founders,
              Math.min(REPLICAS, founders.size()),
              registry,
              groups,
              quorum::ifOpen,
              this::whereabouts);
      RecoveryPages recovery = new RecoveryPages(groups.values(), quorum::ifOpen);
      Map<String, KeyValueStore> stores =
          Map.of(
              "strong", new StrongStore(strong),
              "quorum", new QuorumKeys(quorum.store(), options.timeout()),
              "eventual", eventual);
      server.serveBackups(
          Map.of(
              "strong", new StrongStore(strong).backups(),
              "quorum", StoreBackupAccess.of(quorum.store()),
              "eventual", eventual.backups()));
      steward.start();
      this.http =
          opened(
              new HttpApi(
                  server,
                  options.timeout(),
                  stores,
                  this::status,
                  this::metrics,
                  request -> {
                    if (request.path().equals("/ready")) {
                      return Optional.of(ready());
                    }
                    if (RecoveryPages.isFor(request)) {
                      return Optional.of(recovery.answer(request));
                    }
                    return ClusterPages.isFor(request)
                        ? Optional.of(pages.answer(request))
                        : Optional.empty();
                  }));
    } catch (CompletionException e) {
      server.close();
      close();
      throw e.getCause() instanceof RuntimeException cause ? cause : e;
    } catch (RuntimeException e) {
      server.close();
      close();
      throw e;
    }
  }

  /**
   * Starts a node; returns once it serves HTTP.
   *
   * @param progressLine told how far a node has come that joins
   * @param onFailure told why the node cannot go on, if that shows after this has returned
   * @throws StorageException if its files are damaged or another node's
   * @throws IOException if an address cannot be bound
   */
  static Node start(
      NodeOptions options, Consumer<String> progressLine, Consumer<Throwable> onFailure)
      throws IOException {
    return new Node(options, progressLine, onFailure);
  }

  Address httpAddress() {
    return http.address();
  }

  /** Stops accepting, answers what is in flight, then lets go of everything. */
  @Override
  public void close() {
    while (!opened.isEmpty()) {
      try {
        opened.pop().close();
      } catch (Exception e) {
        throw new IllegalStateException("a component of the node did not close", e);
      }
    }
  }

  private Environment environment() {
    TransportOptions plain =
        TransportOptions.defaults().withListen(options.listen()).withTimeouts(LINKS);
    TransportOptions transport =
        options.tls().map(Node::tls).map(plain::withTls).orElseGet(plain::insecure);
    return Environment.real(
        EnvironmentOptions.of(options.id(), "quorate-example")
            .withTransport(
                options.peers().isEmpty() ? transport : transport.withPeers(options.peers()))
            .withDataDirectory(options.directory())
            .withMetrics(metrics));
  }

  private static TlsOptions tls(Path directory) {
    return TlsOptions.of(
        directory.resolve("tls.crt"), directory.resolve("tls.key"), directory.resolve("ca.crt"));
  }

  /**
   * Reads the description of the cluster from the directory, or else from the command line or a
   * member.
   */
  private Home home() {
    Identity identity = Identity.of(environment);
    boolean isNewFork = identity.isNewFork();
    if (isNewFork) {
      Home.find(environment.storage())
          .ifPresent(copied -> copied.withPeers(new TreeMap<>()).write(environment.storage()));
    }
    Home claimed = claimHome(isNewFork);
    if (isNewFork) {
      identity.finishFork();
    }
    return claimed;
  }

  private Home claimHome(boolean needsAddresses) {
    if (!options.joins()) {
      SortedSet<NodeId> founders = new TreeSet<>(options.cluster().keySet());
      return new Home(options.id(), founders, new TreeMap<>()).claim(environment.storage());
    }
    Optional<Home> known = Home.find(environment.storage());
    JoinClient seeds = new JoinClient(options.join());
    // Before anything else, so that a name that is taken is noticed before it is used.
    if (known.isEmpty()) {
      seeds.enter(options.id(), environment.transport().advertised());
    }
    Optional<JoinClient.Cluster> told = seeds.cluster();
    SortedSet<NodeId> founders =
        known
            .filter(stored -> !needsAddresses)
            .map(Home::founders)
            .or(() -> told.map(JoinClient.Cluster::founders))
            .orElseThrow(
                () ->
                    new IllegalArgumentException(
                        "no address in --join " + options.join() + " answers"));
    Home mine =
        new Home(options.id(), founders, new TreeMap<>()).claim(environment.storage());
    SortedMap<NodeId, Address> peers = new TreeMap<>(mine.peers());
    told.ifPresent(cluster -> peers.putAll(cluster.addresses()));
    peers.remove(options.id());
    Home whole = mine.withPeers(peers);
    whole.write(environment.storage());
    return whole;
  }

  /** Three replicas for each key, chosen by the ring over all members. */
  private static Placement placement(SortedSet<NodeId> founders) {
    int replicas = Math.min(REPLICAS, founders.size());
    return Placement.of(
        ConsistentHashRing.of(
            Member.all(founders, NodeId::value), RingOptions.defaults().withReplicas(replicas)));
  }

  private EventualStore<String, byte[]> eventual() {
    return EventualStore.open(
            environment,
            withSelf(members),
            Codec.STRING,
            Codec.BYTES,
            EventualOptions.in("eventual"))
        .join();
  }

  private SortedSet<NodeId> withSelf(SortedSet<NodeId> others) {
    SortedSet<NodeId> all = new TreeSet<>(others);
    all.add(options.id());
    return all;
  }

  private void dial(NodeId id, Address address) {
    if (id.equals(options.id())) {
      return;
    }
    if (options.peers().isEmpty()) {
      environment.transport().setPeer(id, address);
    } else {
      // A node that discovers its peers takes this address only as a first hint.
      environment.transport().suggestPeer(id, address);
    }
  }

  /** A node with an empty disk must answer a leader that is no founder to get the registry. */
  private void announced(NodeId id, Address address) {
    if (!options.addresses().containsKey(id) && !home.peers().containsKey(id)) {
      environment.transport().suggestPeer(id, address);
    }
  }

  /** Remembers to close {@code part}, before those that were opened earlier. */
  private <T extends AutoCloseable> T opened(T part) {
    opened.push(part);
    return part;
  }

  private SortedMap<NodeId, Address> whereabouts() {
    SortedMap<NodeId, Address> known = new TreeMap<>(home.peers());
    known.putAll(arrivals.addresses());
    known.put(options.id(), environment.transport().advertised());
    return known;
  }

  /** For load balancers: whether this node could serve every store just now. */
  private HttpReply ready() {
    boolean led = strong.node().status().leader().isPresent();
    boolean open = quorum.ifOpen().isPresent();
    return led && open
        ? HttpReply.text(200, "ready")
        : HttpReply.text(503, led ? "the quorum store is not open yet" : "no leader");
  }

  private String status() {
    RaftStatus status = strong.node().status();
    Map<String, Object> json = new LinkedHashMap<>();
    json.put("id", options.id().value());
    json.put("role", role(status.role()).toLowerCase(Locale.ROOT));
    json.put("term", status.term());
    json.put("leader", status.leader().map(NodeId::value).orElse(null));
    json.put("commitIndex", status.commitIndex());
    json.put("members", members.stream().map(NodeId::value).toList());
    if (options.joins()) {
      json.put("join", progress);
    }
    return JsonMapper.shared().writeValueAsString(json);
  }

  private static String role(Role role) {
    return role == Role.PRE_CANDIDATE ? Role.CANDIDATE.name() : role.name();
  }

  private String metrics() {
    StringBuilder text = new StringBuilder();
    try {
      metrics.writePrometheus(text);
    } catch (IOException e) {
      throw new UncheckedIOException("cannot format the metrics", e);
    }
    return text.toString();
  }

  /**
   * The parts of this node that the steward reads and changes; called only by the steward's thread.
   */
  private final class World implements Steward.World {
    @Override
    public void reach(SortedMap<NodeId, ClusterEntry> entries) {
      SortedMap<NodeId, Address> told = options.addresses();
      SortedMap<NodeId, Address> said = arrivals.addresses();
      SortedMap<NodeId, Address> peers = new TreeMap<>(home.peers());
      // The registry of a fork has the addresses of the original, so only announced ones count.
      boolean isFork = Identity.of(environment).id().filter(ClusterId::isForkOfStores).isPresent();
      entries.forEach(
          (id, entry) -> {
            Address now = said.getOrDefault(id, entry.address());
            if (entry.phase() == ClusterEntry.Phase.REMOVED) {
              peers.remove(id);
            } else if (isFork) {
              Optional.ofNullable(said.get(id)).ifPresent(address -> peers.put(id, address));
            } else if (!now.equals(entry.address()) || !told.containsKey(id)) {
              peers.put(id, now);
            } else if (said.containsKey(id)) {
              peers.remove(id);
            }
          });
      peers.remove(options.id());
      if (!peers.equals(home.peers())) {
        told.forEach((id, address) -> dial(id, peers.getOrDefault(id, address)));
        peers.forEach(Node.this::dial);
        home = home.withPeers(peers);
        home.write(environment.storage());
      }
    }

    @Override
    public SortedMap<NodeId, Address> formerAddresses() {
      return arrivals.formerAddresses();
    }

    @Override
    public void members(SortedSet<NodeId> now) {
      members = now;
      arrivals.repeatTo(now);
      eventual.changeMembers(withSelf(now));
    }

    @Override
    public Optional<QuorumStore<String, byte[]>> quorum() {
      return quorum.ifOpen();
    }

    @Override
    public void progress(String line) {
      if (!line.equals(progress)) {
        progress = line;
        progressLine.accept("join " + line);
      }
    }
  }
}
