package io.quorate.consensus.bench;

import io.quorate.consensus.cluster.Cluster;
import io.quorate.consensus.cluster.ClusterOptions;
import io.quorate.core.transport.Certificates;
import io.quorate.core.transport.TlsOptions;
import java.io.IOException;
import java.nio.file.Files;
import java.nio.file.Path;
import java.util.List;
import java.util.Locale;
import java.util.function.UnaryOperator;
import java.util.stream.Collectors;
import java.util.stream.IntStream;

/**
 * Nodes as applications open them: a {@link Cluster} with TLS and default options, on loopback. The
 * system property {@code loops} replaces the number of event loops.
 */
public final class TlsCluster {
  private TlsCluster() {}

  /** Writes the certificates of {@code count} nodes into {@code directory}. */
  public static void prepare(Path directory, int count) throws IOException {
    Certificates authority =
        new Certificates(Files.createDirectories(directory.resolve("issued")), "bench");
    for (int number = 0; number < count; number++) {
      TlsOptions issued = authority.node(name(number));
      TlsOptions wanted = tls(directory, number);
      Files.copy(issued.certificates(), wanted.certificates());
      Files.copy(issued.privateKey(), wanted.privateKey());
      Files.copy(issued.authorities(), wanted.authorities());
    }
  }

  /** Opens one of the {@linkplain #prepare prepared} nodes, which listen on {@code ports}. */
  static Cluster open(Path directory, List<Integer> ports, int number) {
    return Cluster.open(withTls(directory, ports, number));
  }

  private static ClusterOptions withTls(Path directory, List<Integer> ports, int number) {
    return withoutTls(directory, ports, number).withTls(tls(directory, number));
  }

  static ClusterOptions withoutTls(Path directory, List<Integer> ports, int number) {
    String initialMembers =
        IntStream.range(0, ports.size())
            .mapToObj(i -> name(i) + "=127.0.0.1:" + ports.get(i))
            .collect(Collectors.joining(","));
    return ClusterOptions.of(name(number), initialMembers)
        .withDirectory(directory.resolve(name(number)))
        .withEnvironment(its -> its.withLoops(Integer.getInteger("loops", its.loops())));
  }

  /** Opens all nodes in this JVM. */
  static List<Cluster> openAll(Path directory, int count, UnaryOperator<ClusterOptions> adjust)
      throws IOException {
    prepare(directory, count);
    List<Integer> ports = LoopbackPorts.free(count);
    return IntStream.range(0, count)
        .mapToObj(i -> Cluster.open(adjust.apply(withTls(directory, ports, i))))
        .toList();
  }

  static String name(int number) {
    return String.format(Locale.ROOT, "node%02d", number);
  }

  private static TlsOptions tls(Path directory, int number) {
    String name = name(number);
    return TlsOptions.of(
        directory.resolve(name + ".crt"),
        directory.resolve(name + ".key"),
        directory.resolve(name + ".ca"));
  }
}
