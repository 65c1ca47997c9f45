package io.quorate.core.transport.tcp;

import io.netty.channel.SingleThreadEventLoop;
import io.quorate.core.EventLoop;
import io.quorate.core.argument.ArgumentBounds;
import java.util.Objects;
import java.util.Queue;
import java.util.concurrent.ConcurrentLinkedQueue;
import java.util.concurrent.Future;
import java.util.concurrent.RejectedExecutionException;
import java.util.concurrent.TimeUnit;
import java.util.concurrent.atomic.AtomicBoolean;
import java.util.function.LongSupplier;

/**
 * An event loop on top of a Netty loop, so that data from its channels reaches handlers without a
 * change of thread.
 *
 * <p>Netty runs tasks for up to a second before it polls its channels again, including tasks that
 * were added meanwhile. Work that resubmits itself in slices would therefore delay network I/O. So
 * this class queues the tasks, and runs them for at most {@link #TURN_NANOS} between two polls.
 */
public final class NettyLoop implements EventLoop {
  /** The time that tasks may run, except for the last one, before the network has its turn. */
  static final long TURN_NANOS = TimeUnit.MICROSECONDS.toNanos(500);

  private final SingleThreadEventLoop netty;
  private final LongSupplier nanos;
  private final Queue<Runnable> tasks = new ConcurrentLinkedQueue<>();

  /** True if Netty has been asked to run {@link #turn}, or runs it. */
  private final AtomicBoolean turnDue = new AtomicBoolean();

  private final Runnable turn = this::turn;
  private final Runnable nextTurn = this::nextTurn;

  /** The time after which no more tasks run, once {@link #ends} is set. */
  private volatile long endNanos;

  private volatile boolean ends;

  NettyLoop(SingleThreadEventLoop netty, LongSupplier nanos) {
    this.netty = netty;
    this.nanos = nanos;
  }

  io.netty.channel.EventLoop netty() {
    return netty;
  }

  @Override
  public void execute(Runnable task) {
    Objects.requireNonNull(task, "task");
    if (isOver()) {
      throw new RejectedExecutionException("event loop has ended");
    }
    tasks.add(task);
    if (turnDue.compareAndSet(false, true)) {
      try {
        netty.execute(turn);
      } catch (RejectedExecutionException e) {
        turnDue.set(false);
        refuse(task);
      }
    } else if (netty.isShutdown()) {
      refuse(task);
    }
  }

  /** Rejects {@code task}, unless the loop has already taken it. */
  private void refuse(Runnable task) {
    if (tasks.remove(task)) {
      throw new RejectedExecutionException("event loop has ended");
    }
  }

  /** Tasks that are not done after {@code graceNanos} are dropped, and new ones refused. */
  void endWithin(long graceNanos) {
    endNanos = nanos.getAsLong() + graceNanos;
    ends = true;
  }

  private boolean isOver() {
    return ends && nanos.getAsLong() - endNanos > 0;
  }

  private void turn() {
    long startNanos = nanos.getAsLong();
    do {
      for (Runnable task = tasks.poll(); task != null; task = tasks.poll()) {
        run(task);
        // A loop that is shutting down has no later turn: it runs the remaining tasks at once.
        if (nanos.getAsLong() - startNanos >= TURN_NANOS && !netty.isShuttingDown()) {
          netty.executeAfterEventLoopIteration(nextTurn);
          return;
        }
        if (isOver()) {
          dropRest();
        }
      }
      turnDue.set(false);
      // Callers that add a task from here on request a turn. Earlier callers may have relied on
      // this turn.
    } while (!tasks.isEmpty() && turnDue.compareAndSet(false, true));
  }

  /**
   * Runs after the last task of Netty's iteration, so that the next turn follows the network I/O.
   */
  private void nextTurn() {
    netty.execute(turn);
  }

  private void dropRest() {
    int dropped = 0;
    while (tasks.poll() != null) {
      dropped++;
    }
    if (dropped > 0) {
      NettyLoops.log.warn("event loop ended before its tasks did dropped={}", dropped);
    }
  }

  @Override
  public Timer schedule(long delayNanos, Runnable task) {
    ArgumentBounds.requireAtLeast("delayNanos", delayNanos, 0);
    Future<?> scheduled = netty.schedule(() -> run(task), delayNanos, TimeUnit.NANOSECONDS);
    return () -> scheduled.cancel(false);
  }

  private static void run(Runnable task) {
    try {
      task.run();
    } catch (Throwable e) {
      // Catches errors too, so that the tasks behind this one still run.
      NettyLoops.log.error("task of event loop failed", e);
    }
    // An interrupt was meant for the task that is over.
    Thread.interrupted();
  }

  @Override
  public void requireInLoop(String what) {
    if (!inLoop()) {
      throw new IllegalStateException(
          what
              + " belongs to an event loop and was used by another thread: call it from a task"
              + " passed to EventLoop.execute");
    }
  }

  @Override
  public boolean inLoop() {
    return netty.inEventLoop();
  }
}
