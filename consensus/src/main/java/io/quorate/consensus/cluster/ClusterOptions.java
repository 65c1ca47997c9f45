package io.quorate.consensus.cluster;

import io.quorate.consensus.raft.Raft;
import io.quorate.consensus.raft.RaftOptions;
import io.quorate.consensus.store.StoreOptions;
import io.quorate.consensus.topic.TopicsOptions;
import io.quorate.core.EnvironmentOptions;
import io.quorate.core.NodeId;
import io.quorate.core.argument.DurationClamp;
import io.quorate.core.argument.Text;
import io.quorate.core.identity.Identity;
import io.quorate.core.transport.Address;
import io.quorate.core.transport.TlsOptions;
import io.quorate.core.transport.TransportOptions;
import java.nio.file.Path;
import java.time.Duration;
import java.util.Collection;
import java.util.Collections;
import java.util.List;
import java.util.Locale;
import java.util.Map;
import java.util.Objects;
import java.util.Optional;
import java.util.SortedMap;
import java.util.SortedSet;
import java.util.TreeMap;
import java.util.TreeSet;
import java.util.function.UnaryOperator;
import java.util.stream.Stream;

/**
 * The settings of a {@link Cluster} on one node.
 *
 * @param initialMembers the nodes with which the cluster begins; the same on all nodes, for ever
 * @param removalAfter the time after which an unreachable node is removed, so that its shards and
 *     keys are rebuilt on other nodes; three nodes always stay, and so does a zone that is
 *     unreachable as a whole, since it may still accept local writes. Empty to remove no node
 * @param stores the settings of this node's strong and sharded stores
 * @param addresses the addresses of the initial members in the order of their names, which always
 *     belong to the node's peers
 * @param witnesses present if a majority of the initial members may bootstrap; see {@link
 *     #withMajorityBootstrap}
 */
