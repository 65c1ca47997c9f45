package io.quorate.examples.node;

import io.quorate.consensus.cluster.ClusterOptions;
import io.quorate.consensus.raft.RaftOptions;
import io.quorate.consensus.store.StoreOptions;
import io.quorate.consensus.topic.TopicsOptions;
import io.quorate.core.EnvironmentOptions;
import io.quorate.core.MetricsRegistry;
import io.quorate.core.NodeId;
import io.quorate.core.transport.Address;
import io.quorate.core.transport.TlsOptions;
import io.quorate.core.transport.TransportOptions;
import io.quorate.core.transport.TransportTimeouts;
import java.nio.file.Path;
import java.time.Duration;
import java.util.Arrays;
import java.util.Collection;
import java.util.Collections;
import java.util.List;
import java.util.Locale;
import java.util.Map;
import java.util.Optional;
import java.util.Set;
import java.util.SortedMap;
import java.util.TreeMap;
import java.util.TreeSet;
import java.util.stream.Collectors;
import java.util.stream.Stream;

/**
 * The arguments of a node's command line.
 *
 * @param id this node
 * @param listen where it accepts its peers
 * @param http where it serves users
 * @param directory its own, made if need be
 * @param cluster the initial members, and where this node dials those that it does not find by
 *     itself
 * @param peers where it looks for the others; empty if it is told where each is
 * @param join whether a node that is no initial member may start, and wait until it is added
 * @param tls where {@code tls.crt}, {@code tls.key} and {@code ca.crt} are; empty for plain text
 * @param timeout how long an operation may take; 1 s to 10 min
 * @param names further host names of this node for clients on the same machine
 * @param legacyLayout whether the cluster has the {@link LegacyLayout}
 */
record NodeOptions(
    NodeId id,
    Address listen,
    Address http,
    Path directory,
    SortedMap<NodeId, Optional<Address>> cluster,
    List<Address> peers,
    boolean join,
    Optional<Path> tls,
    Duration timeout,
    Set<String> names,
    boolean legacyLayout) {
  private static final Duration MAX_TIMEOUT = Duration.ofMinutes(10);

  /** All nodes must answer alike soon after the last fault: links come back within seconds. */
  private static final TransportTimeouts LINKS =
      TransportTimeouts.defaults()
          .withConnect(Duration.ofSeconds(1))
          .withHandshake(Duration.ofSeconds(2))
          .withIdle(Duration.ofSeconds(6))
          .withBackoff(Duration.ofMillis(50), Duration.ofMillis(500));

  NodeOptions {
    peers = List.copyOf(peers);
    names = names.stream().map(name -> name.toLowerCase(Locale.ROOT)).collect(Collectors.toUnmodifiableSet());
    cluster = Collections.unmodifiableSortedMap(new TreeMap<>(cluster));
    if (timeout.toSeconds() < 1 || timeout.compareTo(MAX_TIMEOUT) > 0) {
      throw new IllegalArgumentException(
          "--timeout must be 1 to "
              + MAX_TIMEOUT.toSeconds()
              + " seconds, was "
              + timeout.toSeconds());
    }
    if (!cluster.containsKey(id) && !join) {
      throw new IllegalArgumentException(
          "--cluster must list this node, " + id + ", without --join, was " + cluster.keySet());
    }
    if (peers.isEmpty() && cluster.containsValue(Optional.<Address>empty())) {
      throw new IllegalArgumentException(
          "--cluster must be id=host:port,... without --peers, was "
              + String.join(",", cluster.keySet().stream().map(NodeId::value).toList()));
    }
  }

  /** The settings of this node's {@code Cluster}. */
  ClusterOptions clusterOptions() {
    // A single initial member would take another address of its own for a node that is down.
    List<Address> addresses =
        cluster.keySet().equals(Set.of(id)) ? List.of(listen) : List.copyOf(addresses().values());
    EnvironmentOptions environment =
        EnvironmentOptions.of(id, legacyLayout ? LegacyLayout.CLUSTER_NAME : "quorate")
            .withTransport(transport().withPeers(addresses.size() > 1 ? addresses : peers))
            .withDataDirectory(directory)
            .withMetrics(new MetricsRegistry());
    ClusterOptions options = new ClusterOptions(
        environment,
        new TreeSet<>(cluster.keySet()),
        RaftOptions.defaults().withOperationTimeout(timeout),
        TopicsOptions.defaults(),
        Optional.empty(),
        StoreOptions.defaults(),
        addresses);
    // A directory with data cannot begin a second cluster, so a dead member need not be awaited.
    return LegacyLayout.isIn(directory) ? options.withMajorityBootstrap(List.of()) : options;
  }

  /** Adds {@code peers}, which the cluster would count as nodes beside its initial members. */
  EnvironmentOptions withFurtherPeers(EnvironmentOptions environment) {
    List<Address> named = environment.transport().peers().orElse(List.of());
    return environment.withPeers(Stream.concat(named.stream(), peers.stream()).distinct().toList());
  }

  private TransportOptions transport() {
    TransportOptions plain = TransportOptions.defaults().withListen(listen).withTimeouts(LINKS);
    boolean isLocal =
        Stream.of(List.of(listen), addresses().values(), peers)
            .flatMap(Collection::stream)
            .allMatch(address -> address.host().matches("127[0-9.]+|localhost|::1"));
    return tls.map(NodeOptions::tlsIn)
        .map(plain::withTls)
        .orElseGet(() -> isLocal ? plain : plain.insecure());
  }

  private static TlsOptions tlsIn(Path directory) {
    return TlsOptions.of(
        directory.resolve("tls.crt"), directory.resolve("tls.key"), directory.resolve("ca.crt"));
  }

  /** The members that this node dials only at their address in {@code cluster}. */
  Map<NodeId, Address> pinnedPeers() {
    SortedMap<NodeId, Address> others = addresses();
    others.remove(id);
    return peers.isEmpty() ? others : Map.of();
  }

  /**
   * Reads {@code host:port,host:port,...}.
   *
   * @throws IllegalArgumentException if it has another form
   */
  static List<Address> parseAddresses(String text) {
    return Arrays.stream(text.split(",", -1)).map(Address::parse).toList();
  }

  /** Where this node was told that the others are. */
  private SortedMap<NodeId, Address> addresses() {
    TreeMap<NodeId, Address> addresses = new TreeMap<>();
    cluster.forEach((member, address) -> address.ifPresent(is -> addresses.put(member, is)));
    return addresses;
  }

  /**
   * Reads {@code n1=host:port,n2=host:port,...}, or names alone.
   *
   * @throws IllegalArgumentException if it has another form, or a node or an address twice
   */
  static SortedMap<NodeId, Optional<Address>> parseCluster(String text) {
    TreeMap<NodeId, Optional<Address>> cluster = new TreeMap<>();
    for (String member : text.split(",", -1)) {
      int equals = member.indexOf('=');
      NodeId id = NodeId.of(equals < 0 ? member : member.substring(0, equals));
      Optional<Address> address =
          equals < 0
              ? Optional.empty()
              : Optional.of(Address.parse(member.substring(equals + 1)));
      if (address.isPresent() && cluster.containsValue(address)) {
        throw new IllegalArgumentException("--cluster has the address " + address.get() + " twice");
      }
      if (cluster.put(id, address) != null) {
        throw new IllegalArgumentException("--cluster has the node " + id + " twice");
      }
    }
    return cluster;
  }
}
