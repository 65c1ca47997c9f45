package io.quorate.consensus.raft.client;

import io.quorate.consensus.raft.core.MedianEstimator;
import io.quorate.core.EventLoop;
import io.quorate.core.flow.BatchLingerPolicy;
import io.quorate.core.lifecycle.Scope;
import java.util.concurrent.atomic.AtomicInteger;
import java.util.concurrent.atomic.AtomicReference;

/**
 * Delays a small batch of commands so that callers that have just received their answers can add
 * their next commands, by the rules of {@link BatchLingerPolicy} and {@link BatchJoinPolicy}. Owned
 * by the group's loop, unless stated otherwise.
 */
final class CommandBatchDelay {
  /** Larger batches gain more from overlapping with each other than from growing. */
  private static final int MAX_BYTES = 48 << 10;

  /** A batch in flight, known by its last command. */
  private record Flight(PendingCommand<?> last, long sentNanos) {}

  private final BatchLingerPolicy lingerPolicy = new BatchLingerPolicy();
  private final BatchJoinPolicy joinPolicy = new BatchJoinPolicy();
  private final MedianEstimator loneTrip = new MedianEstimator();
  private final Scope scope;
  private final Runnable resume;

  /** The answers that no policy has counted yet, and the time of the first. */
  private final AtomicInteger answers = new AtomicInteger();

  private volatile long answeredNanos;

  /** The batch that was sent last; null once it is answered. */
  private final AtomicReference<Flight> newest = new AtomicReference<>();

  /** The batch that was sent while no other was in flight; null once it is answered. */
  private final AtomicReference<Flight> lone = new AtomicReference<>();

  /** True while a batch waits for the answer to {@link #newest}. */
  private volatile boolean joining;

  /** The latency of the last batch. */
  private long tripNanos;

  /** Ends the present wait at {@link #timerNanos}; null if there is none. */
  private EventLoop.Timer timer;

  private long timerNanos;

  CommandBatchDelay(Scope scope, Runnable resume) {
    this.scope = scope;
    this.resume = resume;
  }

  /** Records a batch that ends with {@code last}. */
  void sent(PendingCommand<?> last) {
    Flight batch = new Flight(last, scope.nowNanos());
    joinPolicy.sent(batch.sentNanos);
    if (newest.getAndSet(batch) == null) {
      lone.set(batch);
    }
    if (last.isDone()) {
      // The answer to an earlier attempt has arrived on another thread.
      abandon();
    }
  }

  /** Records that the batches in flight may get no answer, so that no batch waits for them. */
  void abandon() {
    lone.set(null);
    newest.set(null);
  }

  /** Records the answer to {@code command}. Any thread. */
  void answered(PendingCommand<?> command) {
    if (answers.getAndIncrement() == 0) {
      answeredNanos = scope.nowNanos();
    }
    Flight batch = lone.get();
    if (batch != null && batch.last == command && lone.compareAndSet(batch, null)) {
      loneTrip.add(scope.nowNanos() - batch.sentNanos);
    }
    batch = newest.get();
    if (batch != null && batch.last == command && newest.compareAndSet(batch, null) && joining) {
      // The callers may not return, and only an arrival or the timer would end the wait.
      scope.offer(resume);
    }
  }

  /**
   * Records new commands.
   *
   * @param lastTripNanos the latency of the last batch
   * @param syncNanos the usual time of a sync; 0 if it is unknown
   */
  void arrived(int commands, long lastTripNanos, long syncNanos) {
    tripNanos = lastTripNanos;
    joinPolicy.measured(syncNanos, loneTrip.nanos());
    countAnswers();
    long nowNanos = scope.nowNanos();
    joinPolicy.arrived(commands, nowNanos);
    for (int i = 0; i < commands; i++) {
      lingerPolicy.arrived(nowNanos);
    }
  }

  private void countAnswers() {
    long sinceNanos = answeredNanos;
    int count = answers.getAndSet(0);
    if (count > 0) {
      lingerPolicy.answered(count, sinceNanos - tripNanos, sinceNanos);
      joinPolicy.answered(count, sinceNanos);
    }
  }

  /** Returns whether a batch of about {@code bytes} should wait, and if so resumes it in time. */
  boolean holds(long bytes) {
    long nowNanos = scope.nowNanos();
    long waitNanos = bytes < MAX_BYTES ? waitNanos(nowNanos) : 0;
    joining &= waitNanos > 0;
    if (timer != null && (waitNanos == 0 || nowNanos + waitNanos - timerNanos < 0)) {
      timer.cancel();
      timer = null;
    }
    if (waitNanos > 0 && timer == null) {
      timerNanos = nowNanos + waitNanos;
      timer = scope.schedule(waitNanos, this::endWait);
    }
    return waitNanos > 0;
  }

  private long waitNanos(long nowNanos) {
    if (!joinPolicy.applies(nowNanos)) {
      joining = false;
      return lingerPolicy.waitNanos(nowNanos);
    }
    // In this order, an answer on another thread is either counted here, or resumes the batch.
    joining = true;
    boolean inFlight = newest.get() != null;
    joining = inFlight;
    countAnswers();
    return Math.max(joinPolicy.waitNanos(inFlight, nowNanos), lingerPolicy.waitNanos(nowNanos));
  }

  private void endWait() {
    timer = null;
    resume.run();
  }
}
