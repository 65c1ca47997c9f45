package io.quorate.core.transport.tcp;

import io.netty.bootstrap.Bootstrap;
import io.netty.buffer.ByteBuf;
import io.netty.channel.Channel;
import io.netty.channel.ChannelFuture;
import io.netty.channel.ChannelHandlerContext;
import io.netty.channel.ChannelOption;
import io.netty.channel.FixedRecvByteBufAllocator;
import io.netty.channel.RecvByteBufAllocator;
import io.netty.channel.SimpleChannelInboundHandler;
import io.netty.channel.socket.DatagramPacket;
import io.quorate.core.EventLoop;
import io.quorate.core.transport.Address;
import io.quorate.core.transport.Datagrams;
import io.quorate.core.transport.Security;
import io.quorate.core.transport.rpc.DatagramRules;
import java.net.InetAddress;
import java.net.InetSocketAddress;
import java.util.Set;
import java.util.concurrent.ConcurrentHashMap;
import java.util.concurrent.RejectedExecutionException;
import java.util.concurrent.TimeUnit;
import java.util.concurrent.atomic.AtomicInteger;

/** Datagrams over UDP. What finds no room, on the way out or in, is dropped. Thread-safe. */
public final class UdpDatagrams implements Datagrams {
  /** Datagrams that may wait for one receiver; more are dropped. */
  private static final int MAX_WAITING = 4_096;

  /** Attempts to bind the port of a socket that has just been closed, a millisecond apart. */
  private static final int MAX_REBINDS = 100;

  /** By the name that Netty 4.1 knows, too. */
  @SuppressWarnings("deprecation")
  private static final ChannelOption<RecvByteBufAllocator> RECEIVE_BUFFERS =
      ChannelOption.RCVBUF_ALLOCATOR;

  private final NettyLoops loops;
  private final TransportBackgroundExecutor background;
  private final Security security;
  private final Set<UdpSocket> open = ConcurrentHashMap.newKeySet();
  private volatile boolean closed;

  /** The socket that was closed last, which may still have its port; null if there is none. */
  private volatile UdpSocket closedLast;

  public UdpDatagrams(NettyLoops loops, TransportBackgroundExecutor background, Security security) {
    this.loops = loops;
    this.background = background;
    this.security = security;
  }

  @Override
  public Socket bind(Address local, EventLoop loop, Receiver receiver) {
    if (closed) {
      throw new IllegalStateException("datagrams are closed");
    }
    InetAddress host = background.resolveNow(local.host());
    security.checkListen(local, host);
    NettyLoop socketLoop = loop instanceof NettyLoop own ? own : loops.next();
    UdpSocket socket = new UdpSocket(socketLoop, loop, receiver);
    Bootstrap bootstrap =
        new Bootstrap()
            .group(socketLoop.netty())
            .channel(loops.kind().datagram())
            .option(RECEIVE_BUFFERS, new FixedRecvByteBufAllocator(MAX_PAYLOAD_BYTES + 1))
            .localAddress(host, local.port());
    ChannelFuture bound = bootstrap.handler(socket.handler()).bind().awaitUninterruptibly();
    UdpSocket former = closedLast;
    boolean wasOurs = former != null && former.address.port() == local.port();
    for (int i = 0; wasOurs && !bound.isSuccess() && i < MAX_REBINDS; i++) {
      former.awaitTurn();
      bound = bootstrap.handler(socket.handler()).bind().awaitUninterruptibly();
    }
    if (!bound.isSuccess()) {
      Throwable cause = bound.cause();
      throw new IllegalStateException("cannot bind " + local + ": " + cause.getMessage(), cause);
    }
    socket.bound(bound.channel(), local.host());
    open.add(socket);
    if (closed) {
      socket.close();
    }
    return socket;
  }

  public void close() {
    closed = true;
    open.forEach(UdpSocket::close);
  }

  private final class UdpSocket implements Socket {
    private final NettyLoop socketLoop;
    private final EventLoop loop;
    private final Receiver receiver;
    private final AtomicInteger waiting = new AtomicInteger();
    private volatile Channel channel;
    private volatile Address address;

    private UdpSocket(NettyLoop socketLoop, EventLoop loop, Receiver receiver) {
      this.socketLoop = socketLoop;
      this.loop = loop;
      this.receiver = receiver;
    }

    private void bound(Channel channel, String host) {
      this.channel = channel;
      this.address = new Address(host, ((InetSocketAddress) channel.localAddress()).getPort());
    }

    private SimpleChannelInboundHandler<DatagramPacket> handler() {
      return new SimpleChannelInboundHandler<>() {
        @Override
        protected void channelRead0(ChannelHandlerContext context, DatagramPacket packet) {
          receive(packet);
        }

        @Override
        public void exceptionCaught(ChannelHandlerContext context, Throwable cause) {
          // Such as "port unreachable" for an earlier datagram: it is lost, as datagrams may be.
          NettyLoops.log.debug("datagram lost", cause);
        }
      };
    }

    private void receive(DatagramPacket packet) {
      ByteBuf content = packet.content();
      if (content.readableBytes() > MAX_PAYLOAD_BYTES) {
        return;
      }
      byte[] payload = new byte[content.readableBytes()];
      content.readBytes(payload);
      InetSocketAddress sender = packet.sender();
      Address from = new Address(sender.getAddress().getHostAddress(), sender.getPort());
      if (loop.inLoop()) {
        DatagramRules.deliver(receiver, from, payload);
        return;
      }
      if (waiting.incrementAndGet() > MAX_WAITING) {
        waiting.decrementAndGet();
        return;
      }
      try {
        loop.execute(
            () -> {
              waiting.decrementAndGet();
              DatagramRules.deliver(receiver, from, payload);
            });
      } catch (RejectedExecutionException e) {
        // The receiver's loop has ended: the datagram is lost, as datagrams may be.
        waiting.decrementAndGet();
      }
    }

    @Override
    public Address address() {
      return address;
    }

    @Override
    public void send(Address to, byte[] payload) {
      DatagramRules.requireSmall(payload);
      background.resolve(
          to.host(),
          socketLoop,
          (resolved, problem) -> {
            for (InetAddress each : resolved) {
              if (security.dialProblem(each).isEmpty()) {
                write(new InetSocketAddress(each, to.port()), payload);
              }
            }
          });
    }

    private void write(InetSocketAddress to, byte[] payload) {
      Channel sender = channel;
      if (!sender.isWritable()) {
        return;
      }
      ByteBuf content = sender.alloc().directBuffer(payload.length).writeBytes(payload);
      sender.writeAndFlush(new DatagramPacket(content, to), sender.voidPromise());
    }

    @Override
    public void close() {
      if (open.remove(this)) {
        closedLast = this;
        channel.close();
      }
    }

    /** NIO releases the port of a closed channel only in a later turn of its loop. */
    private void awaitTurn() {
      channel.eventLoop().schedule(() -> {}, 1, TimeUnit.MILLISECONDS).awaitUninterruptibly();
    }
  }
}
