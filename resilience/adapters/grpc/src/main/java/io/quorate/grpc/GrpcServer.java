package io.quorate.grpc;

import io.grpc.Server;
import io.grpc.netty.NettyServerBuilder;
import io.netty.handler.codec.http2.Http2SecurityUtil;
import io.netty.handler.ssl.ApplicationProtocolConfig;
import io.netty.handler.ssl.ApplicationProtocolNames;
import io.netty.handler.ssl.ClientAuth;
import io.netty.handler.ssl.JdkSslContext;
import io.netty.handler.ssl.SslContext;
import io.netty.handler.ssl.SupportedCipherSuiteFilter;
import io.netty.util.concurrent.DefaultThreadFactory;
import io.quorate.inference.InferenceOptions;
import io.quorate.inference.InferenceServer;
import io.quorate.inference.InferenceService;
import io.quorate.resilience.RealTime;
import java.io.IOException;
import java.io.UncheckedIOException;
import java.net.InetSocketAddress;
import java.time.Duration;
import java.util.concurrent.CompletableFuture;
import java.util.concurrent.Executor;
import java.util.concurrent.LinkedBlockingQueue;
import java.util.concurrent.ThreadPoolExecutor;
import java.util.concurrent.TimeUnit;
import javax.net.ssl.SSLContext;

/**
 * Serves the Open Inference Protocol over gRPC, beside an {@link InferenceServer}. Both share their
 * models, host, certificate, limits and metrics. Thread-safe.
 *
 * <p>The server does not authenticate clients.
 *
 * <p>The health service's {@code Watch} sends a change within a second, and ends when the server
 * closes.
 *
 * <p>The server accepts 4,608 connections, of which a model may use one for each request in its
 * queue. A connection carries 1,024 calls at once, and its client queues further calls. Give each
 * model its own channel if one client may have that many calls in flight.
 *
 * <p>The server has the six methods of {@code open_inference.proto}, and Triton's {@code
 * ModelConfig}. It has no streaming inference, shared memory, classification, reflection or
 * repository call, and no compression except gzip. {@code grpc.health.v1.Health} reports the
 * readiness for the empty service name and for {@code inference.GRPCInferenceService}. {@code
 * ModelReady} answers false for an unknown model.
 *
 * <p>A response has raw or typed contents as its request has, but {@code FP16} and {@code BF16} are
 * always raw. Raw contents need fewer copies. Calls with the same metadata {@code quorate-user} get
 * the same version during a release. The earliest of the call's deadline, the parameter {@code
 * timeout} and the server's timeout applies. After five minutes, the server asks a client to
 * reconnect, so that new replicas get load. It closes connections beyond its limit after their
 * handshake.
 *
 * <p>Metrics count calls by their HTTP status. {@code RESOURCE_EXHAUSTED} counts as 413, or as 499
 * if the message exceeds {@code maxRequestBytes} on the wire, so that gRPC itself cancels the call.
 * {@code DEADLINE_EXCEEDED} counts as 408 during the upload, 503 in the queue, and 504 during the
 * computation.
 *
 * @since 0.2.0
 */
public final class GrpcServer implements AutoCloseable {
  /** More than a model's default queue holds, even if each call has its own connection. */
  private static final int MAX_CONNECTIONS = 4_608;

  /** Clients queue further calls. */
  private static final int MAX_CALLS_PER_CONNECTION = 1_024;

  /** Clients then reconnect without a failed call, so new replicas behind one address get load. */
  private static final Duration CONNECTION_AGE = Duration.ofMinutes(5);

  private final InferenceService service;
  private final HealthService health;
  private final Server server;
  private final InetSocketAddress address;
  private final CompletableFuture<Void> ended = new CompletableFuture<>();

  private GrpcServer(InferenceService service, HealthService health, Server server) {
    this.service = service;
    this.health = health;
    this.server = server;
    this.address =
        new InetSocketAddress(service.options().address().getAddress(), server.getPort());
  }

  /**
   * Starts a server.
   *
   * @param service the result of {@link InferenceServer#service}
   * @param port 0 takes a free port
   * @throws UncheckedIOException if the port cannot be bound
   */
  public static GrpcServer open(InferenceService service, int port) {
    return open(service, port, MAX_CONNECTIONS);
  }

