package io.quorate.inference;

import io.netty.buffer.Unpooled;
import io.netty.channel.ChannelHandlerContext;
import io.netty.channel.ChannelInboundHandlerAdapter;
import io.netty.handler.codec.http.DefaultFullHttpResponse;
import io.netty.handler.codec.http.FullHttpResponse;
import io.netty.handler.codec.http.HttpContent;
import io.netty.handler.codec.http.HttpHeaderNames;
import io.netty.handler.codec.http.HttpObject;
import io.netty.handler.codec.http.HttpRequest;
import io.netty.handler.codec.http.HttpResponseStatus;
import io.netty.handler.codec.http.HttpUtil;
import io.netty.handler.codec.http.HttpVersion;
import io.netty.handler.codec.http.LastHttpContent;
import io.netty.util.ReferenceCountUtil;
import io.quorate.resilience.RealTime;
import java.util.ArrayDeque;
import java.util.Queue;
import java.util.concurrent.Future;
import java.util.concurrent.TimeUnit;
import java.util.function.IntSupplier;
import org.slf4j.Logger;
import org.slf4j.LoggerFactory;

/** Reads the requests of one connection and answers them in order. Owned by its event loop. */
@SuppressWarnings("FutureReturnValueIgnored") // a failed write or close ends in channelInactive
final class HttpConnectionHandler extends ChannelInboundHandlerAdapter {
  /** The event that closes a connection after its current request. */
  static final Object DRAIN = new Object();

  private static final Logger log = LoggerFactory.getLogger(InferenceServer.class);

  private enum State {
    IDLE,
    READING,
    /**
     * A refused request's body is dropped, so that a client that is still sending gets the error.
     */
    DISCARDING,
    COMPUTING,
    WRITING
  }

  private final HttpInferenceRouter router;
  private final InferenceOptions options;
  private final ModelInferenceService<?, ?> service;
  private final IntSupplier openConnections;

  /** Pipelined messages that arrived during a request. Reading pauses while there are any. */
  private final Queue<HttpObject> early = new ArrayDeque<>();

  private ChannelHandlerContext context;
  private Future<?> watch;
  private State state = State.IDLE;
  private long sinceNanos;
  private InferenceHttpExchange exchange;
  private boolean isLast;

  HttpConnectionHandler(
      HttpInferenceRouter router,
      ModelInferenceService<?, ?> service,
      IntSupplier openConnections) {
    this.openConnections = openConnections;
    this.router = router;
    this.options = service.options();
    this.service = service;
  }

  @Override
  public void handlerAdded(ChannelHandlerContext added) {
    context = added;
    enter(State.IDLE);
    long nanos = Math.max(1, options.clientTimeout().toNanos() / 4);
    watch =
        added
            .executor()
            .scheduleAtFixedRate(this::closeIfStalled, nanos, nanos, TimeUnit.NANOSECONDS);
  }

  private void enter(State next) {
    state = next;
    sinceNanos = RealTime.clock().getAsLong();
  }

  private void closeIfStalled() {
    if (state != State.COMPUTING
        && RealTime.clock().getAsLong() - sinceNanos > options.clientTimeout().toNanos()) {
      context.close();
    }
  }

  @Override
  public void channelRead(ChannelHandlerContext ignored, Object message) {
    if (state == State.COMPUTING || state == State.WRITING || !early.isEmpty()) {
      early.add((HttpObject) message);
      context.channel().config().setAutoRead(false);
    } else {
      read((HttpObject) message);
    }
  }

  private void read(HttpObject message) {
    try {
      if (state == State.DISCARDING) {
        if (message instanceof LastHttpContent) {
          closeAfterWrites();
        }
        return;
      }
      if (message.decoderResult().isFailure()) {
        throw StatusException.invalid(
            "invalid HTTP: "
                + StatusException.quote(
                    String.valueOf(message.decoderResult().cause().getMessage())));
      }
      if (message instanceof HttpRequest head) {
        begin(head);
      }
      if (message instanceof HttpContent content) {
        exchange.append(content.content());
      }
      if (message instanceof LastHttpContent) {
        compute(exchange);
      }
    } catch (StatusException e) {
      refuse(e, message instanceof LastHttpContent || message.decoderResult().isFailure());
    } finally {
      ReferenceCountUtil.release(message);
    }
  }

