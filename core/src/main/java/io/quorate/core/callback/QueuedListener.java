package io.quorate.core.callback;

import io.quorate.core.Metrics;
import io.quorate.core.Registration;
import java.util.ArrayDeque;
import java.util.Deque;
import java.util.concurrent.Executor;
import java.util.concurrent.RejectedExecutionException;
import java.util.function.Consumer;
import java.util.function.ToLongFunction;
import java.util.function.UnaryOperator;
import org.slf4j.Logger;
import org.slf4j.LoggerFactory;

/** A listener and its queue of events, in order. Thread-safe. */
final class QueuedListener<E> implements Registration {
  private static final Logger log = LoggerFactory.getLogger(QueuedListener.class);

  private final String name;
  private final Executor executor;
  private final Consumer<? super E> listener;
  private final UnaryOperator<E> summary;
  private final ToLongFunction<? super E> sizeOf;
  private final Metrics.Counter failures;
  private final Metrics.Counter skipped;
  private final Consumer<QueuedListener<E>> onClose;

  /** Guarded by this. */
  private final Deque<E> waiting = new ArrayDeque<>();

  /** Memory taken by the queued events. */
  private long waitingBytes;

  private boolean telling;
  private volatile boolean closed;

  QueuedListener(
      String name,
      Executor executor,
      Consumer<? super E> listener,
      UnaryOperator<E> summary,
      ToLongFunction<? super E> sizeOf,
      Metrics.Counter failures,
      Metrics.Counter skipped,
      Consumer<QueuedListener<E>> onClose) {
    if (listener == null) {
      throw new NullPointerException("listener");
    }
    this.name = name;
    this.executor = executor;
    this.listener = listener;
    this.summary = summary;
    this.sizeOf = sizeOf;
    this.failures = failures;
    this.skipped = skipped;
    this.onClose = onClose;
  }

  void tell(E event) {
    synchronized (this) {
      if (closed) {
        return;
      }
      if (waiting.size() == ListenerRegistry.MAX_WAITING
          || waitingBytes > ListenerRegistry.MAX_WAITING_BYTES) {
        skipped.add(waiting.size());
        waiting.clear();
        waitingBytes = 0;
        add(summary.apply(event));
      } else {
        add(event);
      }
      if (telling) {
        return;
      }
      telling = true;
    }
    begin();
  }

  private void add(E event) {
    waiting.addLast(event);
    waitingBytes += sizeOf.applyAsLong(event);
  }

  @Override
  public void close() {
    closed = true;
    onClose.accept(this);
  }

  private void begin() {
    try {
      executor.execute(this::tellNext);
    } catch (RejectedExecutionException e) {
      log.debug("listener's executor has closed kind={}", name, e);
      close();
    }
  }

  /** Delivers one event, then lets other tasks of the executor run. */
  private void tellNext() {
    E next;
    synchronized (this) {
      next = waiting.pollFirst();
      waitingBytes -= next == null ? 0 : sizeOf.applyAsLong(next);
    }
    if (next != null && !closed) {
      tellOne(next);
    }
    synchronized (this) {
      if (waiting.isEmpty()) {
        telling = false;
        return;
      }
    }
    begin();
  }

  private void tellOne(E event) {
    try {
      listener.accept(event);
    } catch (Throwable e) {
      // A failure of this listener, even an error: it gets the next event, and no other is
      // affected.
      failures.increment();
      log.error("listener failed kind={} listener={}", name, listener.getClass().getName(), e);
    }
  }
}
