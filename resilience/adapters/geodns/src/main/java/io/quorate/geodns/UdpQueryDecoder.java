package io.quorate.geodns;

import io.netty.buffer.ByteBuf;
import io.netty.channel.ChannelHandlerContext;
import io.netty.channel.socket.DatagramPacket;
import io.netty.handler.codec.dns.DatagramDnsQueryDecoder;
import io.netty.handler.codec.dns.DnsResponseCode;
import java.util.List;

/** Decodes queries, and answers FORMERR to those that cannot be decoded. */
final class UdpQueryDecoder extends DatagramDnsQueryDecoder {
  private static final int HEADER_BYTES = 12;
  private static final int RESPONSE = 0x8000;
  private static final int KEPT = 0x7900; // operation and "recursion desired"

  UdpQueryDecoder() {
    super(new DnsRecordCodec());
  }

  @Override
  protected void decode(ChannelHandlerContext context, DatagramPacket packet, List<Object> out) {
    ByteBuf content = packet.content();
    int start = content.readerIndex();
    int length = content.readableBytes();
    try {
      super.decode(context, packet, out);
    } catch (Exception e) {
      // Never answers a response: two servers would answer each other without end.
      if (length >= HEADER_BYTES && (content.getUnsignedShort(start + 2) & RESPONSE) == 0) {
        int flags = content.getUnsignedShort(start + 2) & KEPT;
        ByteBuf refusal = context.alloc().buffer(HEADER_BYTES);
        refusal.writeShort(content.getUnsignedShort(start));
        refusal.writeShort(RESPONSE | flags | DnsResponseCode.FORMERR.intValue());
        refusal.writeZero(HEADER_BYTES - 4);
        context.writeAndFlush(new DatagramPacket(refusal, packet.sender()), context.voidPromise());
      }
    }
  }
}
