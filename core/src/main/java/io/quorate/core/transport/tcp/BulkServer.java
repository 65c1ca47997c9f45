package io.quorate.core.transport.tcp;

import io.netty.handler.ssl.SslHandler;
import io.quorate.core.NodeId;
import io.quorate.core.transport.bulk.BulkTransport;
import io.quorate.core.transport.failure.NoServiceException;
import io.quorate.core.transport.rpc.ServiceEndpoint;
import java.lang.foreign.MemorySegment;
import java.net.InetSocketAddress;
import java.nio.ByteBuffer;
import java.nio.charset.StandardCharsets;
import java.util.concurrent.CompletableFuture;
import java.util.concurrent.Future;
import java.util.concurrent.RejectedExecutionException;
import java.util.concurrent.TimeUnit;
import java.util.concurrent.atomic.AtomicBoolean;

/**
 * The accepting end of a bulk connection, which passes requests to the endpoint of one service.
 * Belongs to its channel's event loop.
 */
final class BulkServer extends BulkConnection {
  private final TcpContext shared;
  private final HelloFrame peer;
  private final String service;

  /** The requests whose answers have not left yet. */
  private int open;

  /** True if no network can change a byte unnoticed, so that a checksum would be wasted. */
  private volatile boolean isProtected;

  BulkServer(TcpContext shared, HelloFrame peer, String service) {
    this.shared = shared;
    this.peer = peer;
    this.service = service;
  }

  /** Lets the peer send its requests. */
  void begin() {
    isProtected =
        context().pipeline().get(SslHandler.class) != null
            || (context().channel().remoteAddress() instanceof InetSocketAddress remote
                && remote.getAddress().isLoopbackAddress());
    closeWhenIdle(2 * BulkClient.IDLE_SECONDS);
    write(0, BulkFrame.ANSWER, ByteBuffer.allocate(0));
  }

  @Override
  ByteBuffer room(BulkFrame next) {
    return ByteBuffer.allocate(lengthOf(next, BulkTransport.MAX_REQUEST_BYTES));
  }

  @Override
  void received(BulkFrame whole, ByteBuffer room) {
    if (++open > shared.limits().maxRequestsInFlight()) {
      close("too many requests in flight");
      return;
    }
    if (shared.gate().isSuperseded(peer.node(), peer.credentials())) {
      close(peer.node() + " runs on a copy of its directory");
      return;
    }
    long deadlineNanos =
        shared.clock().monotonicNanos() + TimeUnit.MILLISECONDS.toNanos(whole.argument());
    Call call = new Call(whole.id(), room.array(), deadlineNanos);
    ServiceEndpoint endpoint = shared.services().find(service);
    if (endpoint == null) {
      call.refuse(NoServiceException.reason(service) + " here");
      return;
    }
    try {
      // The endpoint checks the peer's rights again, since they may have been withdrawn.
      endpoint.loop().execute(() -> endpoint.request(call));
    } catch (RejectedExecutionException e) {
      call.refuse("service is closing");
    }
  }

  /** A request that is never answered has timed out, so its client closes the connection. */
  @Override
  boolean isBusy() {
    return false;
  }

  @Override
  void closed(String reason) {
    NettyLoops.log.debug("bulk connection closed peer={} reason={}", peer.node(), reason);
  }

  private final class Call implements BulkTransport.BulkRequest {
    private final int id;
    private final byte[] payload;
    private final long deadlineNanos;
    private final AtomicBoolean answered = new AtomicBoolean();

    Call(int id, byte[] payload, long deadlineNanos) {
      this.id = id;
      this.payload = payload;
      this.deadlineNanos = deadlineNanos;
    }

    @Override
    public NodeId from() {
      return peer.node();
    }

    @Override
    public byte[] payload() {
      return payload;
    }

    @Override
    public long remainingNanos() {
      return Math.max(0, deadlineNanos - shared.clock().monotonicNanos());
    }

    @Override
    public boolean isCancelled() {
      return remainingNanos() == 0 || !context().channel().isActive();
    }

    @Override
    public CompletableFuture<Void> respond(MemorySegment buffer) {
      CompletableFuture<Void> released = new CompletableFuture<>();
      int kind = isProtected ? BulkFrame.UNCHECKED_ANSWER : BulkFrame.ANSWER;
      answer(kind, buffer.asByteBuffer(), () -> released.complete(null));
      return released;
    }

    @Override
    public void respond(byte[] bytes) {
      answer(BulkFrame.ANSWER, ByteBuffer.wrap(bytes), () -> {});
    }

    @Override
    public void refuse(String reason) {
      byte[] text = reason.getBytes(StandardCharsets.UTF_8);
      int length = Math.min(text.length, BulkTransport.MAX_REQUEST_BYTES);
      answer(BulkFrame.REFUSAL, ByteBuffer.wrap(text, 0, length), () -> {});
    }

    @Override
    public void fail(String reason) {
      refuse(reason);
    }

    private void answer(int kind, ByteBuffer content, Runnable released) {
      try {
        if (answered.compareAndSet(false, true)) {
          context().executor().execute(() -> send(kind, content, released));
          return;
        }
      } catch (RejectedExecutionException e) {
        NettyLoops.log.debug("event loop of a bulk connection has closed", e);
      }
      released.run();
    }

    private void send(int kind, ByteBuffer content, Runnable released) {
      if (isClosed()) {
        released.run();
        return;
      }
      // A peer that has stopped reading must not keep the buffer.
      Runnable late = () -> close("the answer was not taken in time");
      Future<?> timer = context().executor().schedule(late, remainingNanos(), TimeUnit.NANOSECONDS);
      write(id, kind, content)
          .addListener(written -> {
            open--;
            timer.cancel(false);
            released.run();
          });
    }
  }
}
