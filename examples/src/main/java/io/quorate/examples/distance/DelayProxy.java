package io.quorate.examples.distance;

import io.quorate.core.transport.Address;
import java.io.Closeable;
import java.io.IOException;
import java.io.UncheckedIOException;
import java.net.InetSocketAddress;
import java.net.StandardSocketOptions;
import java.nio.ByteBuffer;
import java.nio.channels.SelectionKey;
import java.nio.channels.Selector;
import java.nio.channels.ServerSocketChannel;
import java.nio.channels.SocketChannel;
import java.util.ArrayDeque;
import java.util.ArrayList;
import java.util.Deque;
import java.util.List;
import java.util.Queue;
import java.util.concurrent.ConcurrentLinkedQueue;
import java.util.concurrent.locks.LockSupport;
import org.slf4j.Logger;
import org.slf4j.LoggerFactory;

/**
 * Forwards TCP connections between ports of the loopback address through {@link DelayLine}s, on one
 * thread. It models delay and bandwidth, but neither packet loss nor TCP's own windows.
 * Thread-safe.
 */
public final class DelayProxy implements AutoCloseable {
  private static final Logger log = LoggerFactory.getLogger(DelayProxy.class);
  private static final String LOOPBACK = "127.0.0.1";
  private static final long MILLI = 1_000_000;
  private static final long IDLE_NANOS = 1_000 * MILLI;
  private static final long PARK_NANOS = 100_000;

  /** More than a line of 1 Gbit/s holds in half a second. */
  private static final long MAX_QUEUED_BYTES = 64 << 20;

  private final Selector selector;
  private final Thread thread = new Thread(this::run, "delay-proxy");
  private final Queue<Entrance> opened = new ConcurrentLinkedQueue<>();
  private final List<Stream> streams = new ArrayList<>();
  private final ByteBuffer input = ByteBuffer.allocateDirect(64 << 10);
  private volatile boolean closed;

  /** A port that leads to another one. Closing it leaves its connections open. */
  public final class Entrance implements AutoCloseable {
    private final ServerSocketChannel listener;
    private final int targetPort;
    private final DelayLine there;
    private final DelayLine back;

    private Entrance(
        ServerSocketChannel listener, int targetPort, DelayLine there, DelayLine back) {
      this.listener = listener;
      this.targetPort = targetPort;
      this.there = there;
      this.back = back;
    }

    /** The address to connect to. */
    public Address address() {
      return new Address(LOOPBACK, listener.socket().getLocalPort());
    }

    @Override
    public void close() {
      release(listener);
      selector.wakeup();
    }
  }

  /** Bytes on their way; none at the end of a stream. */
  private record Chunk(ByteBuffer bytes, long dueNanos, boolean isEnd) {}

  /** Starts the proxy's thread. */
  public DelayProxy() {
    try {
      selector = Selector.open();
    } catch (IOException e) {
      throw new UncheckedIOException(e);
    }
    thread.setDaemon(true);
    thread.start();
  }

  /** Opens a port whose connections lead to {@code targetPort} of the loopback address. */
  public Entrance open(int targetPort, DelayLine there, DelayLine back) {
    try {
      ServerSocketChannel listener = ServerSocketChannel.open();
      listener.bind(new InetSocketAddress(LOOPBACK, 0)).configureBlocking(false);
      Entrance entrance = new Entrance(listener, targetPort, there, back);
      opened.add(entrance);
      selector.wakeup();
      return entrance;
    } catch (IOException e) {
      throw new UncheckedIOException(e);
    }
  }

  private void run() {
    try (selector) {
      while (!closed) {
        listen();
        long waitNanos = forward();
        if (waitNanos >= MILLI) {
          selector.select(this::ready, waitNanos / MILLI);
        } else if (selector.selectNow(this::ready) == 0) {
          // The selector cannot wait for less than a millisecond.
          LockSupport.parkNanos(Math.min(waitNanos, PARK_NANOS));
        }
      }
      listen();
      List.copyOf(selector.keys()).forEach(key -> release(key.channel()));
    } catch (IOException e) {
      log.error("proxy stopped", e);
    }
  }

  private void listen() {
    for (Entrance entrance = opened.poll(); entrance != null; entrance = opened.poll()) {
      try {
        entrance.listener.register(selector, SelectionKey.OP_ACCEPT, entrance);
      } catch (IOException e) {
        log.debug("port closed before its first use", e);
      }
    }
  }

