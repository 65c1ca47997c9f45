package io.quorate.consensus.raft.client;

import io.quorate.core.EventLoop;
import io.quorate.core.callback.Scope;
import io.quorate.core.callback.Wakeup;
import io.quorate.core.flow.AnswerSize;
import io.quorate.core.flow.LinkBudget;
import java.util.ArrayDeque;
import java.util.Deque;
import java.util.function.BiConsumer;

/**
 * Holds the reads of one client until the node's link has room for their expected answers. Owned by
 * the loop of Raft.
 */
final class HeldReads {
  /** Answers below this size take about as much of the link as their requests, and never wait. */
  private static final int SMALL_BYTES = 512;

  private static final long POLL_NANOS = 50_000_000;

  private final Scope scope;
  private final LinkBudget.Share share;
  private final AnswerSize answers = new AnswerSize();
  private final Deque<Attempt> queue = new ArrayDeque<>();
  private boolean polling;

  /** One attempt of a read. */
  interface Attempt {
    /** The time until the read's deadline; 0 or less if it has ended. */
    long leftNanos();

    /** Sends the request, and passes its answer or failure to {@code ended} on the loop. */
    void transmit(BiConsumer<byte[], Throwable> ended);

    void refuse(String reason);
  }

  HeldReads(Scope scope, EventLoop loop, LinkBudget budget) {
    this.scope = scope;
    this.share = budget.share(new Wakeup(loop, this::drain)::wake);
    // A node may open thousands of groups, whose first reads must not wait for each other.
    answers.saw(0);
  }

  void add(Attempt read) {
    if (queue.isEmpty() && hasRoom()) {
      transmit(read);
    } else {
      queue.add(read);
      drain();
    }
  }

  /** See {@link LinkBudget.Share#expectedNanos}. */
  long expectedNanos() {
    return share.expectedNanos();
  }

  /** Drops the waiting reads, which the client fails. */
  void close() {
    queue.clear();
    share.restart();
  }

  boolean expectsSmallAnswers() {
    return answers.bytes() < SMALL_BYTES;
  }

  private boolean hasRoom() {
    return expectsSmallAnswers() || share.roomBytes(answers.bytes()) > 0;
  }

  private void transmit(Attempt read) {
    LinkBudget.Batch batch = expectsSmallAnswers() ? null : share.sent(answers.bytes());
    read.transmit(
        (answer, error) -> {
          if (error == null) {
            answers.saw(answer.length);
          }
          if (batch != null) {
            batch.ended(error == null);
          }
        });
  }

  private void drain() {
    while (!queue.isEmpty()) {
      if (queue.element().leftNanos() <= share.expectedNanos()) {
        queue.remove().refuse("overloaded: earlier reads are still under way");
      } else if (hasRoom()) {
        transmit(queue.remove());
      } else {
        break;
      }
    }
    share.waits(!queue.isEmpty());
    if (!queue.isEmpty() && !polling) {
      polling = true;
      scope.later(POLL_NANOS, this::poll);
    }
  }

  private void poll() {
    polling = false;
    drain();
  }
}
