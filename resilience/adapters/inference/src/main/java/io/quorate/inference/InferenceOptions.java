package io.quorate.inference;

import io.quorate.core.MetricsRegistry;
import java.net.InetAddress;
import java.net.InetSocketAddress;
import java.time.Duration;
import java.util.Objects;
import java.util.Optional;
import javax.net.ssl.SSLContext;

/**
 * The options of an {@link InferenceServer}.
 *
 * <p>Among the tensors in memory, a text counts as 64 bytes. A text in JSON briefly takes up to six
 * times its size; if the heap has no room for that, the status is 413. Slow clients hold no thread,
 * and their connections close up to a quarter later than {@code clientTimeout}.
 *
 * @param address the address to listen on; port 0 takes a free port
 * @param tls the server's key and certificate; empty for plain HTTP
 * @param maxRequestBytes the limit for a body, for the body after decompression, and for its
 *     tensors in memory; 1 KiB to 1 GiB
 * @param requestMemoryBytes the limit for the bodies and tensors of all requests together; at least
 *     1. The server raises it to four times {@code maxRequestBytes}, so that it can decode those
 * @param timeout the deadline of a request that states none, and the longest that it may state
 * @param clientTimeout the time that a client has to send a request or to read a response; an idle
 *     connection is closed after it
 * @param repository whether clients may list, load and unload models
 * @param metrics the registry that the server reports to and shows at {@code /metrics}; empty for
 *     one of its own
 */
public record InferenceOptions(
    InetSocketAddress address,
    Optional<SSLContext> tls,
    int maxRequestBytes,
    long requestMemoryBytes,
    Duration timeout,
    Duration clientTimeout,
    boolean repository,
    Optional<MetricsRegistry> metrics) {
  public InferenceOptions {
    Objects.requireNonNull(metrics, "metrics");
    Objects.requireNonNull(address, "address");
    Objects.requireNonNull(tls, "tls");
    if (maxRequestBytes < 1 << 10 || maxRequestBytes > 1 << 30) {
      throw new IllegalArgumentException(
          "maxRequestBytes must be 1 KiB to 1 GiB, was " + maxRequestBytes);
    }
    if (requestMemoryBytes < 1) {
      throw new IllegalArgumentException(
          "requestMemoryBytes must be at least 1, was " + requestMemoryBytes);
    }
    check("timeout", timeout);
    check("clientTimeout", clientTimeout);
  }

  private static void check(String name, Duration value) {
    if (value.isNegative() || value.isZero() || value.compareTo(Duration.ofDays(1)) > 0) {
      throw new IllegalArgumentException(
          name + " must be positive and at most a day, was " + value);
    }
  }

  /**
   * Plain HTTP on the loopback address, requests of up to 16 MiB, a quarter of the heap for all
   * requests, and time-outs of a minute.
   */
  public static InferenceOptions port(int port) {
    InetSocketAddress address = new InetSocketAddress(InetAddress.getLoopbackAddress(), port);
    Duration minute = Duration.ofMinutes(1);
    return new InferenceOptions(
        address,
        Optional.empty(),
        16 << 20,
        Runtime.getRuntime().maxMemory() / 4,
        minute,
        minute,
        false,
        Optional.empty());
  }

  public InferenceOptions withAddress(InetSocketAddress address) {
    return new InferenceOptions(
        address,
        tls,
        maxRequestBytes,
        requestMemoryBytes,
        timeout,
        clientTimeout,
        repository,
        metrics);
  }

  public InferenceOptions withTls(SSLContext context) {
    return new InferenceOptions(
        address,
        Optional.of(context),
        maxRequestBytes,
        requestMemoryBytes,
        timeout,
        clientTimeout,
        repository,
        metrics);
  }

  public InferenceOptions withMaxRequestBytes(int maxRequestBytes) {
    return new InferenceOptions(
        address,
        tls,
        maxRequestBytes,
        requestMemoryBytes,
        timeout,
        clientTimeout,
        repository,
        metrics);
  }

  /**
   * The same options with another {@link #requestMemoryBytes}.
   *
   * @since 0.5.0
   */
  public InferenceOptions withRequestMemoryBytes(long requestMemoryBytes) {
    return new InferenceOptions(
        address,
        tls,
        maxRequestBytes,
        requestMemoryBytes,
        timeout,
        clientTimeout,
        repository,
        metrics);
  }

  public InferenceOptions withTimeout(Duration timeout) {
    return new InferenceOptions(
        address,
        tls,
        maxRequestBytes,
        requestMemoryBytes,
        timeout,
        clientTimeout,
        repository,
        metrics);
  }

  public InferenceOptions withClientTimeout(Duration clientTimeout) {
    return new InferenceOptions(
        address,
        tls,
        maxRequestBytes,
        requestMemoryBytes,
        timeout,
        clientTimeout,
        repository,
        metrics);
  }

  public InferenceOptions withRepository(boolean repository) {
    return new InferenceOptions(
        address,
        tls,
        maxRequestBytes,
        requestMemoryBytes,
        timeout,
        clientTimeout,
        repository,
        metrics);
  }

  /** Shares the metrics of a node, so that the server's and the node's pages both show all. */
  public InferenceOptions withMetrics(MetricsRegistry registry) {
    return new InferenceOptions(
        address,
        tls,
        maxRequestBytes,
        requestMemoryBytes,
        timeout,
        clientTimeout,
        repository,
        Optional.of(registry));
  }
}
