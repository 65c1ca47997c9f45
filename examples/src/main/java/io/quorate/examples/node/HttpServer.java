package io.quorate.examples.node;

import io.netty.bootstrap.ServerBootstrap;
import io.netty.channel.Channel;
import io.netty.channel.ChannelInitializer;
import io.netty.channel.ChannelOption;
import io.netty.channel.EventLoopGroup;
import io.netty.channel.MultiThreadIoEventLoopGroup;
import io.netty.channel.group.ChannelGroup;
import io.netty.channel.group.DefaultChannelGroup;
import io.netty.channel.nio.NioIoHandler;
import io.netty.channel.socket.SocketChannel;
import io.netty.channel.socket.nio.NioServerSocketChannel;
import io.netty.handler.codec.http.HttpDecoderConfig;
import io.netty.handler.codec.http.HttpServerCodec;
import io.netty.handler.codec.http.HttpServerKeepAliveHandler;
import io.netty.handler.timeout.IdleStateHandler;
import io.netty.handler.timeout.WriteTimeoutHandler;
import io.netty.util.concurrent.DefaultThreadFactory;
import io.netty.util.concurrent.GlobalEventExecutor;
import io.quorate.core.transport.Address;
import java.io.IOException;
import java.net.InetSocketAddress;
import java.util.Iterator;
import java.util.LinkedHashSet;
import java.util.Map;
import java.util.Set;
import java.util.TreeMap;
import java.util.concurrent.CompletableFuture;
import java.util.concurrent.ExecutionException;
import java.util.concurrent.TimeUnit;
import java.util.concurrent.TimeoutException;
import java.util.concurrent.atomic.AtomicInteger;
import java.util.function.Function;
import org.slf4j.Logger;
import org.slf4j.LoggerFactory;

/**
 * HTTP/1.1 by Netty's codec, on one event loop: requests of a connection are answered one after the
 * other, by {@link HttpExchange}. Beyond {@link #MAX_CONNECTIONS}, the connection that has been idle
 * for longest is closed for a new one; if none is idle, new clients wait.
 */
final class HttpServer implements AutoCloseable {
  private static final Logger log = LoggerFactory.getLogger(HttpServer.class);
  private static final int MAX_CONNECTIONS = 4_096;
  private static final int BACKLOG = 1_024;
  private static final long DRAIN_MILLIS = 5_500;
  private static final long END_MILLIS = 500;

  /** A longer target is answered, and its connection goes on, up to this length. */
  private static final int MAX_TARGET_BYTES = 1 << 20;

  private static final int MAX_HEADER_BYTES = 64 << 10;
  private static final int MAX_CHUNK_BYTES = 64 << 10;

  private final EventLoopGroup loop =
      new MultiThreadIoEventLoopGroup(
          1, new DefaultThreadFactory("http", true), NioIoHandler.newFactory());
  private final ChannelGroup connections = new DefaultChannelGroup(GlobalEventExecutor.INSTANCE);
  private final AtomicInteger open = new AtomicInteger();
  private final AtomicInteger inFlight = new AtomicInteger();
  private final CompletableFuture<Void> drained = new CompletableFuture<>();
  private final int maxBodyBytes;
  private final BodyBudget bodies = BodyBudget.ofHeap();
  /** Connections without a request, the longest idle first. Belongs to the event loop. */
  private final Set<Channel> idle = new LinkedHashSet<>();
  private final Set<String> names;
  private final Channel server;
  private volatile Function<HttpRequest, CompletableFuture<HttpReply>> pages;
  private volatile Map<String, StoreBackupAccess> backups = Map.of();
  private volatile boolean closing;

  /**
   * Listens at {@code listen}. Clients wait until {@link #serve} is called.
   *
   * @param maxBodyBytes larger bodies are read and discarded
   * @param names further host names of this node for clients on the same machine
   * @throws IOException if the address cannot be bound
   */
  HttpServer(Address listen, int maxBodyBytes, Set<String> names) throws IOException {
    this.maxBodyBytes = maxBodyBytes;
    this.names = Set.copyOf(names);
    this.server =
        new ServerBootstrap()
            .group(loop)
            .channel(NioServerSocketChannel.class)
            .option(ChannelOption.SO_BACKLOG, BACKLOG)
            .option(ChannelOption.SO_REUSEADDR, true)
            .option(ChannelOption.AUTO_READ, false)
            .childOption(ChannelOption.TCP_NODELAY, true)
            .childOption(ChannelOption.ALLOW_HALF_CLOSURE, true)
            .childHandler(new Connect())
            .bind(new InetSocketAddress(listen.host(), listen.port()))
            .awaitUninterruptibly()
            .channel();
    if (!server.isActive()) {
      loop.shutdownGracefully(0, 0, TimeUnit.SECONDS);
      throw new IOException("cannot listen for HTTP at " + listen + ": address in use, or not"
          + " an address of this machine");
    }
  }

