package io.quorate.core.membership;

import io.quorate.core.Metrics;
import io.quorate.core.Registration;
import io.quorate.core.lifecycle.ProcessEnded;
import java.util.ArrayDeque;
import java.util.Deque;
import java.util.concurrent.Executor;
import org.slf4j.Logger;
import org.slf4j.LoggerFactory;

/**
 * One listener and the events that wait for it, in order. They wait here and not with the protocol,
 * which only ever adds to them.
 */
final class Listening implements Registration {
  private static final Logger log = LoggerFactory.getLogger(Listening.class);
  /** Told in one go; then others that use the executor have their turn. */
  private static final int BATCH = 64;

  private final Executor executor;
  private final MembershipListener listener;
  private final Metrics.Counter failures;
  /** Guarded by this. */
  private final Deque<MembershipEvent> waiting = new ArrayDeque<>();

  private boolean telling;
  private volatile boolean closed;

  /** {@code failures} counts events that the listener threw at, and listeners given up. */
  Listening(Executor executor, MembershipListener listener, Metrics.Counter failures) {
    this.executor = executor;
    this.listener = listener;
    this.failures = failures;
  }

  boolean isClosed() {
    return closed;
  }

  void tell(MembershipEvent event) {
    synchronized (this) {
      if (closed) {
        return;
      }
      if (waiting.size() == Membership.MAX_WAITING_EVENTS) {
        giveUp("it is too far behind", null);
        return;
      }
      waiting.addLast(event);
      if (telling) {
        return;
      }
      telling = true;
    }
    begin();
  }

  @Override
  public void close() {
    closed = true;
  }

  private void begin() {
    try {
      executor.execute(this::tellSome);
    } catch (RuntimeException e) {
      // The executor is the user's code too: its failure must not reach other listeners.
      giveUp("its executor rejects tasks", e);
    }
  }

  private void tellSome() {
    for (int told = 0; told < BATCH; told++) {
      MembershipEvent next;
      synchronized (this) {
        next = waiting.pollFirst();
        if (next == null) {
          telling = false;
          return;
        }
      }
      if (!closed) {
        tellOne(next);
      }
    }
    begin();
  }

  private void tellOne(MembershipEvent event) {
    try {
      listener.onEvent(event);
    } catch (ProcessEnded e) {
      throw e;
    } catch (Throwable e) {
      // A direct executor runs this on the protocol's loop, so not even an error may escape.
      failures.increment();
      log.error("membership listener failed event={}", event.kind(), e);
    }
  }

  private void giveUp(String why, Throwable cause) {
    closed = true;
    failures.increment();
    log.error("membership listener removed reason={}", why, cause);
  }
}
