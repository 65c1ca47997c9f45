package io.quorate.examples.node;

import io.netty.channel.ChannelHandlerContext;
import io.netty.channel.socket.SocketChannel;
import io.netty.handler.codec.http.HttpServerKeepAliveHandler;
import java.util.concurrent.TimeUnit;

/**
 * Ends a connection with an answer, even if the client is still sending. If the connection were
 * closed at once, it would be reset, and the client might never see the answer.
 */
final class ClosingResponse {
  private static final long LINGER_SECONDS = 2;

  private ClosingResponse() {}

  /** Sends {@code reply}. The caller discards all further input. */
  static void send(ChannelHandlerContext context, HttpReply reply) {
    context.channel().config().setAutoRead(true);
    // Bypasses the keep-alive handler, which would close the connection at once.
    context
        .pipeline()
        .context(HttpServerKeepAliveHandler.class)
        .writeAndFlush(reply.response(true))
        .addListener(written -> {
          ((SocketChannel) context.channel()).shutdownOutput();
          context.executor().schedule(() -> context.close(), LINGER_SECONDS, TimeUnit.SECONDS);
        });
  }
}