public record ClusterOptions(
    EnvironmentOptions environment,
    SortedSet<NodeId> initialMembers,
    RaftOptions raft,
    TopicsOptions topics,
    Optional<Duration> removalAfter,
    StoreOptions stores,
    List<Address> addresses,
    Optional<List<NodeId>> witnesses) {
  public ClusterOptions {
    witnesses = witnesses.map(List::copyOf);
    Objects.requireNonNull(environment, "environment");
    initialMembers = Collections.unmodifiableSortedSet(new TreeSet<>(initialMembers));
    if (initialMembers.isEmpty()) {
      throw new IllegalArgumentException("initialMembers must not be empty");
    }
    Objects.requireNonNull(raft, "raft");
    Objects.requireNonNull(topics, "topics");
    removalAfter.ifPresent(time -> DurationClamp.requirePositive("removalAfter", time));
    Objects.requireNonNull(stores, "stores");
    addresses = List.copyOf(addresses);
    List<Address> peers = environment.transport().peers().orElse(List.of());
    if (!peers.containsAll(addresses)) {
      environment =
          environment.withPeers(
              Stream.concat(addresses.stream(), peers.stream()).distinct().toList());
    }
  }

  /** Creates settings with which all initial members bootstrap the cluster together. */
  public ClusterOptions(
      EnvironmentOptions environment,
      SortedSet<NodeId> initialMembers,
      RaftOptions raft,
      TopicsOptions topics,
      Optional<Duration> removalAfter,
      StoreOptions stores,
      List<Address> addresses) {
    this(
        environment,
        initialMembers,
        raft,
        topics,
        removalAfter,
        stores,
        addresses,
        Optional.empty());
  }

  /**
   * The settings for a node whose log is open already, with its name and peers.
   *
   * @since 0.2.0
   */
  public static ClusterOptions of(Raft raft, Collection<NodeId> initialMembers) {
    Identity.Settings node = Identity.of(raft.environment()).settings();
    EnvironmentOptions environment =
        EnvironmentOptions.of(raft.self(), node.name().isEmpty() ? "quorate" : node.name())
            .withPeers(node.peers());
    return new ClusterOptions(
        environment,
        new TreeSet<>(initialMembers),
        raft.options(),
        TopicsOptions.defaults(),
        Optional.empty());
  }

  /**
   * Creates settings with stores in the heap, and with the initial members' addresses among the
   * peers.
   */
  public ClusterOptions(
      EnvironmentOptions environment,
      SortedSet<NodeId> initialMembers,
      RaftOptions raft,
      TopicsOptions topics,
      Optional<Duration> removalAfter) {
    this(
        environment,
        initialMembers,
        raft,
        topics,
        removalAfter,
        StoreOptions.defaults(),
        List.of());
  }

  /**
   * The settings for a node of the cluster {@code quorate}, with its files in {@code
   * quorate-data/NAME}. Addresses other than loopback need {@linkplain #withTls TLS}. The node
   * listens on its literal address, or on all interfaces if it has a host name.
   *
   * @param node the name of an initial member, or {@code NAME=HOST:PORT}
   * @param initialMembers {@code NAME=HOST:PORT} of each initial member, separated by commas,
   *     semicolons or blanks
   */
  public static ClusterOptions of(String node, String initialMembers) {
    SortedMap<NodeId, Address> first = new TreeMap<>();
    for (String each : initialMembers.replaceAll("\\s*=\\s*", "=").split("[,;\\s]+")) {
      if (each.isEmpty()) {
        continue;
      }
      Map.Entry<NodeId, Address> initialMember = parse("initialMembers", each);
      if (first.containsValue(initialMember.getValue())
          || first.put(initialMember.getKey(), initialMember.getValue()) != null) {
        throw new IllegalArgumentException(
            "initialMembers must have different names and addresses, were "
                + Text.quote(initialMembers));
      }
    }
    if (first.isEmpty()) {
      throw new IllegalArgumentException(
          "initialMembers must have the form NAME=HOST:PORT, was " + Text.quote(initialMembers));
    }
    Map.Entry<NodeId, Address> self = node.contains("=") ? parse("node", node) : find(node, first);
    Address address = self.getValue();
    String host = address.host().toLowerCase(Locale.ROOT);
    boolean literal = host.matches("[0-9.]+|.*:.*|localhost");
    // The name of a container may not resolve yet when it starts.
    TransportOptions transport =
        TransportOptions.defaults()
            .withListen(literal ? address : new Address("0.0.0.0", address.port()))
            .withAdvertise(address.host())
            .withPeers(List.copyOf(first.values()));
    return new ClusterOptions(
        EnvironmentOptions.of(self.getKey(), "quorate")
            .withTransport(transport)
            .withDataDirectory(Path.of("quorate-data", self.getKey().value())),
        new TreeSet<>(first.keySet()),
        RaftOptions.defaults(),
        TopicsOptions.defaults(),
        Optional.empty(),
        StoreOptions.defaults(),
        List.copyOf(first.values()));
  }

  private static Map.Entry<NodeId, Address> find(String node, Map<NodeId, Address> initialMembers) {
    NodeId id = NodeId.of(node.strip());
    if (!initialMembers.containsKey(id)) {
      throw new IllegalArgumentException(
          "node must be one of " + initialMembers.keySet() + " or NAME=HOST:PORT, was " + id);
    }
    return Map.entry(id, initialMembers.get(id));
  }

  private static Map.Entry<NodeId, Address> parse(String argument, String text) {
    String[] parts = text.split("=", 2);
    String form = argument + " must have the form NAME=HOST:PORT, was " + Text.quote(text);
    if (parts.length < 2) {
      throw new IllegalArgumentException(form);
    }
    try {
      return Map.entry(NodeId.of(parts[0].strip()), Address.parse(parts[1].strip()));
    } catch (IllegalArgumentException e) {
      throw new IllegalArgumentException(form + ": " + e.getMessage(), e);
    }
  }

  /** Names the cluster. Nodes and certificates of a cluster with another name are refused. */
  public ClusterOptions withName(String name) {
    return withEnvironment(old ->
        new EnvironmentOptions(
            old.self(),
            name,
            old.dataDirectory(),
            old.transport(),
            old.loops(),
            old.metrics(),
            old.zone(),
            old.rights(),
            old.context(),
            old.nonBlockingCalls()));
  }

  /**
   * Changes the settings of this node's strong and sharded stores, such as keeping them on disk.
   */
  public ClusterOptions withStores(StoreOptions stores) {
    return new ClusterOptions(
        environment, initialMembers, raft, topics, removalAfter, stores, addresses, witnesses);
  }

  /**
   * Keeps the files of this node in {@code directory}.
   *
   * <p>The file {@code cluster-lineage} in the directory records the locations at which the node
   * has run. A location is the host name, the configured address and the path of the directory. The
   * cluster refuses a copy that starts at another location after its original has run again, or
   * with other addresses for the initial members. It also refuses a copy that has elected or forced
   * its own leader. {@code quorate fork} makes copies a separate cluster, which ignores the stored
   * addresses. If some nodes have no copy, it recovers the Raft groups on the given ones.
   *
   * <p>While a node is down, its peers admit an unforked copy with its settings and certificate in
   * three cases. First, the original has not run since the copy, or has crashed within 30 seconds
   * of a snapshot. Second, the copy runs at the original's location, or lacks the file. Third, no
   * reachable node knows that the original has run since the copy.
   *
   * <p>When the original returns, the peers disconnect the copy. They cannot do so if the copy has
   * the original's location or lacks the file, or if the application has its own {@code Transport}.
   * Raft cannot tell the image of a whole volume from its original.
   */
  public ClusterOptions withDirectory(Path directory) {
    return withEnvironment(options -> options.withDataDirectory(directory));
  }

  /** Uses mutual TLS with every peer. */
  public ClusterOptions withTls(TlsOptions tls) {
    return withEnvironment(options -> options.withTls(tls));
  }

  /** Changes other settings of the node, such as its zone, its metrics or further peers. */
  public ClusterOptions withEnvironment(UnaryOperator<EnvironmentOptions> change) {
    return new ClusterOptions(
        change.apply(environment),
        initialMembers,
        raft,
        topics,
        removalAfter,
        stores,
        addresses,
        witnesses);
  }

  /** Changes the settings of all Raft groups. */
  public ClusterOptions withRaft(RaftOptions raft) {
    return new ClusterOptions(
        environment, initialMembers, raft, topics, removalAfter, stores, addresses, witnesses);
  }

  /** Changes the settings of the topics. */
  public ClusterOptions withTopics(TopicsOptions topics) {
    return new ClusterOptions(
        environment, initialMembers, raft, topics, removalAfter, stores, addresses, witnesses);
  }

  /** Sets {@link #removalAfter}. */
  public ClusterOptions withRemovalAfter(Duration silence) {
    return new ClusterOptions(
        environment,
        initialMembers,
        raft,
        topics,
        Optional.of(silence),
        stores,
        addresses,
        witnesses);
  }

  /**
   * Lets a majority of the initial members bootstrap the cluster, instead of all. The first start
   * then tolerates a missing node. In return, a majority with empty disks causes a split brain if
   * it reaches no node with data.
   *
   * @param witnesses further nodes that are asked for the data of an existing cluster, in place of
   *     the peers
   * @since 0.2.0
   */
  public ClusterOptions withMajorityBootstrap(Collection<NodeId> witnesses) {
    return new ClusterOptions(
        environment,
        initialMembers,
        raft,
        topics,
        removalAfter,
        stores,
        addresses,
        Optional.of(List.copyOf(witnesses)));
  }
}
