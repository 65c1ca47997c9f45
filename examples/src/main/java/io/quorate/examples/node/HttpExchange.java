package io.quorate.examples.node;

import io.netty.buffer.ByteBuf;
import io.netty.channel.ChannelHandlerContext;
import io.netty.channel.SimpleChannelInboundHandler;
import io.netty.channel.socket.ChannelInputShutdownEvent;
import io.netty.handler.codec.http.DefaultFullHttpResponse;
import io.netty.handler.codec.http.HttpContent;
import io.netty.handler.codec.http.HttpObject;
import io.netty.handler.codec.http.HttpResponseStatus;
import io.netty.handler.codec.http.HttpUtil;
import io.netty.handler.codec.http.HttpVersion;
import io.netty.handler.codec.http.LastHttpContent;
import io.netty.handler.codec.http.TooLongHttpHeaderException;
import io.netty.handler.codec.http.TooLongHttpLineException;
import io.netty.handler.timeout.IdleStateEvent;
import java.io.ByteArrayOutputStream;
import java.io.IOException;
import java.util.ArrayDeque;
import java.util.Deque;
import java.util.concurrent.TimeUnit;
import org.slf4j.Logger;
import org.slf4j.LoggerFactory;

/**
 * The requests of one connection, answered one after the other. A request is read to its end before
 * it is answered, up to {@link #MAX_DRAINED_BYTES}: otherwise a client that is still sending would
 * see a reset instead of the answer. Owned by its event loop.
 */
final class HttpExchange extends SimpleChannelInboundHandler<HttpObject> {
  static final int SILENCE_SECONDS = 15;

  private static final Logger log = LoggerFactory.getLogger(HttpExchange.class);

  /** Time for the next request, from the end of the last one to the end of its headers. */
  private static final long IDLE_NANOS = TimeUnit.MINUTES.toNanos(2);

  private static final long MAX_DRAINED_BYTES = 32L << 20;
  private static final long FIRST_BODY_BYTES = 64 << 10;
  private static final long REQUEST_NANOS = TimeUnit.SECONDS.toNanos(60);

  /** Limit for pipelined requests; the connection is not read while more wait. */
  private static final int MAX_AHEAD = 16;

  private final HttpServer server;
  private final int maxBodyBytes;
  private final Deque<HttpRequest> ahead = new ArrayDeque<>();

  /**
   * Bytes of the budget reserved for the requests of this connection, including the arriving one.
   */
  private long reservedBytes;

  /** The request that is arriving, or null. */
  private io.netty.handler.codec.http.HttpRequest head;

  private ByteArrayOutputStream body;
  private long bodyBytes;
  private long beganNanos = System.nanoTime();
  private boolean answering;
  private boolean clientIsDone;

  /**
   * The last answer before the connection is closed, because the rest cannot be parsed; or null.
   */
  private HttpReply lastReply;

  HttpExchange(HttpServer server, int maxBodyBytes) {
    this.server = server;
    this.maxBodyBytes = maxBodyBytes;
  }

  @Override
  protected void channelRead0(ChannelHandlerContext context, HttpObject part) {
    if (lastReply != null) {
      return;
    }
    if (part.decoderResult().isFailure()) {
      refuse(context, part.decoderResult().cause());
      return;
    }
    if (part instanceof io.netty.handler.codec.http.HttpRequest request) {
      begin(context, request);
    }
    if (part instanceof HttpContent content && head != null) {
      take(context, content);
    }
  }

  private void begin(
      ChannelHandlerContext context, io.netty.handler.codec.http.HttpRequest request) {
    HttpVersion version = request.protocolVersion();
    if (version.majorVersion() != 1) {
      end(context, HttpReply.text(505, "version must be HTTP/1.1"));
      return;
    }
    server.busy(context.channel());
    long expectedBytes = expectedBytes(request);
    if (!server.bodies().tryTake(expectedBytes)) {
      end(
          context,
          HttpReply.text(
                  503,
                  "no memory for a body of "
                      + expectedBytes
                      + " bytes: other requests use "
                      + server.bodies())
              .with("Quorate-Outcome", "refused"));
      return;
    }
    reservedBytes += expectedBytes;
    head = request;
    body = new ByteArrayOutputStream((int) Math.min(expectedBytes, FIRST_BODY_BYTES));
    bodyBytes = 0;
    beganNanos = System.nanoTime();
    if (HttpUtil.is100ContinueExpected(request)) {
      context.writeAndFlush(
          new DefaultFullHttpResponse(HttpVersion.HTTP_1_1, HttpResponseStatus.CONTINUE));
    }
  }

  /** The part of the body that will be stored, in bytes. */
  private long expectedBytes(io.netty.handler.codec.http.HttpRequest request) {
    long announced =
        HttpUtil.isTransferEncodingChunked(request)
            ? maxBodyBytes
            : HttpUtil.getContentLength(request, 0L);
    return Math.min(announced, maxBodyBytes);
  }

