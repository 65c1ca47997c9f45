package io.quorate.core.transport.tcp;

import io.netty.buffer.ByteBuf;
import io.netty.buffer.ByteBufAllocator;
import io.netty.buffer.Unpooled;
import io.netty.channel.ChannelFuture;
import io.netty.channel.ChannelHandlerContext;
import io.netty.channel.ChannelInboundHandlerAdapter;
import io.netty.channel.FixedRecvByteBufAllocator;
import io.netty.channel.RecvByteBufAllocator;
import io.netty.util.UncheckedBooleanSupplier;
import java.nio.ByteBuffer;
import java.util.concurrent.Future;
import java.util.concurrent.TimeUnit;
import java.util.zip.CRC32C;

/**
 * One end of a bulk connection after its handshake: writes {@link BulkFrame}s, and reads their
 * contents into the buffers that the subclass names. Belongs to its channel's event loop.
 */
abstract class BulkConnection extends ChannelInboundHandlerAdapter {
  /** The size of a read that begins with the head of a frame. */
  private static final int READ_BYTES = 16 << 10;

  /** The reads between two polls of the channels. */
  private static final int READS_IN_A_TURN = 16;

  private final ByteBuffer head = ByteBuffer.allocate(BulkFrame.BYTES);
  private ChannelHandlerContext context;
  private Future<?> idleTimer;
  private boolean wasUsed;
  private boolean isClosed;

  /** The frame whose content is arriving; null between two frames. */
  private BulkFrame frame;

  private ByteBuffer content;
  private CRC32C crc;

  /** The last buffer of {@link #receiver} that lies within {@link #content}. */
  private ByteBuf window;

  /**
   * The buffer for the content of {@code next}, with as many bytes remaining.
   *
   * @throws FrameException if the frame must not come
   */
  abstract ByteBuffer room(BulkFrame next);

  /** The content of {@code whole} has arrived in its {@link #room}. */
  abstract void received(BulkFrame whole, ByteBuffer room);

  /** Called once. No room is written from now on. */
  abstract void closed(String reason);

  /** Returns whether a request waits for its answer. */
  abstract boolean isBusy();

  /** Closes this connection after a period of {@code seconds} in which it was not used. */
  final void closeWhenIdle(long seconds) {
    Runnable check =
        () -> {
          if (!wasUsed && !isBusy()) {
            close("the connection was idle");
          }
          wasUsed = false;
        };
    if (!isClosed) {
      idleTimer = context.executor().scheduleAtFixedRate(check, seconds, seconds, TimeUnit.SECONDS);
    }
  }

  final ChannelFuture write(int id, int argument, ByteBuffer bytes) {
    context.write(BulkFrame.head(context.alloc(), id, argument, bytes), context.voidPromise());
    return context.writeAndFlush(Unpooled.wrappedBuffer(bytes));
  }

  /** Lets a channel without TLS read large contents straight into their room. */
  @SuppressWarnings("deprecation") // Netty has no successor of newHandle.
  final RecvByteBufAllocator receiver() {
    RecvByteBufAllocator.ExtendedHandle heads =
        (RecvByteBufAllocator.ExtendedHandle)
            new FixedRecvByteBufAllocator(READ_BYTES)
                .maxMessagesPerRead(READS_IN_A_TURN)
                .newHandle();
    return () -> new Receiver(heads);
  }

  @SuppressWarnings("deprecation") // DelegatingHandle takes the deprecated Handle.
  private final class Receiver extends RecvByteBufAllocator.DelegatingHandle
      implements RecvByteBufAllocator.ExtendedHandle {
    private final RecvByteBufAllocator.ExtendedHandle heads;

    Receiver(RecvByteBufAllocator.ExtendedHandle heads) {
      super(heads);
      this.heads = heads;
    }

    @Override
    public ByteBuf allocate(ByteBufAllocator allocator) {
      if (content == null || !content.isDirect()) {
        return super.allocate(allocator);
      }
      window = Unpooled.wrappedBuffer(content.slice()).clear();
      return window;
    }

    @Override
    public boolean continueReading(UncheckedBooleanSupplier maybeMoreData) {
      return heads.continueReading(maybeMoreData);
    }
  }

  final ChannelHandlerContext context() {
    return context;
  }

  final boolean isClosed() {
    return isClosed;
  }

  final void close(String reason) {
    if (!isClosed) {
      isClosed = true;
      content = null;
      if (idleTimer != null) {
        idleTimer.cancel(false);
      }
      if (context != null) {
        context.close();
      }
      closed(reason);
    }
  }

  @Override
  public final void handlerAdded(ChannelHandlerContext added) {
    context = added;
  }

  @Override
  public final void channelRead(ChannelHandlerContext ignored, Object message) {
    ByteBuf in = (ByteBuf) message;
    wasUsed = true;
    try {
      while (!isClosed && in.isReadable()) {
        read(in);
      }
    } catch (FrameException e) {
      close(e.getMessage());
    } finally {
      in.release();
    }
  }

  private void read(ByteBuf in) {
    if (frame == null) {
      head.put(take(in, head.remaining()));
      if (head.hasRemaining()) {
        return;
      }
      frame = new BulkFrame(head.flip().getInt(), head.getInt(), head.getInt(), head.getInt());
      head.clear();
      content = room(frame);
      crc = frame.beginChecksum();
    }
    ByteBuffer part = take(in, content.remaining());
    frame.check(crc, part);
    if (in == window) {
      content.position(content.position() + part.remaining());
    } else {
      content.put(part);
    }
    if (!content.hasRemaining()) {
      BulkFrame whole = frame;
      ByteBuffer room = content;
      frame = null;
      content = null;
      if ((int) crc.getValue() != whole.crc()) {
        throw new FrameException(CloseReason.BAD_CHECKSUM, "frame has a wrong checksum");
      }
      received(whole, room);
    }
  }

  private static ByteBuffer take(ByteBuf in, int most) {
    int count = Math.min(most, in.readableBytes());
    ByteBuffer bytes = in.nioBuffer(in.readerIndex(), count);
    in.skipBytes(count);
    return bytes;
  }

  /** Checks the length of a content before there is room for it. */
  static int lengthOf(BulkFrame next, long most) {
    if (next.length() < 0 || next.length() > most) {
      throw new FrameException(
          CloseReason.FRAME_TOO_LONG,
          "frame announces " + next.length() + " bytes, the limit is " + most);
    }
    return next.length();
  }

  @Override
  public final void channelInactive(ChannelHandlerContext ignored) {
    close("the connection has closed");
  }

  @Override
  public final void exceptionCaught(ChannelHandlerContext ignored, Throwable cause) {
    NettyLoops.log.debug("bulk connection failed", cause);
    close(String.valueOf(cause.getMessage()));
  }
}