  private void ready(SelectionKey key) {
    if (key.attachment() instanceof Entrance entrance) {
      accept(entrance);
    } else if (key.attachment() instanceof Stream stream && key.isValid() && key.isReadable()) {
      stream.read();
    }
  }

  private void accept(Entrance entrance) {
    List<SocketChannel> ends = new ArrayList<>();
    try {
      SocketChannel caller = entrance.listener.accept();
      if (caller == null) {
        return;
      }
      ends.add(caller);
      // Connecting to the loopback address does not wait.
      ends.add(SocketChannel.open(new InetSocketAddress(LOOPBACK, entrance.targetPort)));
      List<SelectionKey> keys = new ArrayList<>();
      for (SocketChannel end : ends) {
        end.setOption(StandardSocketOptions.TCP_NODELAY, true).configureBlocking(false);
        keys.add(end.register(selector, 0));
      }
      streams.add(new Stream(keys.get(0), keys.get(1), entrance.there));
      streams.add(new Stream(keys.get(1), keys.get(0), entrance.back));
    } catch (IOException e) {
      log.debug("connection not forwarded port={}", entrance.targetPort, e);
      ends.forEach(DelayProxy::release);
    }
  }

  /** Writes the bytes that have arrived, and returns the time until the next ones do. */
  private long forward() {
    long waitNanos = IDLE_NANOS;
    for (Stream stream : streams) {
      waitNanos = Math.min(waitNanos, stream.write(System.nanoTime()));
    }
    streams.removeIf(stream -> !stream.to.isValid());
    return waitNanos;
  }

  /** One direction of a connection. Its end closes both directions. */
  private final class Stream {
    private final SelectionKey from;
    private final SelectionKey to;
    private final DelayLine line;
    private final Deque<Chunk> chunks = new ArrayDeque<>();
    private long queuedBytes;
    private boolean ended;

    Stream(SelectionKey from, SelectionKey to, DelayLine line) {
      this.from = from;
      this.to = to;
      this.line = line;
      from.attach(this);
    }

    void read() {
      try {
        ended = ((SocketChannel) from.channel()).read(input.clear()) < 0;
      } catch (IOException e) {
        log.debug("connection reset", e);
        ended = true;
      }
      long nowNanos = System.nanoTime();
      queuedBytes += input.flip().remaining();
      do {
        byte[] bytes = new byte[Math.min(input.remaining(), line.chunkBytes())];
        input.get(bytes);
        chunks.add(new Chunk(ByteBuffer.wrap(bytes), line.pass(nowNanos, bytes.length), ended));
      } while (input.hasRemaining());
    }

    /** Returns the time until this stream has to be looked at again. */
    long write(long nowNanos) {
      boolean isBlocked = false;
      while (to.isValid() && !isBlocked && !chunks.isEmpty() && dueNanos(nowNanos) <= 0) {
        isBlocked = !write(chunks.element());
      }
      if (!to.isValid()) {
        return IDLE_NANOS;
      }
      long busyNanos = line.busyNanos(nowNanos);
      want(from, SelectionKey.OP_READ, !ended && busyNanos <= 0 && queuedBytes < MAX_QUEUED_BYTES);
      want(to, SelectionKey.OP_WRITE, isBlocked);
      long waitNanos = isBlocked || chunks.isEmpty() ? IDLE_NANOS : dueNanos(nowNanos);
      return Math.max(
          line.toleranceNanos(), busyNanos > 0 ? Math.min(waitNanos, busyNanos) : waitNanos);
    }

    private long dueNanos(long nowNanos) {
      return chunks.element().dueNanos - nowNanos;
    }

    /** Returns false if the receiver has not taken the whole chunk. */
    private boolean write(Chunk chunk) {
      try {
        queuedBytes -= ((SocketChannel) to.channel()).write(chunk.bytes);
      } catch (IOException e) {
        log.debug("connection reset", e);
        end();
      }
      if (chunk.isEnd) {
        end();
      }
      return !chunk.bytes.hasRemaining() && chunks.poll() == chunk;
    }

    private void end() {
      release(from.channel());
      release(to.channel());
    }
  }

  private static void want(SelectionKey key, int operation, boolean wanted) {
    key.interestOps(wanted ? key.interestOps() | operation : key.interestOps() & ~operation);
  }

  private static void release(Closeable channel) {
    try {
      channel.close();
    } catch (IOException e) {
      log.warn("socket not closed", e);
    }
  }

  /** Closes all ports and connections soon. */
  @Override
  public void close() {
    closed = true;
    selector.wakeup();
  }
}