  private void take(ChannelHandlerContext context, HttpContent content) {
    ByteBuf bytes = content.content();
    bodyBytes += bytes.readableBytes();
    if (bodyBytes > MAX_DRAINED_BYTES) {
      end(
          context,
          HttpReply.text(
              413,
              "body must be at most " + maxBodyBytes + " bytes, is over " + MAX_DRAINED_BYTES));
      return;
    }
    if (bodyBytes <= maxBodyBytes) {
      copy(bytes);
    }
    if (content instanceof LastHttpContent) {
      HttpRequest whole = HttpRequest.of(head, body.toByteArray(), bodyBytes > maxBodyBytes);
      head = null;
      body = null;
      ahead.addLast(whole);
      context.channel().config().setAutoRead(ahead.size() < MAX_AHEAD);
      answerNext(context);
    }
  }

  private void copy(ByteBuf bytes) {
    try {
      bytes.readBytes(body, bytes.readableBytes());
    } catch (IOException e) {
      throw new AssertionError("an array has no I/O", e);
    }
  }

  private void answerNext(ChannelHandlerContext context) {
    if (answering) {
      return;
    }
    if (ahead.isEmpty()) {
      endIfAsked(context);
      return;
    }
    answering = true;
    HttpRequest request = ahead.removeFirst();
    server
        .answer(request)
        .whenComplete((reply, failure) -> {
          if (failure != null) {
            log.error("request failed without an answer path={}", request.path(), failure);
          }
          HttpReply said = failure == null ? reply : HttpReply.text(500, "internal error");
          context.executor().execute(() -> answer(context, request, said));
        });
  }

  private void answer(ChannelHandlerContext context, HttpRequest request, HttpReply reply) {
    boolean last = server.isClosing() || clientIsDone && ahead.isEmpty();
    // Sent only on request: otherwise clients of HTTP/1.0 wait for the end of the connection.
    boolean asked = !last && request.asksToKeepAlive();
    HttpReply whole = asked ? reply.with("Connection", "keep-alive") : reply;
    context
        .writeAndFlush(whole.response(last))
        .addListener(written -> {
          server.answered();
          answering = false;
          if (head == null && ahead.isEmpty()) {
            giveBackAll();
            beganNanos = System.nanoTime();
            server.idle(context.channel());
          }
          context.channel().config().setAutoRead(true);
          answerNext(context);
        });
  }

  private void refuse(ChannelHandlerContext context, Throwable cause) {
    if (cause instanceof TooLongHttpLineException) {
      end(context, HttpReply.text(414, "the target is too long: " + cause.getMessage()));
    } else if (cause instanceof TooLongHttpHeaderException) {
      end(context, HttpReply.text(431, "the headers are too long: " + cause.getMessage()));
    } else {
      end(context, HttpReply.text(400, "not HTTP/1.1: " + cause.getMessage()));
    }
  }

  /** Stops reading requests; {@code reply} is sent after the pending answers. */
  private void end(ChannelHandlerContext context, HttpReply reply) {
    lastReply = reply;
    head = null;
    body = null;
    answerNext(context);
  }

  /** Continues to read for a moment after the last answer: otherwise a reset could destroy it. */
  private void endIfAsked(ChannelHandlerContext context) {
    if (lastReply == null) {
      return;
    }
    answering = true;
    ClosingResponse.send(context, lastReply);
  }

  private void giveBackAll() {
    server.bodies().giveBack(reservedBytes);
    reservedBytes = 0;
  }

  @Override
  public void handlerAdded(ChannelHandlerContext context) {
    watch(context);
  }

  /** Ends requests that take too long, even if a byte arrives now and then. */
  private void watch(ChannelHandlerContext context) {
    long tookNanos = System.nanoTime() - beganNanos;
    if (server.isIdle(context.channel()) && tookNanos > IDLE_NANOS) {
      context.close();
      return;
    }
    if (head != null && tookNanos > REQUEST_NANOS) {
      end(
          context,
          HttpReply.text(
              408,
              "the body must arrive within "
                  + TimeUnit.NANOSECONDS.toSeconds(REQUEST_NANOS)
                  + " s, there are "
                  + bodyBytes
                  + " bytes"));
    }
    context.executor().schedule(() -> watchIfOpen(context), SILENCE_SECONDS, TimeUnit.SECONDS);
  }

  private void watchIfOpen(ChannelHandlerContext context) {
    if (context.channel().isOpen()) {
      watch(context);
    }
  }

  @Override
  public void channelInactive(ChannelHandlerContext context) {
    giveBackAll();
    context.fireChannelInactive();
  }

  @Override
  public void userEventTriggered(ChannelHandlerContext context, Object event) {
    if (event instanceof IdleStateEvent) {
      if (!answering && head != null) {
        context.close();
      }
    } else if (event instanceof ChannelInputShutdownEvent) {
      clientIsDone = true;
      if (!answering && ahead.isEmpty()) {
        context.close();
      }
    }
  }

  @Override
  public void exceptionCaught(ChannelHandlerContext context, Throwable cause) {
    log.debug("client disconnected", cause);
    context.close();
  }
}
