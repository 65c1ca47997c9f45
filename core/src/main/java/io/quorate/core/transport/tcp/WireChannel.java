package io.quorate.core.transport.tcp;

import io.netty.buffer.ByteBuf;
import io.netty.channel.AbstractChannel;
import io.netty.channel.ChannelConfig;
import io.netty.channel.ChannelMetadata;
import io.netty.channel.ChannelOutboundBuffer;
import io.netty.channel.ChannelPromise;
import io.netty.channel.DefaultChannelConfig;
import io.netty.channel.EventLoop;
import io.quorate.core.transport.Wire;
import java.io.Closeable;
import java.io.IOException;
import java.net.SocketAddress;
import java.nio.ByteBuffer;
import java.nio.channels.AlreadyConnectedException;
import java.nio.channels.ByteChannel;
import java.util.concurrent.Callable;
import java.util.concurrent.Executor;
import java.util.concurrent.RejectedExecutionException;
import java.util.concurrent.atomic.AtomicBoolean;
import java.util.function.IntConsumer;

/**
 * A connection of a {@link Wire} as a channel. Other threads make the blocking calls, at most one
 * read and one write at a time. Unsent bytes stay in the outbound buffer, and a paused channel does
 * not read, so flow control works as with a socket. Owned by its event loop.
 */
final class WireChannel extends AbstractChannel {
  private static final ChannelMetadata METADATA = new ChannelMetadata(false);
  private static final int BUFFER_BYTES = 64 << 10;
  private static final int MAX_PARTS = 1_024;

  private final ChannelConfig config = new DefaultChannelConfig(this);
  private final ByteChannel stream;
  private final SocketAddress remote;
  private final Executor threads;
  private final ByteBuffer received = ByteBuffer.allocate(BUFFER_BYTES);
  private final ByteBuffer unsent = ByteBuffer.allocate(BUFFER_BYTES);
  private final AtomicBoolean open = new AtomicBoolean(true);
  private boolean reading;
  private boolean writing;

  WireChannel(ByteChannel stream, SocketAddress remote, Executor threads) {
    super(null);
    this.stream = stream;
    this.remote = remote;
    this.threads = threads;
  }

  @Override
  protected void doBeginRead() {
    if (!reading && isOpen()) {
      reading = true;
      call(() -> stream.read(received.clear()), this::onRead);
    }
  }

  private void onRead(int bytes) {
    if (bytes < 0) {
      unsafe().close(voidPromise());
      return;
    }
    ByteBuf copy = alloc().heapBuffer(bytes).writeBytes(received.flip());
    reading = false;
    pipeline().fireChannelRead(copy).fireChannelReadComplete();
  }

  @Override
  protected void doWrite(ChannelOutboundBuffer queued) {
    if (writing || queued.isEmpty()) {
      return;
    }
    writing = true;
    unsent.clear();
    ByteBuffer[] parts = queued.nioBuffers(MAX_PARTS, BUFFER_BYTES);
    for (int i = 0; i < queued.nioBufferCount(); i++) {
      ByteBuffer part = parts[i];
      int bytes = Math.min(part.remaining(), unsent.remaining());
      unsent.put(part.slice(part.position(), bytes));
      // The outbound buffer keeps this view, and expects it to advance as after a socket's write.
      part.position(part.position() + bytes);
    }
    call(this::writeAll, this::onWritten);
  }

  private int writeAll() throws IOException {
    unsent.flip();
    while (unsent.hasRemaining()) {
      stream.write(unsent);
    }
    return unsent.limit();
  }

  private void onWritten(int bytes) {
    ChannelOutboundBuffer queued = unsafe().outboundBuffer();
    queued.removeBytes(bytes);
    writing = false;
    if (isOpen()) {
      doWrite(queued);
    }
  }

  /** Runs {@code work} on another thread, then {@code next} on the loop. A failure closes. */
  private void call(Callable<Integer> work, IntConsumer next) {
    threads.execute(() -> {
      try {
        int bytes = work.call();
        onLoop(() -> next.accept(bytes));
      } catch (Exception | Error e) {
        onLoop(() -> fail(e));
      }
    });
  }

  private void onLoop(Runnable task) {
    try {
      eventLoop().execute(() -> runIfOpen(task));
    } catch (RejectedExecutionException e) {
      doClose();
    }
  }

  private void runIfOpen(Runnable task) {
    try {
      if (isOpen()) {
        task.run();
      }
    } catch (RuntimeException | Error e) {
      fail(e);
    }
  }

  /** Any thread: closes this registered channel, even if its loop has ended. */
  void abort() {
    onLoop(() -> unsafe().close(voidPromise()));
  }

  private void fail(Throwable cause) {
    pipeline().fireExceptionCaught(cause);
    unsafe().close(voidPromise());
  }

  @Override
  protected void doClose() {
    if (open.getAndSet(false)) {
      threads.execute(() -> release(stream));
    }
  }

  /** Closes a part of a wire, and logs a failure. May block. */
  static void release(Closeable part) {
    try {
      part.close();
    } catch (IOException | RuntimeException e) {
      NettyLoops.log.warn("wire failed to close type={}", part.getClass().getName(), e);
    }
  }

  @Override
  protected void doDisconnect() {
    doClose();
  }

  @Override
  protected void doBind(SocketAddress local) {
    throw new AlreadyConnectedException();
  }

  @Override
  protected AbstractUnsafe newUnsafe() {
    return new AbstractUnsafe() {
      @Override
      public void connect(SocketAddress to, SocketAddress from, ChannelPromise promise) {
        promise.setFailure(new AlreadyConnectedException());
      }
    };
  }

  @Override
  protected boolean isCompatible(EventLoop loop) {
    return true;
  }

  @Override
  protected SocketAddress localAddress0() {
    return null;
  }

  @Override
  protected SocketAddress remoteAddress0() {
    return remote;
  }

  @Override
  public ChannelConfig config() {
    return config;
  }

  @Override
  public boolean isOpen() {
    return open.get();
  }

  @Override
  public boolean isActive() {
    return isOpen();
  }

  @Override
  public ChannelMetadata metadata() {
    return METADATA;
  }
}
