package io.quorate.core.transport.tcp;

import io.netty.bootstrap.Bootstrap;
import io.netty.bootstrap.ServerBootstrap;
import io.netty.channel.Channel;
import io.netty.channel.ChannelFuture;
import io.netty.channel.ChannelInitializer;
import io.netty.channel.ChannelOption;
import io.netty.channel.ChannelPipeline;
import io.netty.channel.ConnectTimeoutException;
import io.netty.channel.WriteBufferWaterMark;
import io.quorate.core.transport.Address;
import io.quorate.core.transport.TransportLimits;
import io.quorate.core.transport.TransportOptions;
import java.net.ConnectException;
import java.net.InetAddress;
import java.net.InetSocketAddress;
import java.util.List;
import java.util.Optional;
import java.util.function.Consumer;

/**
 * The sockets of one transport: listens for connections, makes connections, and knows the address
 * at which other nodes reach this node. Thread-safe.
 */
final class SocketConnector implements ChannelConnector {
  private static final int BACKLOG = 1_024;

  private final TcpContext shared;
  private final NettyLoops loops;
  private final TransportBackgroundExecutor background;
  private final TlsContexts tls;
  private final Channel server;
  private final Address address;
  private final AdvertisedAddress advertised;

  /** Listens on {@code local}, and passes the accepted connections to {@code acceptor}. */
  SocketConnector(
      TcpContext shared,
      NettyLoops loops,
      TransportBackgroundExecutor background,
      TlsContexts tls,
      InetAddress local,
      AcceptedConnection.Acceptor acceptor) {
    this.shared = shared;
    this.loops = loops;
    this.background = background;
    this.tls = tls;
    TransportOptions options = shared.options();
    this.server = bind(new InetSocketAddress(local, options.listen().port()), acceptor);
    int port = ((InetSocketAddress) server.localAddress()).getPort();
    this.address = new Address(options.listen().host(), port);
    this.advertised =
        options.advertise().isEmpty() && local.isAnyLocalAddress()
            ? AdvertisedAddress.guessed(LocalAddressFinder.candidates(), address)
            : AdvertisedAddress.fixed(
                new Address(options.advertise().orElse(address.host()), port));
  }

  /** Resolves and checks the host to listen on. */
  static InetAddress hostToBind(TransportOptions options, TransportBackgroundExecutor background) {
    InetAddress given = background.resolveNow(options.listen().host());
    options.security().checkListen(options.listen(), given);
    // An advertised address that no interface has is translated to this machine.
    boolean translated =
        options.advertise().equals(Optional.of(options.listen().host()))
            && !given.isAnyLocalAddress()
            && !LocalAddressFinder.isOwn(given);
    return translated ? new InetSocketAddress(0).getAddress() : given;
  }

  @Override
  public Address address() {
    return address;
  }

  @Override
  public Address advertised() {
    return advertised.current();
  }

  @Override
  public boolean isLocal() {
    return boundHost().isLoopbackAddress();
  }

  private InetAddress boundHost() {
    return ((InetSocketAddress) server.localAddress()).getAddress();
  }

  @Override
  public void stopListening() {
    server.close();
  }

  /** Advertises {@code host}, an address of this machine, unless the address is certain. */
  private void advertise(InetAddress host) {
    if (advertised.isProvisional() && LocalAddressFinder.isForOthers(host)) {
      Address former = advertised.current();
      advertised.usedWithPeer(LocalAddressFinder.describe(host));
      Address chosen = advertised.current();
      if (!chosen.equals(former)) {
        NettyLoops.log.info(
            "advertised address chosen node={} advertised={}", shared.self(), chosen);
      }
    }
  }

  @Override
  public void advertiseLocalEndOf(Channel channel) {
    if (channel.localAddress() instanceof InetSocketAddress here) {
      advertise(here.getAddress());
    }
  }

  /** Advertises the local end of the route to {@code hosts}, unless the address is certain. */
  private void advertiseRouteTo(List<InetAddress> hosts, int port) {
    for (InetAddress host : hosts) {
      if (advertised.isProvisional() && !host.isLoopbackAddress()) {
        LocalAddressFinder.towards(new InetSocketAddress(host, port)).ifPresent(this::advertise);
      }
    }
  }