  static GrpcServer open(InferenceService service, int port, int maxConnections) {
    if (port < 0 || port > 65_535) {
      throw new IllegalArgumentException("port must be 0 to 65535, was " + port);
    }
    InferenceOptions options = service.options();
    InetSocketAddress address = new InetSocketAddress(options.address().getAddress(), port);
    Executor decoders = decoders();
    HealthService health = new HealthService(service);
    NettyServerBuilder builder =
        NettyServerBuilder.forAddress(address)
            .executor(decoders)
            .addService(new GrpcInferenceRouter(service, decoders).definition())
            .addService(health.definition())
            .addTransportFilter(new GrpcConnectionLimiter(maxConnections))
            .handshakeTimeout(options.clientTimeout().toNanos(), TimeUnit.NANOSECONDS)
            .addStreamTracerFactory(UploadProgressTracer.factory())
            .maxInboundMessageSize(options.maxRequestBytes())
            .maxConcurrentCallsPerConnection(MAX_CALLS_PER_CONNECTION)
            .maxConnectionIdle(options.clientTimeout().toNanos(), TimeUnit.NANOSECONDS)
            .maxConnectionAge(CONNECTION_AGE.toNanos(), TimeUnit.NANOSECONDS)
            .maxConnectionAgeGrace(longestCall(options).toNanos(), TimeUnit.NANOSECONDS)
            .permitKeepAliveTime(5, TimeUnit.SECONDS)
            .permitKeepAliveWithoutCalls(true);
    options.tls().map(GrpcServer::forHttp2).ifPresent(builder::sslContext);
    Server server = builder.build();
    try {
      return new GrpcServer(service, health, server.start());
    } catch (IOException e) {
      server.shutdownNow();
      Throwable reason = e.getCause() == null ? e : e.getCause();
      throw new UncheckedIOException(
          new IOException("cannot listen on " + address + ": " + reason, e));
    }
  }

  /** Few threads, which bounds the copies of requests that are being decoded. Idle ones end. */
  private static Executor decoders() {
    int threads = Math.max(2, Runtime.getRuntime().availableProcessors() / 2);
    ThreadPoolExecutor pool =
        new ThreadPoolExecutor(
            threads,
            threads,
            5,
            TimeUnit.SECONDS,
            new LinkedBlockingQueue<>(),
            new DefaultThreadFactory("quorate-grpc", true));
    pool.allowCoreThreadTimeOut(true);
    return pool;
  }

  /** The time to send a request, to compute its answer and to read the response. */
  private static Duration longestCall(InferenceOptions options) {
    return options.timeout().plus(options.clientTimeout().multipliedBy(2));
  }

  private static SslContext forHttp2(SSLContext context) {
    return new JdkSslContext(
        context,
        /* isClient= */ false,
        Http2SecurityUtil.CIPHERS,
        SupportedCipherSuiteFilter.INSTANCE,
        new ApplicationProtocolConfig(
            ApplicationProtocolConfig.Protocol.ALPN,
            ApplicationProtocolConfig.SelectorFailureBehavior.NO_ADVERTISE,
            ApplicationProtocolConfig.SelectedListenerFailureBehavior.ACCEPT,
            ApplicationProtocolNames.HTTP_2),
        ClientAuth.NONE,
        new String[] {"TLSv1.3", "TLSv1.2"},
        /* startTls= */ false);
  }

  /** The bound address, with the actual port. */
  public InetSocketAddress address() {
    return address;
  }

  /**
   * Closes the server without failing a call that has begun. Both protocols report "not ready" at
   * once. After {@code notice}, the server tells its clients to send further calls elsewhere.
   */
  public CompletableFuture<Void> drain(Duration notice) {
    if (notice.isNegative()) {
      throw new IllegalArgumentException("notice must not be negative, was " + notice);
    }
    service.beginDrain();
    ended.thenRun(RealTime.timer().schedule(notice.toNanos(), this::stop));
    return ended();
  }

  private void stop() {
    health.close();
    server.shutdown();
    RealTime.timer().executor().execute(this::awaitTermination);
  }

  private void awaitTermination() {
    try {
      long nanos = longestCall(service.options()).toNanos();
      if (!server.awaitTermination(nanos, TimeUnit.NANOSECONDS)) {
        server.shutdownNow().awaitTermination();
      }
      ended.complete(null);
    } catch (InterruptedException e) {
      Thread.currentThread().interrupt();
      ended.completeExceptionally(e);
    }
  }

  /** Cancels all calls at once. The future completes when the port is free. */
  public CompletableFuture<Void> shutdown() {
    server.shutdownNow();
    stop();
    return ended();
  }

  /** Completes when the server has closed. */
  public CompletableFuture<Void> ended() {
    return ended.copy();
  }

  /** Cancels all calls, and waits until the port is free. */
  @Override
  public void close() {
    shutdown().join();
  }
}
