package io.quorate.inference;

import io.netty.bootstrap.ServerBootstrap;
import io.netty.channel.Channel;
import io.netty.channel.ChannelFuture;
import io.netty.channel.ChannelInitializer;
import io.netty.channel.EventLoopGroup;
import io.netty.channel.MultiThreadIoEventLoopGroup;
import io.netty.channel.group.ChannelGroup;
import io.netty.channel.group.DefaultChannelGroup;
import io.netty.channel.nio.NioIoHandler;
import io.netty.channel.socket.nio.NioServerSocketChannel;
import io.netty.handler.codec.http.HttpServerCodec;
import io.netty.handler.ssl.SslHandler;
import io.netty.util.concurrent.DefaultThreadFactory;
import io.quorate.resilience.RealTime;
import io.quorate.resilience.serving.ModelServer;
import io.quorate.resilience.serving.Tensors;
import java.io.IOException;
import java.io.UncheckedIOException;
import java.net.InetSocketAddress;
import java.net.URI;
import java.time.Duration;
import java.util.List;
import java.util.Objects;
import java.util.concurrent.CompletableFuture;
import java.util.concurrent.TimeUnit;
import java.util.function.Function;
import javax.net.ssl.SSLEngine;
import org.slf4j.Logger;
import org.slf4j.LoggerFactory;

/**
 * Serves the models of a {@link ModelServer} by the Open Inference Protocol over HTTP/1.1.
 * Thread-safe. Its threads keep the JVM alive until it is closed. The caller closes the models.
 *
 * <p>The server does not authenticate clients.
 *
 * <p>The metrics of a closed version disappear five minutes after its last request. A warning has
 * the exception of a failed model, at most every 10 s.
 *
 * <p>One model cannot use up a resource of the whole server: it answers 503 first, while probes and
 * other models answer normally. It may use 4,096 HTTP connections. Another 512 remain for the
 * others, and a refusal closes such a connection. Of the memory for requests, by default a quarter
 * of the heap and at least 64 MiB, one model may use nine tenths. That share falls to three
 * quarters if its requests are very large and another model is loaded. Requests of up to 8 KiB need
 * none of this memory.
 *
 * <p>The server takes JSON and binary tensors of all 14 types, gzip and deflate, and the parameter
 * {@code timeout}. It has no shared memory or classification. Responses in JSON carry the strings
 * {@code "NaN"}, {@code "Infinity"} and {@code "-Infinity"}; requests may use these strings or the
 * bare words. Among floats, {@code null} marks a missing feature and is read as NaN. An unknown
 * encoding gets status 415, and a request with too little time to begin gets 503.
 *
 * <p>{@code /v2/models/NAME/config} answers with Triton's configuration, and {@code
 * /v2/models/NAME/ready} with the model's readiness. Like the model's metadata, each loads the
 * model. The server's readiness also fails once a device is broken. During a drain, each response
 * closes its connection.
 *
 * <p>Headers may take 8 KiB and the request line 4 KiB, and JSON may be 24 levels deep. The JSON of
 * a response may take an eighth of the heap. The number of connections is limited too. Names of
 * models and versions may contain letters, digits, underscores, dots and hyphens, and must not
 * begin with a dot or a hyphen.
 */
@SuppressWarnings("FutureReturnValueIgnored") // the end of the event loops completes ended
public final class InferenceServer implements AutoCloseable {
  private static final Logger log = LoggerFactory.getLogger(InferenceServer.class);

  /** Further connections are closed at once. Each may hold a few KiB outside the memory budget. */
  private static final int MAX_CONNECTIONS =
      ModelAdmissionLimiter.SHARED_CONNECTIONS + ModelAdmissionLimiter.SPARE_CONNECTIONS;

  private final InferenceOptions options;
  private final ModelInferenceService<?, ?> service;
  private final HttpInferenceRouter router;
  private final EventLoopGroup loops;
  private final ChannelGroup connections;
  private final Channel listener;
  private final InetSocketAddress address;
  private final CompletableFuture<Void> ended = new CompletableFuture<>();
  private volatile boolean isClosing;