  /** Lets clients back up and restore {@code stores}; to be called before {@link #serve}. */
  void serveBackups(Map<String, StoreBackupAccess> stores) {
    this.backups = new TreeMap<>(stores);
  }

  /** Begins; {@code pages} answers each request, within the time that a client is promised. */
  void serve(Function<HttpRequest, CompletableFuture<HttpReply>> pages) {
    this.pages = pages;
    server.config().setAutoRead(true);
  }

  /** Where it really listens. */
  Address address() {
    InetSocketAddress address = (InetSocketAddress) server.localAddress();
    return new Address(address.getAddress().getHostAddress(), address.getPort());
  }

  boolean isClosing() {
    return closing;
  }

  /** The connection waits for its next request. On the event loop. */
  void idle(Channel connection) {
    idle.add(connection);
  }

  /** The connection has a request. On the event loop. */
  void busy(Channel connection) {
    idle.remove(connection);
  }

  boolean isIdle(Channel connection) {
    return idle.contains(connection);
  }

  BodyBudget bodies() {
    return bodies;
  }

  private boolean closeLongestIdle() {
    Iterator<Channel> longest = idle.iterator();
    if (!longest.hasNext()) {
      return false;
    }
    Channel connection = longest.next();
    longest.remove();
    connection.close();
    return true;
  }

  /** Answers {@code request}, and counts it so that closing waits for the answer. */
  CompletableFuture<HttpReply> answer(HttpRequest request) {
    inFlight.incrementAndGet();
    return pages.apply(request);
  }

  /** The answer to a request has been written, or nobody is there to read it. */
  void answered() {
    if (inFlight.decrementAndGet() == 0 && closing) {
      drained.complete(null);
    }
  }

  /** Accepts nothing more, answers what is in flight, then ends all connections. */
  @Override
  public void close() {
    closing = true;
    server.close().awaitUninterruptibly(END_MILLIS);
    if (inFlight.get() > 0) {
      awaitDrained();
    }
    connections.close().awaitUninterruptibly(END_MILLIS);
    loop.shutdownGracefully(0, END_MILLIS, TimeUnit.MILLISECONDS)
        .awaitUninterruptibly(END_MILLIS);
  }

  private void awaitDrained() {
    try {
      drained.get(DRAIN_MILLIS, TimeUnit.MILLISECONDS);
    } catch (TimeoutException e) {
      log.warn("closed with unanswered requests count={}", inFlight);
    } catch (ExecutionException e) {
      throw new AssertionError("never fails", e);
    } catch (InterruptedException e) {
      Thread.currentThread().interrupt();
    }
  }

  private final class Connect extends ChannelInitializer<SocketChannel> {
    @Override
    protected void initChannel(SocketChannel channel) {
      connections.add(channel);
      if (open.incrementAndGet() >= MAX_CONNECTIONS && !closeLongestIdle()) {
        server.config().setAutoRead(false);
      }
      idle(channel);
      channel.closeFuture().addListener(closed -> left(channel));
      channel
          .pipeline()
          .addLast(
              new HttpServerCodec(
                  new HttpDecoderConfig()
                      .setMaxInitialLineLength(MAX_TARGET_BYTES)
                      .setMaxHeaderSize(MAX_HEADER_BYTES)
                      .setMaxChunkSize(MAX_CHUNK_BYTES)),
              new HttpServerKeepAliveHandler(),
              new IdleStateHandler(HttpExchange.SILENCE_SECONDS, 0, 0),
              new WriteTimeoutHandler(HttpExchange.SILENCE_SECONDS),
              new HostCheck(names),
              new BackupExchange(backups, HttpServer.this),
              new HttpExchange(HttpServer.this, maxBodyBytes));
    }

    private void left(Channel channel) {
      busy(channel);
      if (open.decrementAndGet() < MAX_CONNECTIONS && !closing && pages != null) {
        server.config().setAutoRead(true);
      }
    }
  }
}
