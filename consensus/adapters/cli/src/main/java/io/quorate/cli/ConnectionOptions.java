package io.quorate.cli;

import io.quorate.core.Environment;
import io.quorate.core.EnvironmentOptions;
import io.quorate.core.NodeId;
import io.quorate.core.RefusedException;
import io.quorate.core.argument.Text;
import io.quorate.core.transport.Address;
import io.quorate.core.transport.Security;
import io.quorate.core.transport.TlsOptions;
import java.io.IOException;
import java.io.InputStream;
import java.nio.file.Files;
import java.nio.file.Path;
import java.security.cert.CertificateException;
import java.security.cert.CertificateFactory;
import java.security.cert.X509Certificate;
import java.time.Duration;
import java.util.Arrays;
import java.util.Collection;
import java.util.List;
import java.util.Locale;
import java.util.Map;
import java.util.Objects;
import java.util.Optional;
import java.util.UUID;
import picocli.CommandLine.Option;
import picocli.CommandLine.ScopeType;

/** The options that select the cluster and the identity with which a command connects. */
final class ConnectionOptions {
  private static final int DNS = 2;
  private static final int URI = 6;
  private static final int MAX_NAME_LENGTH = 64;

  @Option(
      names = "--node",
      paramLabel = "HOST:PORT",
      scope = ScopeType.INHERIT,
      description = "Any node, or several with commas. Default: $QUORATE_ADDRESS or $QUORATE_NODE.")
  private String nodes;

  @Option(
      names = "--cluster",
      paramLabel = "NAME",
      scope = ScopeType.INHERIT,
      description = "Default: $QUORATE_CLUSTER, or quorate.")
  private String cluster;

  @Option(
      names = "--certificate",
      paramLabel = "FILE",
      scope = ScopeType.INHERIT,
      description = "Your certificate, for TLS. Default: $QUORATE_CERTIFICATE.")
  private String certificate;

  @Option(
      names = "--key",
      paramLabel = "FILE",
      scope = ScopeType.INHERIT,
      description = "Its private key. Default: $QUORATE_KEY.")
  private String key;

  @Option(
      names = "--authority",
      paramLabel = "FILE",
      scope = ScopeType.INHERIT,
      description = "The cluster's authority. Default: $QUORATE_AUTHORITY.")
  private String authority;

  @Option(
      names = "--insecure",
      scope = ScopeType.INHERIT,
      description =
          "Reach other machines without TLS, for reports, or for actions that the nodes allow.")
  private boolean insecure;

  @Option(
      names = "--silence",
      paramLabel = "TIME",
      converter = UnitFormat.Time.class,
      scope = ScopeType.INHERIT,
      description = "The time after which a node counts as unreachable. Default: 1500ms.")
  private Duration silence = Duration.ofMillis(1_500);

  ClusterSession connect(Map<String, String> variables) {
    List<Address> addresses = addresses(variables);
    String name = setting(cluster, "cluster", variables).orElse("quorate");
    EnvironmentOptions options = options(name, variables);
    if (options.transport().security() instanceof Security.Tls tls) {
      Optional<ClusterSession> own = asOneOfSeveral(options.self(), tls.options(), name, addresses);
      if (own.isPresent()) {
        return own.get();
      }
    }
    return open(options, addresses);
  }

  /** A pod's QUORATE_NODE is the name of its node, whose address is in another variable. */
  private List<Address> addresses(Map<String, String> variables) {
    String given =
        setting(nodes, "address", variables).orElseGet(() -> required(null, "node", variables));
    if (!given.contains(":")) {
      String member = variable("members_" + given.replaceAll("\\W", "_"));
      String name = given;
      given =
          Optional.ofNullable(variables.get(member))
              .orElseThrow(() ->
                  new IllegalArgumentException(
                      "--node or QUORATE_ADDRESS must be HOST:PORT, was " + Text.quote(name)));
    }
    return Arrays.stream(given.strip().split("[,;\\s]+")).map(Address::parse).toList();
  }

  /**
   * Connects under a name of this run, so that other commands can use the same certificate. Empty
   * if that fails.
   */
  private Optional<ClusterSession> asOneOfSeveral(
      NodeId operator, TlsOptions tls, String name, List<Address> addresses) {
    String run = operator + ".run-" + UUID.randomUUID().toString().substring(0, 8);
    if (run.length() > MAX_NAME_LENGTH) {
      return Optional.empty();
    }
    ClusterSession session = null;
    try {
      session = open(EnvironmentOptions.of(NodeId.of(run), name).withTls(tls), addresses);
      session.survey();
      return Optional.of(session);
    } catch (RefusedException e) {
      // The attempt under the certificate's own name reports the cause.
    }
    Optional.ofNullable(session).ifPresent(ClusterSession::close);
    return Optional.empty();
  }

  private ClusterSession open(EnvironmentOptions options, List<Address> addresses) {
    String name = options.cluster();
    Environment environment = Environment.real(options);
    try {
      return ClusterSession.open(environment, name, addresses, silence, ClusterSession::block);
    } catch (RuntimeException e) {
      environment.close();
      throw e;
    }
  }

  private EnvironmentOptions options(String name, Map<String, String> variables) {
    if (setting(certificate, "certificate", variables).isEmpty()) {
      // Two processes with one name would replace each other's connections.
      NodeId self = NodeId.of("operator-" + UUID.randomUUID().toString().substring(0, 8));
      EnvironmentOptions plain = EnvironmentOptions.of(self, name);
      return insecure ? plain.insecure() : plain;
    }
    Path own = Path.of(required(certificate, "certificate", variables));
    if (insecure) {
      throw new IllegalArgumentException(
          "--insecure excludes --certificate and $QUORATE_CERTIFICATE, was " + own);
    }
    return EnvironmentOptions.of(nameIn(own, name), name)
        .withTls(
            TlsOptions.of(
                own,
                Path.of(required(key, "key", variables)),
                Path.of(required(authority, "authority", variables))));
  }

  private static NodeId nameIn(Path file, String cluster) {
    String prefix = "quorate://" + cluster + "/";
    try (InputStream in = Files.newInputStream(file)) {
      X509Certificate read =
          (X509Certificate) CertificateFactory.getInstance("X.509").generateCertificate(in);
      Collection<List<?>> names =
          Objects.requireNonNullElse(read.getSubjectAlternativeNames(), List.of());
      for (List<?> name : names) {
        String value = String.valueOf(name.get(1));
        if (name.get(0).equals(DNS)) {
          return NodeId.of(value);
        } else if (name.get(0).equals(URI) && value.startsWith(prefix)) {
          return NodeId.of(value.substring(prefix.length()));
        }
      }
    } catch (IOException | CertificateException e) {
      throw new IllegalArgumentException("--certificate cannot be read: " + e, e);
    }
    throw new IllegalArgumentException(
        "--certificate must have your name as a subject alternative name, was " + file);
  }

  private static String required(String given, String name, Map<String, String> variables) {
    return setting(given, name, variables)
        .orElseThrow(() ->
            new IllegalArgumentException("--" + name + " or " + variable(name) + " is needed"));
  }

  private static Optional<String> setting(
      String given, String name, Map<String, String> variables) {
    return Optional.ofNullable(given)
        .or(() -> Optional.ofNullable(variables.get(variable(name))))
        .filter(value -> !value.isBlank());
  }

  private static String variable(String option) {
    return "QUORATE_" + option.toUpperCase(Locale.ROOT);
  }
}
