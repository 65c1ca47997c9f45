package io.quorate.examples.member;

import com.sun.net.httpserver.HttpServer;
import io.quorate.consensus.cluster.Cluster;
import io.quorate.consensus.cluster.ClusterOptions;
import io.quorate.core.MetricsRegistry;
import io.quorate.core.transport.Address;
import io.quorate.core.transport.TlsOptions;
import java.io.IOException;
import java.net.InetSocketAddress;
import java.nio.file.Path;
import java.util.Optional;
import java.util.concurrent.Callable;
import java.util.concurrent.Executors;
import picocli.CommandLine;
import picocli.CommandLine.Command;
import picocli.CommandLine.Option;

/** Runs one member of a {@link Cluster} until the process is ended. */
@Command(
    name = "member",
    description = "One member of a cluster, with a store and probes over HTTP.",
    mixinStandardHelpOptions = true)
public final class MemberProgram implements Callable<Integer> {
  private static final int THREADS = 8;

  @Option(
      names = "--node",
      required = true,
      description = "NAME of an initial member, or NAME=HOST:PORT.")
  private String node;

  @Option(
      names = "--founders",
      required = true,
      description = "NAME=HOST:PORT of each initial member, separated by commas.")
  private String initialMembers;

  @Option(
      names = "--listen",
      description = "HOST:PORT at which peers reach this node now. Default: the node's address.")
  private Optional<String> listen = Optional.empty();

  @Option(names = "--http", description = "HOST:PORT for HTTP. Default: 127.0.0.1:8101.")
  private String http = "127.0.0.1:8101";

  @Option(names = "--dir", description = "The data directory. Default: quorate-data/NAME.")
  private Optional<Path> directory = Optional.empty();

  @Option(names = "--tls", description = "A directory with tls.crt, tls.key and ca.crt.")
  private Optional<Path> tls = Optional.empty();

  @CommandLine.Spec private CommandLine.Model.CommandSpec spec;

  /** Creates the program with its default options. */
  public MemberProgram() {}

  @Override
  public Integer call() throws IOException {
    HttpServer server;
    Cluster cluster;
    try {
      Address address = Address.parse(http);
      ClusterOptions options = options();
      server = HttpServer.create(new InetSocketAddress(address.host(), address.port()), 0);
      cluster = Cluster.open(options);
    } catch (IllegalArgumentException e) {
      throw new CommandLine.ParameterException(spec.commandLine(), e.getMessage(), e);
    }
    server.setExecutor(Executors.newFixedThreadPool(THREADS));
    server.createContext("/", new MemberRoutes(cluster, server.getExecutor()));
    server.start();
    Runtime.getRuntime()
        .addShutdownHook(
            new Thread(() -> {
              server.stop(1);
              cluster.close();
            }));
    cluster.ended().join();
    return 0;
  }

  private ClusterOptions options() {
    ClusterOptions options =
        ClusterOptions.of(node, initialMembers)
            .withEnvironment(own -> own.withMetrics(new MetricsRegistry()))
            .withEnvironment(own ->
                listen
                    .map(Address::parse)
                    .map(address ->
                        own.withTransport(
                            own.transport().withListen(address).withAdvertise(address.host())))
                    .orElse(own))
            .withEnvironment(own -> directory.map(own::withDataDirectory).orElse(own));
    return tls.map(files ->
            TlsOptions.of(
                files.resolve("tls.crt"), files.resolve("tls.key"), files.resolve("ca.crt")))
        .map(options::withTls)
        .orElse(options);
  }
}
