package io.quorate.examples.node;

import io.netty.buffer.Unpooled;
import io.netty.channel.ChannelFuture;
import io.netty.channel.ChannelHandlerContext;
import io.netty.channel.ChannelInboundHandlerAdapter;
import io.netty.channel.socket.ChannelInputShutdownEvent;
import io.netty.handler.codec.http.DefaultFullHttpResponse;
import io.netty.handler.codec.http.DefaultHttpContent;
import io.netty.handler.codec.http.DefaultHttpResponse;
import io.netty.handler.codec.http.HttpContent;
import io.netty.handler.codec.http.HttpHeaderNames;
import io.netty.handler.codec.http.HttpHeaderValues;
import io.netty.handler.codec.http.HttpRequest;
import io.netty.handler.codec.http.HttpResponse;
import io.netty.handler.codec.http.HttpResponseStatus;
import io.netty.handler.codec.http.HttpUtil;
import io.netty.handler.codec.http.HttpVersion;
import io.netty.handler.codec.http.LastHttpContent;
import io.netty.handler.timeout.IdleStateEvent;
import io.netty.util.ReferenceCountUtil;
import java.io.BufferedOutputStream;
import java.io.IOException;
import java.io.OutputStream;
import java.io.UncheckedIOException;
import java.util.Map;
import java.util.concurrent.CompletableFuture;
import java.util.function.Supplier;

/**
 * {@code /backup/STORE}: GET sends all keys of a store, however many, and PUT restores them. Such a
 * request is the last one of its connection; all others are passed to the next handler. An aborted
 * transfer has no regular end, so clients detect it.
 */
final class BackupExchange extends ChannelInboundHandlerAdapter {
  private static final String PATH = "/backup/";
  private static final int CHUNK_BYTES = 64 << 10;

  /** Idle periods of an upload before it is aborted: a minute in total. */
  private static final int MAX_SILENCES = 4;

  private final Map<String, StoreBackupAccess> stores;
  private final HttpServer server;
  private boolean busy;
  private int silences;
  private ArrivingBody body;

  BackupExchange(Map<String, StoreBackupAccess> stores, HttpServer server) {
    this.stores = stores;
    this.server = server;
  }

  @Override
  public void channelRead(ChannelHandlerContext context, Object part) {
    if (!busy && !(part instanceof HttpRequest head && head.uri().startsWith(PATH))) {
      context.fireChannelRead(part);
      return;
    }
    try {
      if (part instanceof HttpRequest head) {
        busy = true;
        server.busy(context.channel());
        begin(context, head);
      }
      silences = 0;
      if (part instanceof HttpContent content && body != null) {
        body.add(content.content());
        if (part instanceof LastHttpContent) {
          body.end();
        }
      }
    } finally {
      ReferenceCountUtil.release(part);
    }
  }

  private void begin(ChannelHandlerContext context, HttpRequest head) {
    StoreBackupAccess store = stores.get(head.uri().substring(PATH.length()));
    String method = head.method().name();
    if (store == null) {
      answer(context, HttpReply.text(404, "no such store; available: " + stores.keySet()));
    } else if (method.equals("GET")) {
      send(context, store, head.protocolVersion().equals(HttpVersion.HTTP_1_1));
    } else if (method.equals("PUT")) {
      if (HttpUtil.is100ContinueExpected(head)) {
        context.writeAndFlush(
            new DefaultFullHttpResponse(HttpVersion.HTTP_1_1, HttpResponseStatus.CONTINUE));
      }
      body = new ArrivingBody(context.channel());
      inThread(() -> store.restore(body))
          .whenComplete((keys, failure) ->
              context.executor().execute(() -> endUpload(context, result(keys, failure))));
    } else {
      answer(context, HttpReply.text(405, "method must be GET, PUT").with("Allow", "GET, PUT"));
    }
  }

