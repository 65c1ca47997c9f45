package io.quorate.core.transport.tcp;

import io.netty.channel.WriteBufferWaterMark;
import io.netty.util.concurrent.DefaultThreadFactory;
import io.quorate.core.EventLoop;
import io.quorate.core.future.FailureInspector;
import io.quorate.core.lifecycle.Scope;
import io.quorate.core.transport.Address;
import io.quorate.core.transport.Security;
import io.quorate.core.transport.TransportOptions;
import io.quorate.core.transport.Wire;
import java.io.IOException;
import java.net.ConnectException;
import java.net.InetSocketAddress;
import java.nio.channels.ByteChannel;
import java.util.List;
import java.util.Objects;
import java.util.Optional;
import java.util.Set;
import java.util.concurrent.CompletableFuture;
import java.util.concurrent.CopyOnWriteArraySet;
import java.util.concurrent.Future;
import java.util.concurrent.SynchronousQueue;
import java.util.concurrent.ThreadPoolExecutor;
import java.util.concurrent.TimeUnit;
import java.util.function.Consumer;

/** Makes and accepts connections on a user's {@link Wire}. Thread-safe. */
final class WireConnector implements ChannelConnector {
  /** A wire does not name the origins of connections, so all count as one host. */
  private static final InetSocketAddress CALLER =
      SocketAddressConverter.unresolved(new Address("wire", 0));

  private final TcpContext shared;
  private final NettyLoops loops;
  private final TlsContexts tls;
  private final AcceptedConnection.Acceptor acceptor;
  private final Admission admission;
  private final Wire wire;
  private final WireListener listener;
  private final Address address;

  /** At most two threads for each connection. Never shut down, since idle threads end. */
  private final ThreadPoolExecutor threads;

  private final Set<Future<?>> dials = new CopyOnWriteArraySet<>();
  private final Set<WireChannel> channels = new CopyOnWriteArraySet<>();
  private volatile boolean stopped;

  WireConnector(
      TcpContext shared, NettyLoops loops, TlsContexts tls, AcceptedConnection.Acceptor acceptor) {
    this.shared = shared;
    this.loops = loops;
    this.tls = tls;
    this.acceptor = acceptor;
    this.admission =
        new Admission(
            shared.limits(), shared.metrics(), shared.warnings(), acceptor::reservedConnections);
    this.wire = shared.options().wire().orElseThrow();
    try {
      this.listener = listen(shared.options());
      this.address = listener.address();
    } catch (RuntimeException e) {
      tls.close();
      throw e;
    }
    this.threads =
        new ThreadPoolExecutor(
            0,
            Integer.MAX_VALUE,
            5,
            TimeUnit.SECONDS,
            new SynchronousQueue<>(),
            new DefaultThreadFactory("quorate-" + shared.self() + "-wire", true));
    threads.execute(() -> listener.run(this::accepted));
  }

  private WireListener listen(TransportOptions options) {
    if (options.security() instanceof Security.LoopbackOnly && !wire.isLocal()) {
      throw new IllegalArgumentException(
          "wire "
              + wire.getClass().getName()
              + " is not local: configure TLS, or call TransportOptions.insecure()");
    }
    Address given = options.listen();
    Address own = new Address(options.advertise().orElse(given.host()), given.port());
    return new WireListener(wire, own, shared.clock(), shared.random());
  }

  private void accepted(ByteChannel stream) {
    WireChannel channel = channel(stream, CALLER);
    if (admission.admits(channel)) {
      channel
          .config()
          .setWriteBufferWaterMark(
              new WriteBufferWaterMark(
                  shared.limits().lowWaterBytes(), shared.limits().highWaterBytes()));
      tls.addServer(channel.pipeline());
      register(channel, loops.next(), new AcceptedConnection(shared, acceptor));
    }
  }

  private WireChannel channel(ByteChannel stream, InetSocketAddress remote) {
    return new WireChannel(
        Objects.requireNonNull(stream, "the wire's connection"), remote, threads);
  }

  private void register(WireChannel channel, NettyLoop loop, Connection connection) {
    channel.pipeline().addLast(connection);
    channel.closeFuture().addListener(closed -> channels.remove(channel));
    loop.netty().register(channel);
    channels.add(channel);
    if (!channel.isOpen()) {
      channels.remove(channel);
    } else if (stopped) {
      channel.abort();
    }
  }

  @Override
  public void dial(
      Address to, int attempt, NettyLoop loop, DialedConnection connection, Failed failed) {
    connect(SocketAddressConverter.unresolved(to), loop, connection, failed);
  }

  @Override
  public void connect(InetSocketAddress to, NettyLoop loop, Connection connection, Failed failed) {
    CompletableFuture<WireChannel> made = new CompletableFuture<>();
    Future<?> dial = threads.submit(() -> open(to, made));
    dials.add(dial);
    Scope scope = new Scope(loop, shared.clock(), "a connection");
    Runnable expire =
        () -> {
          if (made.completeExceptionally(new IOException("connection timed out"))) {
            threads.execute(() -> dial.cancel(true));
          }
        };
    EventLoop.Timer timer = scope.schedule(shared.timeouts().connect().toNanos(), expire);
    scope.then(
        made,
        (channel, failure) -> {
          timer.cancel();
          dials.remove(dial);
          if (failure == null) {
            tls.addClient(channel.pipeline());
            register(channel, loop, connection);
          } else {
            failed.failed(FailureInspector.reason(failure), failure instanceof ConnectException);
          }
        });
  }

  private void open(InetSocketAddress to, CompletableFuture<WireChannel> made) {
    try {
      ByteChannel stream = wire.connect(SocketAddressConverter.addressOf(to));
      if (!made.complete(channel(stream, to))) {
        WireChannel.release(stream);
      }
    } catch (IOException | RuntimeException | Error e) {
      made.completeExceptionally(e);
    }
  }

  @Override
  public void resolve(Address other, NettyLoop loop, Consumer<List<InetSocketAddress>> places) {
    places.accept(
        other.equals(address) ? List.of() : List.of(SocketAddressConverter.unresolved(other)));
  }

  @Override
  public Address address() {
    return address;
  }

  @Override
  public Address advertised() {
    return address;
  }

  @Override
  public boolean isLocal() {
    return wire.isLocal();
  }

  @Override
  public void stopListening() {
    stopped = true;
    listener.stop();
  }

  @Override
  public Optional<String> whyNotListening() {
    return listener.whyNotListening();
  }

  @Override
  public void close() {
    dials.forEach(dial -> dial.cancel(true));
    channels.forEach(WireChannel::abort);
    threads.setKeepAliveTime(1, TimeUnit.MILLISECONDS);
  }
}