  private InferenceServer(ModelInferenceService<?, ?> service, InferenceOptions options) {
    this.options = options;
    this.service = service;
    this.router = new HttpInferenceRouter(service);
    // In front of a GPU, the loops do most of the work. Otherwise they wait for the models.
    int threads = Math.max(1, Runtime.getRuntime().availableProcessors() * 3 / 4);
    loops =
        new MultiThreadIoEventLoopGroup(
            threads, new DefaultThreadFactory("quorate-inference"), NioIoHandler.newFactory());
    loops
        .terminationFuture()
        .addListener(done -> {
          service.metrics.close();
          ended.complete(null);
        });
    connections = new DefaultChannelGroup(loops.next());
    ChannelFuture bound =
        new ServerBootstrap()
            .group(loops)
            .channel(NioServerSocketChannel.class)
            .childHandler(
                new ChannelInitializer<Channel>() {
                  @Override
                  protected void initChannel(Channel channel) {
                    accept(channel);
                  }
                })
            .bind(options.address())
            .awaitUninterruptibly();
    if (!bound.isSuccess()) {
      loops.shutdownGracefully(0, 0, TimeUnit.SECONDS);
      throw new UncheckedIOException(
          new IOException(
              "cannot listen on " + options.address() + ": " + bound.cause(), bound.cause()));
    }
    listener = bound.channel();
    address = (InetSocketAddress) listener.localAddress();
    if (options.tls().isEmpty() && !address.getAddress().isLoopbackAddress()) {
      log.warn("serving without TLS beyond the loopback address; use withTls address={}", address);
    }
  }

  /**
   * Starts a server for models of tensors.
   *
   * @throws UncheckedIOException if the address cannot be bound
   */
  public static InferenceServer open(
      ModelServer<Tensors, Tensors> models, InferenceOptions options) {
    return open(ModelSource.of(models), options);
  }

  /**
   * Starts a server for models of other types. Both functions must not block.
   *
   * @param toInput converts a request; an {@link IllegalArgumentException} becomes status 400
   * @throws UncheckedIOException if the address cannot be bound
   */
  public static <I, O> InferenceServer open(
      ModelServer<I, O> models,
      Function<Tensors, I> toInput,
      Function<O, Tensors> toOutputs,
      InferenceOptions options) {
    // The client names the outputs of toOutputs, which may need any output of the model.
    Function<Tensors, I> withAllOutputs =
        Objects.requireNonNull(toInput, "toInput")
            .compose(inputs -> inputs.withRequestedOutputs(List.of()));
    return new InferenceServer(
        new ModelInferenceService<>(ModelSource.of(models), withAllOutputs, toOutputs, options),
        options);
  }

  /**
   * Starts a server whose versions come from another source, such as a cluster's registry.
   *
   * @throws UncheckedIOException if the address cannot be bound
   */
  public static InferenceServer open(
      ModelSource<Tensors, Tensors> source, InferenceOptions options) {
    return new InferenceServer(
        new ModelInferenceService<>(source, Function.identity(), Function.identity(), options),
        options);
  }

  private void accept(Channel channel) {
    connections.add(channel);
    if (isClosing || connections.size() > MAX_CONNECTIONS) {
      channel.close();
      return;
    }
    options
        .tls()
        .ifPresent(context -> {
          SSLEngine engine = context.createSSLEngine();
          engine.setUseClientMode(false);
          channel.pipeline().addLast(new SslHandler(engine));
        });
    channel
        .pipeline()
        .addLast(
            new HttpServerCodec(), new HttpConnectionHandler(router, service, connections::size));
  }

  /**
   * The operations behind this server, for a further transport such as gRPC.
   *
   * @since 0.2.0
   */
  public InferenceService service() {
    return service;
  }

  /** The bound address, with the actual port. */
  public InetSocketAddress address() {
    return address;
  }

  /** The URI of the bound address, for a {@link RemoteModel}. */
  public URI uri() {
    String host = address.getAddress().getHostAddress();
    return URI.create(
        (options.tls().isPresent() ? "https://" : "http://")
            + (host.contains(":") ? "[" + host + "]" : host)
            + ":"
            + address.getPort());
  }

  /**
   * Closes the server without failing a request that it has begun to read. It reports "not ready"
   * at once, keeps serving for {@code notice}, and then closes each connection after its request.
   *
   * @param notice the time that clients need to notice; default health checks take up to 7 s
   */
  public CompletableFuture<Void> drain(Duration notice) {
    if (notice.isNegative()) {
      throw new IllegalArgumentException("notice must not be negative, was " + notice);
    }
    service.beginDrain();
    Runnable cancel =
        RealTime.timer()
            .schedule(
                notice.toNanos(),
                () -> {
                  isClosing = true;
                  listener.close();
                  connections.forEach(channel ->
                      channel.pipeline().fireUserEventTriggered(HttpConnectionHandler.DRAIN));
                  connections.newCloseFuture().addListener(closed -> shutdown());
                });
    ended.thenRun(cancel);
    return ended();
  }

  /** Closes all connections at once. The future completes when the port is free. */
  public CompletableFuture<Void> shutdown() {
    isClosing = true;
    loops.shutdownGracefully(0, 1, TimeUnit.SECONDS);
    return ended();
  }

  /** Completes when the server has closed. */
  public CompletableFuture<Void> ended() {
    return ended.copy();
  }

  /** Closes all connections, and waits until the port is free. */
  @Override
  public void close() {
    shutdown().join();
  }
}
