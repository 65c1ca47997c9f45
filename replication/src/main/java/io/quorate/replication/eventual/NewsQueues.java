package io.quorate.replication.eventual;

import io.quorate.core.Environment;
import io.quorate.core.EventLoop;
import io.quorate.core.NodeId;
import io.quorate.core.callback.Scope;
import io.quorate.core.callback.Wakeup;
import io.quorate.core.flow.LinkBudget;
import io.quorate.core.transport.Endpoint;
import java.time.Duration;
import java.util.ArrayDeque;
import java.util.Deque;
import java.util.List;
import java.util.Map;
import java.util.TreeMap;

/**
 * Sends the frames of {@link News} within the node's {@link LinkBudget}, and leaves the surplus to
 * repair. An empty request follows each batch, and its answer is the receipt. Releases before 0.2.0
 * refuse that request, so their share does not grow. Owned by the event loop.
 */
final class NewsQueues {
  /** The bytes in each period, for all members together, that need no budget and no receipt. */
  private static final int FREE_BYTES = 8 << 10;

  private static final long PERIOD_NANOS = 100_000_000;
  private static final long MAX_QUEUE_BYTES = 4 << 20;
  private static final Duration TIMEOUT = Duration.ofSeconds(10);

  private final Scope scope;
  private final Endpoint endpoint;
  private final LinkBudget budget;
  private final Map<NodeId, Queue> queues = new TreeMap<>();
  private long periodNanos;
  private long periodBytes;

  NewsQueues(Environment environment, EventLoop loop, Endpoint endpoint) {
    this.scope = new Scope(loop, environment.clock(), "the store");
    this.endpoint = endpoint;
    this.budget = LinkBudget.sending(environment);
    this.periodNanos = scope.nowNanos();
  }

  void send(List<NodeId> members, byte[] frame) {
    if (scope.nowNanos() - periodNanos > PERIOD_NANOS) {
      periodNanos = scope.nowNanos();
      periodBytes = 0;
      queues.values().removeIf(queue -> queue.frames.isEmpty() && !members.contains(queue.member));
    }
    periodBytes += (long) frame.length * members.size();
    for (NodeId member : members) {
      if (periodBytes <= FREE_BYTES) {
        endpoint.send(member, frame);
      } else {
        queues.computeIfAbsent(member, Queue::new).add(frame);
      }
    }
  }

  /** Sends the waiting frames at once, since no repair can fetch them from a closed store. */
  void close() {
    scope.close();
    for (Queue queue : queues.values()) {
      queue.frames.forEach(frame -> endpoint.send(queue.member, frame));
      queue.frames.clear();
      queue.share.restart();
    }
  }

  private final class Queue {
    final NodeId member;
    final Deque<byte[]> frames = new ArrayDeque<>();
    final LinkBudget.Share share = budget.share(new Wakeup(scope, this::proceed)::wake);
    private long queuedBytes;
    private boolean polling;

    Queue(NodeId member) {
      this.member = member;
    }

    void add(byte[] frame) {
      if (queuedBytes < MAX_QUEUE_BYTES) {
        frames.add(frame);
        queuedBytes += frame.length;
        proceed();
      }
    }

    private void proceed() {
      while (!frames.isEmpty()) {
        long roomBytes = share.roomBytes(frames.element().length);
        if (roomBytes <= 0) {
          break;
        }
        sendBatch(Math.min(roomBytes, News.FRAME_BYTES));
      }
      share.waits(!frames.isEmpty());
      if (!frames.isEmpty() && !polling) {
        polling = true;
        scope.later(
            PERIOD_NANOS,
            () -> {
              polling = false;
              proceed();
            });
      }
    }

    private void sendBatch(long roomBytes) {
      int bytes = 0;
      while (!frames.isEmpty() && bytes < roomBytes) {
        bytes += frames.element().length;
        endpoint.send(member, frames.remove());
      }
      queuedBytes -= bytes;
      LinkBudget.Batch batch = share.sent(bytes);
      endpoint
          .request(member, new byte[0], TIMEOUT)
          .whenComplete((receipt, failure) -> batch.ended(failure == null));
    }
  }
}
