package io.quorate.geodns;

import io.netty.channel.ChannelHandlerContext;
import io.netty.channel.SimpleChannelInboundHandler;
import io.netty.handler.codec.dns.DatagramDnsQuery;
import io.netty.handler.codec.dns.DatagramDnsResponse;
import org.slf4j.Logger;
import org.slf4j.LoggerFactory;

/** Answers queries that arrive as datagrams. */
final class UdpQueryHandler extends SimpleChannelInboundHandler<DatagramDnsQuery> {
  private static final Logger log = LoggerFactory.getLogger(UdpQueryHandler.class);

  private final DnsResponder responder;

  UdpQueryHandler(DnsResponder responder) {
    this.responder = responder;
  }

  @Override
  protected void channelRead0(ChannelHandlerContext context, DatagramDnsQuery query) {
    if (!context.channel().isWritable()) {
      return; // the network is congested: the client will ask again
    }
    DatagramDnsResponse response =
        new DatagramDnsResponse(query.recipient(), query.sender(), query.id(), query.opCode());
    responder.answer(query, response, query.sender().getAddress(), true);
    context.writeAndFlush(response, context.voidPromise());
  }

  /** Concerns one packet, or one answer that could not be sent: the others are still handled. */
  @Override
  public void exceptionCaught(ChannelHandlerContext context, Throwable cause) {
    log.debug("packet dropped", cause);
  }
}
