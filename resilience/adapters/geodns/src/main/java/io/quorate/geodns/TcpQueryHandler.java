package io.quorate.geodns;

import io.netty.channel.ChannelHandlerContext;
import io.netty.channel.SimpleChannelInboundHandler;
import io.netty.handler.codec.dns.DefaultDnsResponse;
import io.netty.handler.codec.dns.DnsQuery;
import io.netty.handler.codec.dns.DnsResponse;
import java.net.InetSocketAddress;
import java.util.concurrent.Future;
import java.util.concurrent.TimeUnit;
import java.util.concurrent.atomic.AtomicInteger;
import org.slf4j.Logger;
import org.slf4j.LoggerFactory;

/** Answers the queries of one connection, and closes it when it is idle or sends malformed data. */
final class TcpQueryHandler extends SimpleChannelInboundHandler<DnsQuery> {
  static final int MAX_CLIENTS = 1000;
  private static final int IDLE_SECONDS = 10;

  private static final Logger log = LoggerFactory.getLogger(TcpQueryHandler.class);

  private final DnsResponder responder;

  /** Open connections of all clients. */
  private final AtomicInteger clients;

  private boolean hasAsked;
  private Future<?> idleness;

  TcpQueryHandler(DnsResponder responder, AtomicInteger clients) {
    this.responder = responder;
    this.clients = clients;
  }

  @Override
  public void channelActive(ChannelHandlerContext context) {
    idleness =
        context
            .executor()
            .scheduleWithFixedDelay(
                () -> closeIfIdle(context), IDLE_SECONDS, IDLE_SECONDS, TimeUnit.SECONDS);
    if (clients.incrementAndGet() > MAX_CLIENTS) {
      context.close();
    }
  }

  private void closeIfIdle(ChannelHandlerContext context) {
    if (!hasAsked) {
      context.close();
    }
    hasAsked = false;
  }

  @Override
  public void channelInactive(ChannelHandlerContext context) {
    idleness.cancel(false);
    clients.decrementAndGet();
  }

  @Override
  protected void channelRead0(ChannelHandlerContext context, DnsQuery query) {
    hasAsked = true;
    DnsResponse response = new DefaultDnsResponse(query.id(), query.opCode());
    InetSocketAddress sender = (InetSocketAddress) context.channel().remoteAddress();
    responder.answer(query, response, sender.getAddress(), false);
    context.writeAndFlush(response, context.voidPromise());
  }

  /** Reads no more questions from a client that does not read its answers. */
  @Override
  public void channelWritabilityChanged(ChannelHandlerContext context) {
    context.channel().config().setAutoRead(context.channel().isWritable());
  }

  @Override
  public void exceptionCaught(ChannelHandlerContext context, Throwable cause) {
    log.debug("connection dropped remote={}", context.channel().remoteAddress(), cause);
    context.close();
  }
}