  /** Returns whether a node at {@code host} may be contacted, and is not this node. */
  private boolean isAnother(InetAddress host, int port) {
    InetAddress local = boundHost();
    boolean same = local.isAnyLocalAddress() ? LocalAddressFinder.isOwn(host) : local.equals(host);
    if (same && port == address.port()) {
      return false;
    }
    String problem = shared.options().security().dialProblem(host);
    if (!problem.isEmpty()) {
      shared.failedVisits().failed(new Address(host.getHostAddress(), port), problem);
    }
    return problem.isEmpty();
  }

  @Override
  public void resolve(Address address, NettyLoop loop, Consumer<List<InetSocketAddress>> places) {
    int port = address.port();
    background.resolve(
        address.host(),
        loop,
        (resolved, problem) -> {
          advertiseRouteTo(resolved, port);
          if (!problem.isEmpty()) {
            shared.failedVisits().failed(address, problem);
          }
          places.accept(
              resolved.stream()
                  .filter(host -> isAnother(host, port))
                  .map(host -> new InetSocketAddress(host, port))
                  .toList());
        });
  }

  @Override
  public void dial(
      Address to, int attempt, NettyLoop loop, DialedConnection connection, Failed failed) {
    background.resolve(
        to.host(),
        loop,
        (resolved, problem) -> {
          InetAddress host = resolved.isEmpty() ? null : resolved.get(attempt % resolved.size());
          // A peer may have guessed the address of its bridge, which this machine has too.
          if (host != null && advertised.isProvisional() && !LocalAddressFinder.isOwn(host)) {
            advertiseRouteTo(List.of(host), to.port());
          }
          String trouble = host == null ? problem : shared.options().security().dialProblem(host);
          if (trouble.isEmpty()) {
            connect(new InetSocketAddress(host, to.port()), loop, connection, failed);
          } else {
            failed.failed(trouble, false);
          }
        });
  }

  @Override
  public void connect(InetSocketAddress to, NettyLoop loop, Connection connection, Failed failed) {
    ChannelFuture connected =
        new Bootstrap()
            .group(loop.netty())
            .channel(loops.kind().socket())
            .option(ChannelOption.TCP_NODELAY, true)
            .option(ChannelOption.SO_KEEPALIVE, true)
            .option(
                ChannelOption.CONNECT_TIMEOUT_MILLIS, (int) shared.timeouts().connect().toMillis())
            .handler(
                new ChannelInitializer<>() {
                  @Override
                  protected void initChannel(Channel channel) {
                    ChannelPipeline pipeline = channel.pipeline();
                    tls.addClient(pipeline);
                    pipeline.addLast(connection);
                  }
                })
            .connect(to);
    connected.addListener(done -> {
      if (!done.isSuccess()) {
        Throwable cause = done.cause();
        boolean refused =
            cause instanceof ConnectException && !(cause instanceof ConnectTimeoutException);
        // Without a channel, as when descriptors run out, another thread reports the failure.
        onLoop(loop, () -> failed.failed(String.valueOf(cause.getMessage()), refused));
      }
    });
  }

  private static void onLoop(NettyLoop loop, Runnable task) {
    if (loop.inLoop()) {
      task.run();
    } else {
      loop.execute(task);
    }
  }

  private Channel bind(InetSocketAddress local, AcceptedConnection.Acceptor acceptor) {
    TransportLimits limits = shared.limits();
    ChannelFuture bound =
        new ServerBootstrap()
            .group(loops.group())
            .channel(loops.kind().serverSocket())
            .option(ChannelOption.SO_BACKLOG, BACKLOG)
            .option(ChannelOption.SO_REUSEADDR, true)
            .handler(
                new Admission(
                    limits, shared.metrics(), shared.warnings(), acceptor::reservedConnections))
            .childOption(ChannelOption.TCP_NODELAY, true)
            .childOption(ChannelOption.SO_KEEPALIVE, true)
            .childOption(
                ChannelOption.WRITE_BUFFER_WATER_MARK,
                new WriteBufferWaterMark(limits.lowWaterBytes(), limits.highWaterBytes()))
            .childHandler(
                new ChannelInitializer<>() {
                  @Override
                  protected void initChannel(Channel channel) {
                    ChannelPipeline pipeline = channel.pipeline();
                    tls.addServer(pipeline);
                    pipeline.addLast(new AcceptedConnection(shared, acceptor));
                  }
                })
            .bind(local)
            .awaitUninterruptibly();
    if (!bound.isSuccess()) {
      tls.close();
      Throwable cause = bound.cause();
      throw new IllegalStateException(
          "cannot listen at " + local + ": " + cause.getMessage(), cause);
    }
    return bound.channel();
  }
}
