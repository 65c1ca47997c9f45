package io.quorate.examples.inference;

import io.netty.bootstrap.ServerBootstrap;
import io.netty.buffer.Unpooled;
import io.netty.channel.Channel;
import io.netty.channel.ChannelHandlerContext;
import io.netty.channel.ChannelInitializer;
import io.netty.channel.EventLoopGroup;
import io.netty.channel.MultiThreadIoEventLoopGroup;
import io.netty.channel.SimpleChannelInboundHandler;
import io.netty.channel.nio.NioIoHandler;
import io.netty.channel.socket.nio.NioServerSocketChannel;
import io.netty.handler.codec.http.DefaultFullHttpResponse;
import io.netty.handler.codec.http.FullHttpResponse;
import io.netty.handler.codec.http.HttpObject;
import io.netty.handler.codec.http.HttpResponseStatus;
import io.netty.handler.codec.http.HttpServerCodec;
import io.netty.handler.codec.http.HttpUtil;
import io.netty.handler.codec.http.HttpVersion;
import io.netty.handler.codec.http.LastHttpContent;
import java.io.IOException;
import java.io.OutputStream;
import java.net.InetAddress;
import java.net.InetSocketAddress;
import java.nio.charset.StandardCharsets;

/**
 * Discards the body of each HTTP request, and sends a fixed answer. Its CPU time is the cost of
 * sockets and HTTP, which any server on Netty pays in addition to its model.
 */
public final class FixedAnswerServer {
  private static final byte[] ANSWER =
      ("{\"outputs\":[{\"name\":\"y\",\"shape\":[1,10],\"datatype\":\"FP32\",\"data\":["
              + "0.12345678,".repeat(9)
              + "0.12345678]}]}")
          .getBytes(StandardCharsets.US_ASCII);

  private static final class Handler extends SimpleChannelInboundHandler<HttpObject> {
    @Override
    protected void channelRead0(ChannelHandlerContext context, HttpObject part) {
      if (part instanceof LastHttpContent) {
        FullHttpResponse response =
            new DefaultFullHttpResponse(
                HttpVersion.HTTP_1_1, HttpResponseStatus.OK, Unpooled.wrappedBuffer(ANSWER));
        HttpUtil.setContentLength(response, ANSWER.length);
        var unused = context.writeAndFlush(response, context.voidPromise());
      }
    }
  }

  private FixedAnswerServer() {}

  /** Prints the port once it listens, and serves until the standard input ends. */
  public static void main(String[] arguments) throws IOException {
    EventLoopGroup loop = new MultiThreadIoEventLoopGroup(1, NioIoHandler.newFactory());
    try {
      Channel port =
          new ServerBootstrap()
              .group(loop)
              .channel(NioServerSocketChannel.class)
              .childHandler(
                  new ChannelInitializer<Channel>() {
                    @Override
                    protected void initChannel(Channel channel) {
                      channel.pipeline().addLast(new HttpServerCodec(), new Handler());
                    }
                  })
              .bind(InetAddress.getLoopbackAddress(), 0)
              .syncUninterruptibly()
              .channel();
      System.out.println(((InetSocketAddress) port.localAddress()).getPort());
      System.in.transferTo(OutputStream.nullOutputStream());
    } finally {
      loop.shutdownGracefully().syncUninterruptibly();
    }
  }
}
