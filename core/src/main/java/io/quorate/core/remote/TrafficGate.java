package io.quorate.core.remote;

import io.quorate.core.Environment;
import io.quorate.core.EventLoop;
import io.quorate.core.NodeId;
import io.quorate.core.RefusedException;
import io.quorate.core.callback.Futures;
import io.quorate.core.callback.Scope;
import io.quorate.core.callback.Wakeup;
import io.quorate.core.flow.LinkBudget;
import io.quorate.core.flow.TransferBudget;
import java.util.ArrayDeque;
import java.util.Deque;
import java.util.LinkedHashMap;
import java.util.List;
import java.util.Map;
import java.util.concurrent.CompletableFuture;
import java.util.function.LongFunction;

/**
 * Holds the requests of one {@link PeerChannel} until a budget of the node has room for them.
 * Requests to one peer that draw on the same budget leave in order. Thread-safe; the queues are
 * owned by the channel's loop.
 */
final class TrafficGate {
  /** Smaller payloads take about as much of the link as their framing, and never wait. */
  static final int SMALL_BYTES = 512;

  private static final long POLL_NANOS = 50_000_000;

  private final Environment environment;
  private final EventLoop loop;
  private final Scope scope;
  private final Map<Route, Lane> lanes = new LinkedHashMap<>();

  /** The needs of one request, which waits for at most {@code patienceNanos}. */
  record Demand(
      NodeId peer, Traffic traffic, int requestBytes, int answerBytes, long patienceNanos) {}

  private record Route(NodeId peer, boolean isBulk, boolean isInbound) {}

  private record Held(
      int bytes,
      long deadlineNanos,
      LongFunction<CompletableFuture<byte[]>> send,
      CompletableFuture<byte[]> answer) {}

  TrafficGate(Environment environment, EventLoop loop, Scope scope) {
    this.loop = loop;
    this.environment = environment;
    this.scope = scope;
  }

  /** Calls {@code send} on the loop, with the remaining patience, once the budget has room. */
  CompletableFuture<byte[]> submit(Demand demand, LongFunction<CompletableFuture<byte[]>> send) {
    boolean isBulk = demand.traffic == Traffic.BULK;
    Route route =
        new Route(demand.peer, isBulk, !isBulk && demand.answerBytes > demand.requestBytes);
    Held held =
        new Held(
            Math.max(demand.requestBytes, demand.answerBytes),
            scope.nowNanos() + demand.patienceNanos,
            send,
            new CompletableFuture<>());
    if (scope.inLoop()) {
      add(route, held);
    } else if (!scope.offer(() -> add(route, held))) {
      held.answer.completeExceptionally(new RefusedException("this node has closed"));
    }
    return held.answer;
  }

  private void add(Route route, Held held) {
    Lane lane = lanes.computeIfAbsent(route, Lane::new);
    lane.queue.add(held);
    lane.drain();
  }

  /** Refuses the waiting requests; call this after the scope has closed. */
  void close() {
    scope.finish(() -> List.copyOf(lanes.values()).forEach(Lane::drain));
  }

  private final class Lane {
    private final Route route;
    private final Deque<Held> queue = new ArrayDeque<>();
    private final LinkBudget.Share share;
    private final TransferBudget.Lane transfer;
    private long sentPieces;
    private int flying;
    private boolean polling;

    Lane(Route route) {
      this.route = route;
      LinkBudget link =
          route.isInbound ? LinkBudget.receiving(environment) : LinkBudget.sending(environment);
      this.share = link.share(new Wakeup(loop, this::drain)::wake);
      this.transfer = TransferBudget.of(environment).lane(route.peer, scope, this::drain);
    }

    void drain() {
      while (!queue.isEmpty()) {
        Held next = queue.element();
        long leftNanos = next.deadlineNanos - scope.nowNanos();
        if (next.answer.isDone() || scope.isClosed() || leftNanos <= 0) {
          String why = scope.isClosed() ? "the service is closed" : "the link is overloaded";
          queue
              .remove()
              .answer
              .completeExceptionally(
                  new RefusedException("request to " + route.peer + " was not sent: " + why));
        } else if (route.isBulk ? transfer.admits(next.bytes) : share.roomBytes(next.bytes) > 0) {
          send(queue.remove(), leftNanos);
        } else {
          break;
        }
      }
      share.waits(!route.isBulk && !queue.isEmpty());
      if (!queue.isEmpty() && !polling) {
        polling = true;
        scope.finishAfter(POLL_NANOS, this::poll);
      }
    }

    private void poll() {
      polling = false;
      drain();
    }

    private void send(Held held, long leftNanos) {
      long piece = sentPieces++;
      LinkBudget.Batch batch = route.isBulk ? null : share.sent(held.bytes);
      if (route.isBulk) {
        transfer.sent(piece, held.bytes);
      }
      flying++;
      Futures.begun(() -> held.send.apply(leftNanos))
          .whenComplete(
              (answer, failure) -> {
                if (batch != null) {
                  batch.ended(failure == null);
                } else if (failure == null) {
                  transfer.answered(piece, held.bytes);
                } else {
                  transfer.lost(piece);
                }
                // The measurements of a peer that has failed are dropped, since it may have left.
                if (--flying == 0 && failure != null && queue.isEmpty()) {
                  lanes.remove(route, this);
                }
                Futures.settle(held.answer, answer, failure);
              });
    }
  }
}
