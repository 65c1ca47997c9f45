package io.quorate.core;

import io.quorate.core.argument.Text;
import io.quorate.core.transport.Address;
import io.quorate.core.transport.TlsOptions;
import io.quorate.core.transport.TransportOptions;
import io.quorate.core.transport.Wire;
import java.nio.file.Path;
import java.util.List;
import java.util.Objects;
import java.util.Optional;
import java.util.concurrent.Executor;
import java.util.function.Supplier;

/**
 * Options of a node.
 *
 * @param self the node
 * @param cluster the name of its cluster, as a {@linkplain io.quorate.core.NodeId name}; nodes of another
 *     cluster are refused
 * @param dataDirectory where its files are; needed by what stores, and without a default
 * @param transport how it talks to its peers
 * @param loops event loops, each a thread; 1 to 1,024. With one, a message goes from the socket to
 *     its handler and back without a change of thread
 * @param metrics where it reports
 * @param zone the group of machines that fail together, such as a region or a data centre
 * @param rights the file that names members, operators and the grants of clients
 * @param context carries the context of a caller to its callbacks; see {@link #withContext}
 * @param nonBlockingCalls see {@link #withNonBlockingCalls}
 */
public record EnvironmentOptions(
    NodeId self,
    String cluster,
    Optional<Path> dataDirectory,
    TransportOptions transport,
    int loops,
    Metrics metrics,
    Optional<String> zone,
    Optional<Path> rights,
    Optional<Supplier<Executor>> context,
    boolean nonBlockingCalls) {
  public EnvironmentOptions {
    Objects.requireNonNull(self, "self");
    Text.requireName("cluster", cluster);
    Objects.requireNonNull(dataDirectory, "dataDirectory");
    Objects.requireNonNull(transport, "transport");
    if (loops < 1 || loops > 1_024) {
      throw new IllegalArgumentException("loops must be 1 to 1024, was " + loops);
    }
    Objects.requireNonNull(metrics, "metrics");
    Objects.requireNonNull(zone, "zone").ifPresent(name -> Text.requireName("zone", name));
    Objects.requireNonNull(rights, "rights");
    Objects.requireNonNull(context, "context");
  }

  /**
   * The node {@code self} of {@code cluster}: no data directory, the default transport on loopback,
   * one event loop, and a {@link MetricsRegistry} of its own.
   */
  public static EnvironmentOptions of(NodeId self, String cluster) {
    return new EnvironmentOptions(
        self, cluster, Optional.empty(), TransportOptions.defaults(), 1, new MetricsRegistry(), Optional.empty(), Optional.empty(), Optional.empty(), false);
  }

  /** Files below {@code dataDirectory}, which is made if need be and must be this node's alone. */
  public EnvironmentOptions withDataDirectory(Path dataDirectory) {
    return new EnvironmentOptions(
        self,
        cluster,
        Optional.of(dataDirectory),
        transport,
        loops,
        metrics,
        zone,
        rights,
        context,
        nonBlockingCalls);
  }

  /** Peers are accepted at {@code listen}; port 0 asks for any free one. */
  public EnvironmentOptions withListen(Address listen) {
    return withTransport(transport.withListen(listen));
  }

  /**
   * Finds the other nodes of the cluster at {@code peers}, and through them all others; see {@link
   * TransportOptions#withPeers}.
   */
  public EnvironmentOptions withPeers(List<Address> peers) {
    return withTransport(transport.withPeers(peers));
  }

  /** As the other. */
  public EnvironmentOptions withPeers(Address... peers) {
    return withPeers(List.of(peers));
  }

  /** Mutual TLS with every peer. */
  public EnvironmentOptions withTls(TlsOptions tls) {
    return withTransport(transport.withTls(tls));
  }

  /** Plain text with all peers: any process that reaches the port can claim to be any node. */
  public EnvironmentOptions insecure() {
    return withTransport(transport.insecure());
  }

  /**
   * Connects to peers through {@code wire} instead of TCP.
   *
   * @since 0.2.0
   */
  public EnvironmentOptions withWire(Wire wire) {
    return withTransport(transport.withWire(wire));
  }

  public EnvironmentOptions withTransport(TransportOptions transport) {
    return new EnvironmentOptions(
        self, cluster, dataDirectory, transport, loops, metrics, zone, rights, context,
        nonBlockingCalls);
  }

  public EnvironmentOptions withLoops(int loops) {
    return new EnvironmentOptions(
        self, cluster, dataDirectory, transport, loops, metrics, zone, rights, context,
        nonBlockingCalls);
  }

  public EnvironmentOptions withMetrics(Metrics metrics) {
    return new EnvironmentOptions(
        self, cluster, dataDirectory, transport, loops, metrics, zone, rights, context,
        nonBlockingCalls);
  }

  /**
   * States the node's zone, as a {@linkplain io.quorate.core.NodeId name}.
   *
   * <p>A quorum store spreads its replicas over these zones if it is on a cluster, or has a
   * partitioner and a register. With a fixed placement, it uses the zones of the placement's
   * members; with three or more zones, it warns if one zone has half the replicas of a key.
   * {@code LOCAL_QUORUM} and {@code EACH_QUORUM} count by these zones with every placement, unless
   * its members have zones of their own.
   *
   * <p>Values of 512 bytes or more are read from the node's own replica of a shard, so they do not
   * cross a link between zones. {@code putAll}, {@code getAll} and backups adapt to such a link. In
   * a steady stream, batching makes a publish slightly slower than its round trips.
   */
  public EnvironmentOptions withZone(String zone) {
    Text.requireName("zone", zone);
    return new EnvironmentOptions(
        self,
        cluster,
        dataDirectory,
        transport,
        loops,
        metrics,
        Optional.of(zone),
        rights,
        context,
        nonBlockingCalls);
  }

  /**
   * Reads the roles of peers from {@code file}, and again within seconds of each change. The system
   * property {@code quorate.rights} names the default.
   *
   * <p>The grant {@code write} includes {@code consume}, and both include {@code read}. Every peer
   * may read items, except for {@code item/training-run.JOB}, which has values from the rows. A
   * client cannot use the sessions of other peers, and one name can hold about half of the 10,000
   * sessions of a Raft group. Each action and refusal is logged with peer, target and outcome; a
   * repeated refusal once in ten seconds.
   *
   * <p>With only {@code read} on a sharded store, a client's transactions take no locks, and wait
   * for those of other clients. Such a transaction is retried when its keys change, and fails after
   * 10 to 60 s.
   *
   * <p>A reader of a topic without a group can answer requests only while all subscribers are such
   * readers. While no {@code consume} grant names the topic, readers can work in a group that has
   * no other member. A worker with {@code consume} or {@code write} later repeats the messages that
   * they have acknowledged.
   *
   * <p>A file may name only {@code operators}. Without TLS, clients may then use all data, and can
   * add only themselves as nodes. Without a line {@code members}, a node of a cluster is a member
   * from the start of its addition until 10 s after its removal.
   *
   * <p>With TLS, and without a line {@code members} in this file, a process without a {@code
   * Cluster} treats as members: the nodes of {@code setPeer}, those at the addresses of {@code
   * withPeers}, the first members of its Raft groups, the replicas of its stores, and processes
   * with its own certificate. A training master therefore needs a file if it has not named its
   * workers. Such a process accepts addresses from any certificate of the authority: a false
   * address can make a member unreachable, but reveals no data.
   */
  public EnvironmentOptions withRights(Path file) {
    return new EnvironmentOptions(
        self, cluster, dataDirectory, transport, loops, metrics, zone, Optional.of(file), context, nonBlockingCalls);
  }

  /**
   * Carries the caller's context, such as its MDC or trace, to the callbacks of this node's futures.
   * A {@code Guard} takes the same function.
   *
   * <p>Listeners and subscribers get no context.
   *
   * @param context runs on the caller's thread at each call. Its result runs a task within the
   *     captured context, on the current thread, before it returns. Neither may block
   * @since 0.2.0
   */
  public EnvironmentOptions withContext(Supplier<Executor> context) {
    Objects.requireNonNull(context, "context");
    return new EnvironmentOptions(
        self,
        cluster,
        dataDirectory,
        transport,
        loops,
        metrics,
        zone,
        rights,
        Optional.of(context),
        nonBlockingCalls);
  }

  /**
   * If true, calls that return a future never wait for capacity on the calling thread. Set this if
   * the application calls from its own event loops, as with Netty or WebFlux. A store then refuses
   * calls beyond its limits, so the application must bound its concurrency.
   *
   * <p>By default, a busy store slows its callers down, so that a plain loop may start any number
   * of operations.
   *
   * @since 0.2.0
   */
  public EnvironmentOptions withNonBlockingCalls(boolean nonBlockingCalls) {
    return new EnvironmentOptions(
        self, cluster, dataDirectory, transport, loops, metrics, zone, rights, context,
        nonBlockingCalls);
  }
}
