package io.quorate.core.transport.tcp;

import io.netty.channel.MultithreadEventLoopGroup;
import io.netty.channel.SingleThreadEventLoop;
import io.netty.util.concurrent.DefaultThreadFactory;
import io.netty.util.concurrent.Future;
import io.quorate.core.callback.ApplicationLoaderLookup;
import io.quorate.core.future.UninterruptibleWait;
import java.util.ArrayList;
import java.util.List;
import java.util.Map;
import java.util.TreeMap;
import java.util.concurrent.CountDownLatch;
import java.util.concurrent.TimeUnit;
import java.util.concurrent.atomic.AtomicInteger;
import java.util.function.LongSupplier;
import org.slf4j.Logger;
import org.slf4j.LoggerFactory;

/** The event loops of one node, and the kind of channel that runs on them. Thread-safe. */
public final class NettyLoops implements AutoCloseable {
  static final Logger log = LoggerFactory.getLogger(NettyLoops.class);

  private static final long SETTLE_SECONDS = 1;
  private static final long CLOSE_SECONDS = 2;

  private final NettyChannelKind channels;
  private final MultithreadEventLoopGroup group;
  private final List<NettyLoop> loops = new ArrayList<>();
  private final Map<String, NettyLoop> byName = new TreeMap<>();
  private final AtomicInteger next = new AtomicInteger();

  /** Makes threads on which code of the application finds its own classes. */
  private static final class LoopThreads extends DefaultThreadFactory {
    private final ClassLoader classes = ApplicationLoaderLookup.loader();

    private LoopThreads(String name) {
      super(name, true);
    }

    @Override
    protected Thread newThread(Runnable task, String name) {
      Thread thread = super.newThread(task, name);
      thread.setContextClassLoader(classes);
      return thread;
    }
  }

  /**
   * Starts {@code count} loops.
   *
   * @param nanos the monotonic clock
   */
  public NettyLoops(String threadPrefix, int count, LongSupplier nanos) {
    this.channels = NettyChannelKind.best();
    this.group = channels.loops().apply(count, new LoopThreads(threadPrefix + "loop"));
    group.forEach(loop -> loops.add(new NettyLoop((SingleThreadEventLoop) loop, nanos)));
  }

  public NettyChannelKind kind() {
    return channels;
  }

  public MultithreadEventLoopGroup group() {
    return group;
  }

  public List<NettyLoop> all() {
    return List.copyOf(loops);
  }

  /** The loop of {@code name}: loops are given to new names in turn. */
  public synchronized NettyLoop named(String name) {
    return byName.computeIfAbsent(name, unused -> loops.get(byName.size() % loops.size()));
  }

  /** The next loop in round-robin order, for work without a name. */
  NettyLoop next() {
    return loops.get(Math.floorMod(next.getAndIncrement(), loops.size()));
  }

  /**
   * Waits up to a second until every loop has run its earlier tasks, unless called on one of the
   * loops.
   */
  public void settle() {
    if (group.isShuttingDown() || loops.stream().anyMatch(NettyLoop::inLoop)) {
      return;
    }
    CountDownLatch busy = new CountDownLatch(loops.size());
    loops.forEach(loop -> loop.execute(busy::countDown));
    if (!UninterruptibleWait.await(
        TimeUnit.SECONDS.toNanos(SETTLE_SECONDS),
        nanos -> busy.await(nanos, TimeUnit.NANOSECONDS))) {
      log.warn("event loops still busy before close seconds={}", SETTLE_SECONDS);
    }
  }

  /**
   * Refuses new tasks and waits up to two seconds for the threads, unless called on one of the
   * loops.
   */
  @Override
  public void close() {
    loops.forEach(loop -> loop.endWithin(TimeUnit.SECONDS.toNanos(CLOSE_SECONDS)));
    Future<?> ended = group.shutdownGracefully(0, CLOSE_SECONDS, TimeUnit.SECONDS);
    if (loops.stream().anyMatch(NettyLoop::inLoop)) {
      return;
    }
    if (!UninterruptibleWait.await(
        TimeUnit.SECONDS.toNanos(CLOSE_SECONDS),
        nanos -> ended.await(nanos, TimeUnit.NANOSECONDS))) {
      log.warn("event loops still busy after close seconds={}", CLOSE_SECONDS);
    }
  }
}
