package io.quorate.core.transport.tcp;

import io.quorate.core.EventLoop.Timer;
import java.util.concurrent.TimeUnit;

/**
 * Decides when a {@link Link} dials an unreachable peer again: after a short back-off if there is
 * something to send, otherwise after an eighth of the outage so far. Owned by the link's loop.
 */
final class RedialScheduler {
  /** An outage of this length is worth a warning: the peer is not just starting. */
  private static final long WARN_NANOS = TimeUnit.SECONDS.toNanos(1);

  private static final long RESTART_NANOS = TimeUnit.MINUTES.toNanos(1);

  /** Longest delay between two attempts while there is nothing to send. */
  private static final long MAX_IDLE_DELAY_NANOS = TimeUnit.MINUTES.toNanos(10);

  /** After an outage of this length, the peer is dialled only if there is something to send. */
  private static final long GONE_NANOS = TimeUnit.HOURS.toNanos(3);

  private final TcpContext shared;
  private final NettyLoop loop;
  private final Runnable due;
  private final Backoff backoff;
  private long outageStartNanos;

  /** True if the current delay is long, since there is nothing to send. */
  private boolean idle;

  /** Ends the latest delay; null before the first. */
  private Timer timer;

  /** Runs {@code due} on {@code loop} at the end of each delay. */
  RedialScheduler(TcpContext shared, NettyLoop loop, Runnable due) {
    this.shared = shared;
    this.loop = loop;
    this.due = due;
    this.backoff = new Backoff(shared.timeouts(), shared.random());
  }

  void beginOutage() {
    outageStartNanos = shared.clock().monotonicNanos();
  }

  /** {@code closed} is true if the peer has closed in order, and may be restarting. */
  boolean isWorthAWarning(boolean closed) {
    return outageNanos() >= (closed ? RESTART_NANOS : WARN_NANOS);
  }

  boolean isPeerGone() {
    return outageNanos() > GONE_NANOS;
  }

  private long outageNanos() {
    return shared.clock().monotonicNanos() - outageStartNanos;
  }

  /** Starts the delay after a failed attempt; {@code wanted} if there is something to send. */
  void schedule(boolean wanted) {
    long delayNanos = backoff.nextNanos();
    long idleDelayNanos = Math.min(MAX_IDLE_DELAY_NANOS, outageNanos() / 8);
    idle = !wanted && idleDelayNanos > delayNanos;
    timer = loop.schedule(idle ? idleDelayNanos : delayNanos, due);
  }

  /** Shortens a long delay to the back-off, since there is something to send now. */
  void hurry() {
    if (idle) {
      idle = false;
      timer.cancel();
      timer = loop.schedule(backoff.nextNanos(), due);
    }
  }

  /** Cancels the current delay, and starts the next back-off at its minimum. */
  void reset() {
    if (timer != null) {
      timer.cancel();
    }
    backoff.reset();
  }
}
