package io.quorate.consensus.raft.client;

import io.quorate.core.EventLoop;
import io.quorate.core.callback.Scope;
import io.quorate.core.flow.BatchLingerPolicy;
import java.util.concurrent.atomic.AtomicInteger;

/**
 * Delays a small batch of commands so that callers that have just received their answers can add
 * their next commands, by the rule of {@link BatchLingerPolicy}. Owned by the group's loop, unless
 * stated otherwise.
 */
final class CommandBatchDelay {
  /** Larger batches gain more from overlapping with each other than from growing. */
  private static final int MAX_BYTES = 48 << 10;

  private final BatchLingerPolicy lingerPolicy = new BatchLingerPolicy();
  private final Scope scope;
  private final Runnable resume;

  /** The answers since the last arrival, and the time of the first. */
  private final AtomicInteger answers = new AtomicInteger();

  private volatile long answeredNanos;

  /** Ends the present wait; null if there is none. */
  private EventLoop.Timer timer;

  CommandBatchDelay(Scope scope, Runnable resume) {
    this.scope = scope;
    this.resume = resume;
  }

  /** Records the answer to one command. Any thread. */
  void answered() {
    if (answers.getAndIncrement() == 0) {
      answeredNanos = scope.nowNanos();
    }
  }

  /** Records new commands; {@code tripNanos} is the latency of the last batch. */
  void arrived(int commands, long tripNanos) {
    long sinceNanos = answeredNanos;
    int count = answers.getAndSet(0);
    if (count > 0) {
      lingerPolicy.answered(count, sinceNanos - tripNanos, sinceNanos);
    }
    long nowNanos = scope.nowNanos();
    for (int i = 0; i < commands; i++) {
      lingerPolicy.arrived(nowNanos);
    }
  }

  /** Returns whether a batch of about {@code bytes} should wait, and if so resumes it in time. */
  boolean holds(long bytes) {
    long waitNanos = bytes < MAX_BYTES ? lingerPolicy.waitNanos(scope.nowNanos()) : 0;
    if (waitNanos > 0 && timer == null) {
      timer = scope.schedule(waitNanos, this::endWait);
    } else if (waitNanos == 0 && timer != null) {
      timer.cancel();
      timer = null;
    }
    return waitNanos > 0;
  }

  private void endWait() {
    timer = null;
    resume.run();
  }
}
