package io.quorate.serve;

import io.quorate.consensus.cluster.ClusterOptions;
import io.quorate.core.EnvironmentOptions;
import io.quorate.core.transport.TlsOptions;
import java.nio.file.Path;
import java.util.Optional;
import java.util.stream.Stream;
import picocli.CommandLine.Option;

/** The arguments for a node of a cluster. */
final class NodeArguments {
  @Option(
      names = "--node",
      required = true,
      paramLabel = "NAME",
      description = "The name of a founder, or NAME=HOST:PORT for a further node.")
  private String node;

  @Option(
      names = "--founders",
      required = true,
      paramLabel = "LIST",
      description = "NAME=HOST:PORT of each first node, with commas; the same on all nodes.")
  private String founders;

  @Option(names = "--cluster", paramLabel = "NAME", description = "Default: quorate.")
  private Optional<String> cluster = Optional.empty();

  @Option(names = "--data", paramLabel = "FOLDER", description = "Default: quorate-data/NAME.")
  private Optional<Path> data = Optional.empty();

  @Option(names = "--zone", paramLabel = "NAME", description = "The zone of this node.")
  private Optional<String> zone = Optional.empty();

  @Option(
      names = "--certificate",
      paramLabel = "FILE",
      converter = Values.File.class,
      description = "This node's certificate, for TLS between nodes.")
  private Optional<Path> certificate = Optional.empty();

  @Option(
      names = "--key",
      paramLabel = "FILE",
      converter = Values.File.class,
      description = "Its private key.")
  private Optional<Path> key = Optional.empty();

  @Option(
      names = "--authority",
      paramLabel = "FILE",
      converter = Values.File.class,
      description = "The cluster's authority.")
  private Optional<Path> authority = Optional.empty();

  @Option(
      names = "--rights",
      paramLabel = "FILE",
      converter = Values.File.class,
      description = "Names the operators, who may publish and release.")
  private Optional<Path> rights = Optional.empty();

  @Option(names = "--insecure", description = "Reach other machines without TLS.")
  private boolean isInsecure;

  @Option(names = "--allow-nan", description = "Do not count answers with NaN as failures.")
  boolean allowsNan;

  ClusterOptions options() {
    ClusterOptions options = ClusterOptions.of(node, founders);
    options = cluster.map(options::withName).orElse(options);
    options = data.map(options::withDirectory).orElse(options);
    return options.withEnvironment(this::environment);
  }

  private EnvironmentOptions environment(EnvironmentOptions given) {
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
    if (!isInsecure && !host.matches("127\\..*|::1|(?i)localhost")) {
      throw new IllegalArgumentException(
          "a node beyond the loopback address needs --certificate, --key and --authority, or"
              + " --insecure");
    }
    return isInsecure ? options.insecure() : options;
  }
}
