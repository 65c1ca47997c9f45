package io.quorate.serve;

import io.quorate.consensus.cluster.ClusterOptions;
import io.quorate.core.EnvironmentOptions;
import io.quorate.core.transport.Address;
import io.quorate.core.transport.TlsOptions;
import io.quorate.models.ReplicaOptions;
import java.net.InetAddress;
import java.net.UnknownHostException;
import java.nio.file.Path;
import java.util.Optional;
import java.util.stream.Stream;
import picocli.CommandLine.Option;

/** The arguments for a member or a replica of a cluster. */
final class NodeArguments {
  @Option(
      names = "--node",
      paramLabel = "NAME",
      description = "The name of an initial member, or NAME=HOST:PORT for a further node.")
  private Optional<String> node = Optional.empty();

  @Option(
      names = "--founders",
      paramLabel = "LIST",
      description = "NAME=HOST:PORT of each first node, with commas; the same on all nodes.")
  private Optional<String> initialMembers = Optional.empty();

  @Option(names = "--no-models", description = "As a member, store and release but load no model.")
  boolean servesNothing;

  @Option(
      names = "--join",
      paramLabel = "ADDRESSES",
      description = "Be a replica without a vote. HOST:PORT of the members, with commas.")
  private Optional<String> members = Optional.empty();

  @Option(
      names = "--name",
      paramLabel = "NAME",
      description = "The name in the certificate that replicas share. Default: replica.")
  private Optional<String> name = Optional.empty();

  @Option(
      names = "--listen",
      paramLabel = "HOST:PORT",
      description = "A replica's address for other replicas. Default: a free port on --host.")
  private Optional<String> listen = Optional.empty();

  @Option(
      names = "--peers",
      paramLabel = "HOST:PORT",
      description = "A DNS name of all replicas, for starting while the members are down.")
  private Optional<String> peers = Optional.empty();

  @Option(names = "--cluster", paramLabel = "NAME", description = "Default: quorate.")
  private Optional<String> cluster = Optional.empty();

  @Option(
      names = "--data",
      paramLabel = "FOLDER",
      description = "Default: quorate-data/NAME, or the temporary folder for a replica.")
  private Optional<Path> data = Optional.empty();

  @Option(names = "--zone", paramLabel = "NAME", description = "The zone of this node.")
  private Optional<String> zone = Optional.empty();

  @Option(
      names = "--certificate",
      paramLabel = "FILE",
      converter = OptionConverters.File.class,
      description = "This node's certificate, for TLS between nodes.")
  private Optional<Path> certificate = Optional.empty();

  @Option(
      names = "--key",
      paramLabel = "FILE",
      converter = OptionConverters.File.class,
      description = "Its private key.")
  private Optional<Path> key = Optional.empty();

  @Option(
      names = "--authority",
      paramLabel = "FILE",
      converter = OptionConverters.File.class,
      description = "The cluster's authority.")
  private Optional<Path> authority = Optional.empty();

  @Option(
      names = "--rights",
      paramLabel = "FILE",
      converter = OptionConverters.File.class,
      description = "Names the operators, who may publish and release.")
  private Optional<Path> rights = Optional.empty();

  @Option(names = "--insecure", description = "Reach other machines without TLS.")
  private boolean isInsecure;

  @Option(names = "--allow-nan", description = "Accept answers with NaN or Infinity.")
  boolean allowsNan;

  @Option(
      names = "--outcomes",
      description = "Take the outcomes of answers over HTTP. Any client can then cause a rollback.")
  boolean takesOutcomes;

  boolean isReplica() {
    return members.isPresent();
  }

  /** Refuses a mixture of a member's and a replica's options. */
  void check() {
    if (isReplica()) {
      if (node.isPresent() || initialMembers.isPresent() || servesNothing) {
        throw new IllegalArgumentException("--join excludes --node, --founders and --no-models");
      }
    } else if (node.isEmpty() || initialMembers.isEmpty()) {
      throw new IllegalArgumentException("give either --join, or --node and --founders");
    } else if (name.isPresent() || listen.isPresent() || peers.isPresent()) {
      throw new IllegalArgumentException("--name, --listen and --peers need --join");
    }
  }

  ReplicaOptions replica() {
    ReplicaOptions options = ReplicaOptions.of(members.orElseThrow());
    options = cluster.map(options::withCluster).orElse(options);
    options = name.map(options::withName).orElse(options);
    return peers.map(options::withPeers).orElse(options);
  }

  Path scratchParent() {
    return data.orElseGet(() -> Path.of(System.getProperty("java.io.tmpdir")));
  }

  /** A replica's address for other replicas. They could not connect to a wildcard. */
  Address listen(InetAddress httpHost) {
    Address given = listen.map(Address::parse).orElse(new Address(httpHost.getHostAddress(), 0));
    try {
      return InetAddress.getByName(given.host()).isAnyLocalAddress()
          ? new Address(InetAddress.getLocalHost().getHostAddress(), given.port())
          : given;
    } catch (UnknownHostException e) {
      throw new IllegalArgumentException(
          "--listen must be an address of this machine: " + e.getMessage(), e);
    }
  }

  ClusterOptions member() {
    ClusterOptions options = ClusterOptions.of(node.orElseThrow(), initialMembers.orElseThrow());
    options = cluster.map(options::withName).orElse(options);
    options = data.map(options::withDirectory).orElse(options);
    return options.withEnvironment(this::environment);
  }

  EnvironmentOptions environment(EnvironmentOptions given) {
    long files = Stream.of(certificate, key, authority).filter(Optional::isPresent).count();
    if (files > 0 && (files < 3 || isInsecure)) {
      throw new IllegalArgumentException(
          "--certificate, --key and --authority need each other, and exclude --insecure");
    }
    EnvironmentOptions options = zone.map(given::withZone).orElse(given);
    options = rights.map(options::withRights).orElse(options);
    if (files > 0) {
      return options.withTls(
          TlsOptions.of(certificate.orElseThrow(), key.orElseThrow(), authority.orElseThrow()));
    }
    String host = options.transport().listen().host();
    if (!isInsecure && !host.matches("127\\..*|[0:]+:1|(?i)localhost")) {
      throw new IllegalArgumentException(
          "a node beyond the loopback address needs --certificate, --key and --authority, or"
              + " --insecure");
    }
    return isInsecure ? options.insecure() : options;
  }
}