  private void begin(HttpRequest head) {
    enter(State.READING);
    exchange = new InferenceHttpExchange(head, service);
    isLast |= !HttpUtil.isKeepAlive(head);
    long bodyBytes = HttpUtil.getContentLength(head, 0L);
    exchange.requireSize(bodyBytes);
    router.requireRoom(exchange, bodyBytes, openConnections.getAsInt());
    if (HttpUtil.is100ContinueExpected(head)) {
      context.writeAndFlush(
          new DefaultFullHttpResponse(HttpVersion.HTTP_1_1, HttpResponseStatus.CONTINUE));
    }
  }

  private void refuse(StatusException reason, boolean isComplete) {
    isLast = true;
    InferenceHttpResponse reply =
        exchange == null ? InferenceHttpResponse.of(reason) : router.failed(exchange, reason);
    release();
    enter(State.DISCARDING);
    context.writeAndFlush(response(reply));
    if (isComplete) {
      closeAfterWrites();
    }
  }

  private void closeAfterWrites() {
    context.writeAndFlush(Unpooled.EMPTY_BUFFER).addListener(written -> context.close());
  }

  private void compute(InferenceHttpExchange current) {
    enter(State.COMPUTING);
    router
        .answer(current, context.executor())
        .thenAccept(reply -> {
          if (context.executor().inEventLoop()) {
            write(reply);
          } else if (context.channel().isActive()) {
            context.executor().execute(() -> write(reply));
          }
        });
  }

  private void write(InferenceHttpResponse reply) {
    if (!context.channel().isActive()) {
      return;
    }
    enter(State.WRITING);
    // A balancer of connections moves a client only when it reconnects. Closing the connection
    // later, while it is idle, would race with the client's next request.
    isLast |= service.isDraining() && early.isEmpty();
    // Refused clients must not keep the spare connections.
    isLast |=
        reply.status() == 503
            && openConnections.getAsInt() > ModelAdmissionLimiter.SHARED_CONNECTIONS;
    context
        .writeAndFlush(response(reply))
        .addListener(written -> {
          release();
          if (isLast || !written.isSuccess()) {
            context.close();
            return;
          }
          enter(State.IDLE);
          if (!early.isEmpty()) {
            context.executor().execute(this::readEarly);
          }
        });
  }

  private void readEarly() {
    while (!early.isEmpty() && state != State.COMPUTING && state != State.WRITING) {
      read(early.remove());
    }
    if (early.isEmpty()) {
      context.channel().config().setAutoRead(true);
    }
  }

  private FullHttpResponse response(InferenceHttpResponse reply) {
    InferenceHttpBody body = reply.body();
    FullHttpResponse response =
        new DefaultFullHttpResponse(
            HttpVersion.HTTP_1_1,
            HttpResponseStatus.valueOf(reply.status()),
            Unpooled.wrappedBuffer(body.bytes(), 0, body.length()));
    response
        .headers()
        .set(HttpHeaderNames.CONTENT_TYPE, reply.contentType())
        .setInt(HttpHeaderNames.CONTENT_LENGTH, body.length());
    if (body.jsonLength() >= 0) {
      response.headers().setInt(InferenceHttpBody.JSON_LENGTH, body.jsonLength());
    }
    reply
        .encoding()
        .ifPresent(encoding -> response.headers().set(HttpHeaderNames.CONTENT_ENCODING, encoding));
    if (isLast) {
      response.headers().set(HttpHeaderNames.CONNECTION, "close");
    } else if (!exchange.head.protocolVersion().isKeepAliveDefault()) {
      response.headers().set(HttpHeaderNames.CONNECTION, "keep-alive");
    }
    return response;
  }

  private void release() {
    if (exchange != null) {
      exchange.call.release();
      exchange = null;
    }
  }

  @Override
  public void userEventTriggered(ChannelHandlerContext ignored, Object event) {
    if (event == DRAIN) {
      isLast = true;
      if (state == State.IDLE || state == State.DISCARDING) {
        context.close();
      }
    }
  }

  @Override
  public void exceptionCaught(ChannelHandlerContext ignored, Throwable failure) {
    if (failure instanceof Error) {
      log.warn("connection closed client={}", context.channel().remoteAddress(), failure);
    } else {
      log.debug("connection closed client={}", context.channel().remoteAddress(), failure);
    }
    context.close();
  }

  @Override
  public void handlerRemoved(ChannelHandlerContext ignored) {
    watch.cancel(false);
    isLast = true;
    release();
    early.forEach(ReferenceCountUtil::release);
    early.clear();
  }
}
