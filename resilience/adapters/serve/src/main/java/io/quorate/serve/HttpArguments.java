package io.quorate.serve;

import io.quorate.inference.InferenceOptions;
import io.quorate.resilience.RealTime;
import java.net.InetSocketAddress;
import java.nio.file.Path;
import java.time.Duration;
import java.util.Optional;
import picocli.CommandLine.Option;

/** The arguments for the ports of HTTP and gRPC. */
final class HttpArguments {
  @Option(
      names = "--port",
      paramLabel = "PORT",
      description = "Default: 8000. 0 takes a free port.")
  private int port = 8000;

  @Option(
      names = "--grpc",
      paramLabel = "PORT",
      description = "Also serve gRPC on this port, customarily 8001. 0 takes a free port.")
  Optional<Integer> grpcPort = Optional.empty();

  @Option(
      names = "--host",
      paramLabel = "ADDRESS",
      description = "Default: 127.0.0.1. 0.0.0.0 admits other machines.")
  private String host = "127.0.0.1";

  @Option(
      names = "--https-certificate",
      paramLabel = "FILE",
      converter = OptionConverters.File.class,
      description =
          "The server's certificate and its chain in PEM, for TLS. Reloaded when it changes.")
  private Optional<Path> certificate = Optional.empty();

  @Option(
      names = "--https-key",
      paramLabel = "FILE",
      converter = OptionConverters.File.class,
      description = "Its private key in PEM.")
  private Optional<Path> key = Optional.empty();

  @Option(
      names = "--max-request",
      paramLabel = "SIZE",
      converter = OptionConverters.Size.class,
      description = "The largest request. Default: 16m.")
  private long maxRequestBytes = 16 << 20;

  @Option(
      names = "--request-memory",
      paramLabel = "SIZE",
      converter = OptionConverters.Size.class,
      description =
          "The limit for all requests together; at least four times --max-request is used."
              + " Default: a quarter of the heap.")
  private long requestMemoryBytes = InferenceOptions.port(0).requestMemoryBytes();

  @Option(
      names = "--timeout",
      paramLabel = "TIME",
      converter = OptionConverters.Time.class,
      description = "The longest time for a request. Default: 60s.")
  private Duration timeout = Duration.ofMinutes(1);

  @Option(
      names = "--client-timeout",
      paramLabel = "TIME",
      converter = OptionConverters.Time.class,
      description = "The time for an HTTP client to send, to read, or to stay idle. Default: 60s.")
  private Duration clientTimeout = Duration.ofMinutes(1);

  /** Checks all arguments, and returns the options except for TLS. */
  InferenceOptions options() {
    require(port >= 0 && port <= 65_535, "--port must be 0 to 65535, was " + port);
    int grpc = grpcPort.orElse(0);
    require(grpc >= 0 && grpc <= 65_535, "--grpc must be 0 to 65535, was " + grpc);
    InetSocketAddress address = new InetSocketAddress(host, port);
    require(!address.isUnresolved(), "--host must be an address of this machine, was " + host);
    require(
        maxRequestBytes <= 1 << 30,
        "--max-request must be at most 1g, was " + (maxRequestBytes >> 20) + "m");
    requireTimeout("--timeout", timeout);
    requireTimeout("--client-timeout", clientTimeout);
    require(
        certificate.isPresent() == key.isPresent(),
        "--https-certificate and --https-key need each other");
    return InferenceOptions.port(port)
        .withAddress(address)
        .withMaxRequestBytes((int) maxRequestBytes)
        .withRequestMemoryBytes(requestMemoryBytes)
        .withTimeout(timeout)
        .withClientTimeout(clientTimeout);
  }

  /** Begins to follow the certificate's files, if there are any. The caller closes the result. */
  Optional<HttpsCertificate> followCertificate() {
    return certificate.map(
        file -> HttpsCertificate.follow(file, key.orElseThrow(), RealTime.timer()));
  }

  private static void requireTimeout(String flag, Duration value) {
    require(
        !value.isZero() && value.compareTo(Duration.ofDays(1)) <= 0,
        flag + " must be 1ms to a day, was " + value.toSeconds() + "s");
  }

  private static void require(boolean condition, String problem) {
    if (!condition) {
      throw new IllegalArgumentException(problem);
    }
  }
}
