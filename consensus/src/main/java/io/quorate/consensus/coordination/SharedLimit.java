package io.quorate.consensus.coordination;

import io.quorate.core.Registration;
import io.quorate.core.argument.ArgumentBounds;
import io.quorate.core.argument.DurationClamp;
import java.time.Duration;
import java.util.concurrent.CompletableFuture;

/**
 * A shared limit for the permits that all processes together use within a period, for example for
 * the calls of a provider.
 *
 * <p>Each process reserves some permits in advance and decides about them locally, so a decision
 * needs no message. Unneeded permits return to the others, and a process with a high demand leaves
 * the others an equal part. No period of the given length, whenever it begins, has more permits
 * than the limit, if no clock is wrong by more than three percent. A process that is disconnected
 * from the group uses up its reservation, and then refuses. The reservation of a process that is
 * killed counts as used for a period, since it may have been used. Time during which the group has
 * no leader does not count towards a period: after an outage, used permits return later by its
 * length.
 *
 * <p>If running processes name different limits, as during a rolling update, the limit that was
 * named last applies to all. A lower limit is observed after a period.
 *
 * <p>Thread-safe.
 *
 * <p>A process's setting no longer applies once it has closed the limit. The setting of a dead
 * process expires after 10 s, or after up to two minutes if the period is long.
 *
 * <p>To allow for wrong clocks, a used permit counts for 3 % longer than the period. A limit stores
 * at most about 200 keys, plus four for each process. An idle limit writes every 2.5 s for short
 * periods, and every 30 s for long ones.
 */
public final class SharedLimit implements Registration {
  private final SharedLimitDriver driver;
  private final long named;
  private final Runnable leave;
  private volatile boolean closed;

  SharedLimit(SharedLimitDriver driver, long named, Runnable leave) {
    this.driver = driver;
    this.named = named;
    this.leave = leave;
  }

  /** As {@link #tryAcquire(long)}, for one permit. */
  public boolean tryAcquire() {
    return tryAcquire(1);
  }

  /**
   * Uses {@code permits} permits if this process has reserved enough of them. Returns at once.
   * Returns false if another process has lowered the limit below {@code permits}, or if a caller of
   * {@link #acquire} waits for the permits.
   *
   * <p>If not, the process tries to reserve them for later calls. So a call may be refused although
   * the limit is not reached: right after the start, when a process suddenly needs much more than
   * before, and when fewer permits are unused than processes share the limit. {@link #acquire}
   * waits instead.
   */
  public boolean tryAcquire(long permits) {
    requirePermits(permits);
    return !closed && driver.tryAcquire(permits);
  }

  /**
   * Uses {@code permits} permits as soon as enough are available, including those that other
   * processes have reserved and do not need. The callers of one process are served in their order.
   *
   * @return whether enough permits were available within {@code timeout}
   */
  public CompletableFuture<Boolean> acquire(long permits, Duration timeout) {
    requirePermits(permits);
    if (timeout.isNegative()) {
      throw new IllegalArgumentException("timeout must not be negative, was " + timeout);
    }
    return driver.acquire(permits, DurationClamp.countable(timeout).toNanos(), () -> closed);
  }

  private void requirePermits(long permits) {
    ArgumentBounds.requireRange("permits", permits, 1, named);
  }

  /**
   * Returns the unused permits, and refuses waiting callers. If {@link Coordination#limit} has
   * returned this limit several times, only the last of as many calls has this effect.
   */
  @Override
  public void close() {
    if (!closed) {
      leave.run();
    }
  }

  void markClosed() {
    closed = true;
  }
}