  private static HttpReply result(Long keys, Throwable failure) {
    return failure == null
        ? HttpReply.text(200, keys + " keys")
        : HttpReply.text(503, "some keys may have been written: " + failure.getMessage());
  }

  private void endUpload(ChannelHandlerContext context, HttpReply reply) {
    body = null;
    ClosingResponse.send(context, reply);
  }

  private void send(ChannelHandlerContext context, StoreBackupAccess store, boolean chunked) {
    StreamedAnswer answer = new StreamedAnswer(context, chunked);
    BufferedOutputStream out = new BufferedOutputStream(answer, CHUNK_BYTES);
    inThread(() ->
            store
                .backup(out)
                .thenAccept(keys -> {
                  try {
                    out.flush();
                  } catch (IOException e) {
                    throw new UncheckedIOException(e);
                  }
                }))
        .whenComplete((done, failure) -> {
          if (failure == null) {
            context.writeAndFlush(LastHttpContent.EMPTY_LAST_CONTENT);
          } else if (answer.begun) {
            context.close();
          } else {
            answer(context, HttpReply.text(503, failure.getMessage()));
          }
        });
  }

  /** Streams block, so neither the connection's loop nor the store's can be used. */
  private static <T> CompletableFuture<T> inThread(Supplier<CompletableFuture<T>> work) {
    CompletableFuture<CompletableFuture<T>> begun = new CompletableFuture<>();
    Thread thread = new Thread(() -> begun.completeAsync(work, Runnable::run), "backup");
    thread.setDaemon(true);
    thread.start();
    return begun.thenCompose(result -> result);
  }

  private static void answer(ChannelHandlerContext context, HttpReply reply) {
    ClosingResponse.send(context, reply);
  }

  /** A client may be idle while keys are read or written, but not while its upload is awaited. */
  @Override
  public void userEventTriggered(ChannelHandlerContext context, Object event) {
    if (!busy) {
      context.fireUserEventTriggered(event);
    } else if (event instanceof IdleStateEvent && body != null) {
      silences += context.channel().config().isAutoRead() ? 1 : 0;
      if (silences >= MAX_SILENCES) {
        body.breakOff();
      }
    } else if (event instanceof ChannelInputShutdownEvent && body != null) {
      // After a complete request, this failure has no reader.
      body.breakOff();
    }
  }

  @Override
  public void channelInactive(ChannelHandlerContext context) {
    if (body != null) {
      body.breakOff();
    }
    context.fireChannelInactive();
  }

  /**
   * An answer of any length; the header is sent with the first bytes. HTTP/1.0 has no chunked
   * encoding.
   */
  private static final class StreamedAnswer extends OutputStream {
    private final ChannelHandlerContext context;
    private final boolean chunked;
    private volatile boolean begun;

    StreamedAnswer(ChannelHandlerContext context, boolean chunked) {
      this.context = context;
      this.chunked = chunked;
    }

    @Override
    public void write(int one) throws IOException {
      write(new byte[] {(byte) one}, 0, 1);
    }

    @Override
    public void write(byte[] bytes, int offset, int length) throws IOException {
      if (!begun) {
        begun = true;
        HttpResponse head = new DefaultHttpResponse(HttpVersion.HTTP_1_1, HttpResponseStatus.OK);
        HttpUtil.setTransferEncodingChunked(head, chunked);
        head.headers().set(HttpHeaderNames.CONTENT_TYPE, "application/octet-stream");
        head.headers().set(HttpHeaderNames.CONNECTION, HttpHeaderValues.CLOSE);
        context.write(head);
      }
      ChannelFuture sent =
          context.writeAndFlush(
              new DefaultHttpContent(Unpooled.copiedBuffer(bytes, offset, length)));
      try {
        sent.await();
      } catch (InterruptedException e) {
        Thread.currentThread().interrupt();
        throw new IOException("interrupted while a backup is sent", e);
      }
      if (!sent.isSuccess()) {
        throw new IOException("the client stopped reading", sent.cause());
      }
    }
  }
}
