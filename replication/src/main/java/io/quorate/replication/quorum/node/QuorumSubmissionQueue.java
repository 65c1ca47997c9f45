package io.quorate.replication.quorum.node;

import io.quorate.core.Clock;
import io.quorate.core.Environment;
import io.quorate.core.EventLoop;
import io.quorate.core.RefusedException;
import io.quorate.core.lifecycle.LoopWakeup;
import io.quorate.replication.calls.StoreAdmissionLimiter;
import io.quorate.replication.local.store.Key;
import io.quorate.replication.quorum.Consistency;
import io.quorate.replication.quorum.core.CoordinatorCore;
import io.quorate.replication.quorum.core.Operation;
import java.util.ArrayList;
import java.util.List;
import java.util.Queue;
import java.util.concurrent.CompletableFuture;
import java.util.concurrent.ConcurrentLinkedQueue;
import java.util.stream.Stream;

/**
 * Admits the reads and writes of callers, and queues them for the event loop of a {@link
 * QuorumNode}. Thread-safe.
 */
final class QuorumSubmissionQueue {
  private final Clock clock;
  private final Queue<Submission> submitted = new ConcurrentLinkedQueue<>();
  private final LoopWakeup wakeup;
  private final StoreAdmissionLimiter admission;

  /** One lane for the reads and one for the writes of each level, which differ in latency. */
  private final List<StoreAdmissionLimiter> lanes;

  private volatile boolean closed;

  /** An operation that was asked for and not begun. */
  record Submission(
      Operation.Kind kind,
      Key key,
      Consistency level,
      byte[] value,
      long ttlMillis,
      long timeoutNanos,
      boolean inBulk,
      long enteredNanos,
      StoreAdmissionLimiter.Entry entry,
      CompletableFuture<CoordinatorCore.Outcome> result) {
    long bytes() {
      return value == null ? 0 : value.length;
    }
  }

  /** Runs {@code drain} on {@code loop} when operations are queued. */
  QuorumSubmissionQueue(
      Environment environment, EventLoop loop, int maxOperations, Runnable drain) {
    this.clock = environment.clock();
    this.wakeup = new LoopWakeup(loop, drain);
    this.admission = new StoreAdmissionLimiter(environment, maxOperations);
    this.lanes = Stream.generate(admission::lane).limit(2L * Consistency.values().length).toList();
  }

  /** Queues an operation, or fails the future if the store is closed or overloaded. */
  CompletableFuture<CoordinatorCore.Outcome> submit(
      Operation.Kind kind,
      Key key,
      Consistency level,
      byte[] value,
      long ttlMillis,
      long timeoutNanos,
      boolean inBulk) {
    CompletableFuture<CoordinatorCore.Outcome> result = new CompletableFuture<>();
    if (closed) {
      result.completeExceptionally(new RefusedException("the store is closed"));
      return result;
    }
    StoreAdmissionLimiter.Entry entry =
        laneOf(kind, level).enter(timeoutNanos, value == null ? 0 : value.length);
    if (entry.isRefused()) {
      result.completeExceptionally(new RefusedException(admission.refusal(entry)));
      return result;
    }
    submitted.add(
        new Submission(
            kind,
            key,
            level,
            value,
            ttlMillis,
            timeoutNanos,
            inBulk,
            clock.monotonicNanos(),
            entry,
            result));
    if (!wakeup.wake()) {
      refuseSubmitted();
    }
    return result;
  }

  private StoreAdmissionLimiter laneOf(Operation.Kind kind, Consistency level) {
    return lanes.get(2 * level.ordinal() + (kind == Operation.Kind.GET ? 0 : 1));
  }

  /** Releases the capacity that {@code submission} has held. */
  void leave(Submission submission, boolean isAnswer) {
    long tookNanos = clock.monotonicNanos() - submission.enteredNanos;
    laneOf(submission.kind, submission.level).leave(isAnswer, submission.bytes(), tookNanos);
  }

  void refuseSubmitted() {
    for (Submission next = submitted.poll(); next != null; next = submitted.poll()) {
      refuse(next, "the store is closed");
    }
  }

  void refuse(Submission submission, String reason) {
    leave(submission, false);
    submission.result.completeExceptionally(new RefusedException(reason));
  }

  /** Removes and returns the queued operations, oldest first. */
  List<Submission> takeAll() {
    List<Submission> arrived = new ArrayList<>();
    for (Submission next = submitted.poll(); next != null; next = submitted.poll()) {
      arrived.add(next);
    }
    return arrived;
  }

  /** The number of operations that were admitted and have not ended. */
  int count() {
    return admission.count();
  }

  /** Refuses all later operations. */
  void close() {
    closed = true;
  }

  boolean isClosed() {
    return closed;
  }
}
