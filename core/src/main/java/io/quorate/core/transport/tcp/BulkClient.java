package io.quorate.core.transport.tcp;

import io.netty.channel.ChannelHandlerContext;
import io.netty.channel.FixedRecvByteBufAllocator;
import io.netty.handler.ssl.SslHandler;
import io.quorate.core.EventLoop;
import io.quorate.core.NodeId;
import io.quorate.core.RefusedException;
import io.quorate.core.transport.bulk.BulkTransport;
import java.lang.foreign.MemorySegment;
import java.nio.ByteBuffer;
import java.nio.charset.StandardCharsets;
import java.time.Duration;
import java.util.LinkedHashMap;
import java.util.List;
import java.util.Map;
import java.util.concurrent.CompletableFuture;

/**
 * The dialling end of a bulk connection, which sends requests for one service. A late answer closes
 * the connection, since its buffer may be half written. Belongs to its event loop.
 */
final class BulkClient extends BulkConnection {
  static final long IDLE_SECONDS = 60;

  /**
   * Reads of this size need few system calls, and stay in a core's cache until they are decrypted.
   */
  private static final int TLS_READ_BYTES = 256 << 10;

  record Fetch(
      byte[] request, MemorySegment into, Duration timeout, CompletableFuture<Integer> answer) {}

  private record Pending(Fetch fetch, EventLoop.Timer timer) {}

  private final NodeId peer;
  private final String service;
  private final NettyLoop loop;
  private final Runnable onClosed;
  private final Handshake handshake;
  private final Map<Integer, Pending> pending = new LinkedHashMap<>();
  private int lastId;

  /** True once the peer reads frames of this kind. */
  private boolean isOpen;

  BulkClient(TcpContext shared, NodeId peer, String service, NettyLoop loop, Runnable onClosed) {
    this.peer = peer;
    this.service = service;
    this.loop = loop;
    this.onClosed = onClosed;
    this.handshake = new Handshake(shared);
  }

  /** The handler with which the channel begins. */
  Connection handshake() {
    return handshake;
  }

  void fetch(Fetch fetch) {
    int id = lastId = lastId % Integer.MAX_VALUE + 1;
    Runnable late = () -> close("no answer in " + fetch.timeout);
    pending.put(id, new Pending(fetch, loop.schedule(fetch.timeout.toNanos(), late)));
    if (isOpen) {
      send(id, fetch);
    }
  }

  private void send(int id, Fetch fetch) {
    int millis =
        Math.clamp(fetch.timeout.toMillis(), BulkFrame.MIN_TIMEOUT_MILLIS, Integer.MAX_VALUE);
    write(id, millis, ByteBuffer.wrap(fetch.request));
  }

  @Override
  ByteBuffer room(BulkFrame next) {
    if (!isOpen) {
      return ByteBuffer.allocate(lengthOf(next, 0));
    }
    Pending asked = pending.get(next.id());
    if (asked == null) {
      throw new FrameException(CloseReason.UNEXPECTED_FRAME, "answer to no request");
    }
    MemorySegment into = asked.fetch.into;
    return next.argument() != BulkFrame.REFUSAL
        ? into.asSlice(0, lengthOf(next, into.byteSize())).asByteBuffer()
        : ByteBuffer.allocate(lengthOf(next, BulkTransport.MAX_REQUEST_BYTES));
  }

  @Override
  void received(BulkFrame whole, ByteBuffer room) {
    if (!isOpen) {
      isOpen = true;
      closeWhenIdle(IDLE_SECONDS);
      new LinkedHashMap<>(pending).forEach((id, asked) -> send(id, asked.fetch));
      return;
    }
    Pending asked = pending.remove(whole.id());
    asked.timer.cancel();
    if (whole.argument() != BulkFrame.REFUSAL) {
      asked.fetch.answer.complete(whole.length());
    } else {
      String reason = DialedConnection.text(room.array());
      asked.fetch.answer.completeExceptionally(new RefusedException(reason));
    }
  }

  @Override
  boolean isBusy() {
    return !pending.isEmpty();
  }

  @Override
  void closed(String reason) {
    onClosed.run();
    handshake.close(CloseReason.CLOSED_HERE, reason);
    List<Pending> failed = List.copyOf(pending.values());
    pending.clear();
    for (Pending asked : failed) {
      asked.timer.cancel();
      asked.fetch.answer.completeExceptionally(
          new RefusedException("bulk connection to " + peer + ": " + reason));
    }
  }

  /** The ordinary handshake, whose READY frame also names the service. */
  private final class Handshake extends Connection {
    private final long nonce;

    Handshake(TcpContext shared) {
      super(shared);
      this.nonce = shared.random().nextLong();
    }

    @Override
    public void handlerAdded(ChannelHandlerContext added) {
      super.handlerAdded(added);
      // A channel keeps the allocator of its first read.
      boolean isEncrypted = added.pipeline().get(SslHandler.class) != null;
      added
          .channel()
          .config()
          .setRecvByteBufAllocator(
              isEncrypted ? new FixedRecvByteBufAllocator(TLS_READ_BYTES) : receiver());
    }

    @Override
    void begin() {
      HelloFrame hello = shared.hello(nonce, 0, HelloFrame.VISIT | HelloFrame.BULK);
      writer().magic();
      writer().control(Frame.HELLO, HelloFrame.CODEC.encode(hello));
    }

    @Override
    void handshakeFrame(int kind, byte[] payload) {
      if (kind != Frame.HELLO) {
        close(CloseReason.REFUSED_BY_PEER, DialedConnection.text(payload));
        return;
      }
      HelloFrame hello = HelloFrame.parse(payload);
      String problem = problemWithAnswer(hello, nonce, peer);
      if (!problem.isEmpty()) {
        close(CloseReason.HANDSHAKE_REFUSED, problem);
        return;
      }
      byte[] name = service.getBytes(StandardCharsets.US_ASCII);
      ByteBuffer ready = ByteBuffer.allocate(Long.BYTES + name.length);
      writer().control(Frame.READY, ready.putLong(hello.nonce()).put(name).array());
      handOver(BulkClient.this);
    }

    @Override
    void frame(FrameDecoder frame) {
      throw new AssertionError("a bulk connection has its own frames");
    }

    @Override
    void written(long cost) {
      throw new AssertionError("a handshake writes nothing with a cost");
    }

    @Override
    void period() {}

    @Override
    void ended(CloseReason reason, String detail) {
      BulkClient.this.close(detail.isEmpty() ? reason.label() : reason.label() + ": " + detail);
    }
  }
}
