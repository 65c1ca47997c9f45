package io.quorate.core.remote;

import io.quorate.core.Environment;
import io.quorate.core.NodeId;
import io.quorate.core.RefusedException;
import io.quorate.core.flow.BudgetClaim;
import io.quorate.core.flow.TransferLane;
import io.quorate.core.future.FutureCombinators;
import io.quorate.core.lifecycle.Scope;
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

  private final Environment environment;
  private final Scope scope;
  private final Map<Route, Lane> lanes = new LinkedHashMap<>();

  /** The needs of one request, which waits for at most {@code timeoutNanos}. */
  record Demand(
      NodeId peer, Traffic traffic, int requestBytes, int answerBytes, long timeoutNanos) {}

  private record Route(NodeId peer, boolean isBulk, boolean isInbound) {}

  private record Held(
      int bytes,
      long deadlineNanos,
      LongFunction<CompletableFuture<byte[]>> send,
      CompletableFuture<byte[]> answer) {}

  TrafficGate(Environment environment, Scope scope) {
    this.environment = environment;
    this.scope = scope;
  }

  /** Calls {@code send} on the loop, with the remaining timeout, once the budget has room. */
  CompletableFuture<byte[]> submit(Demand demand, LongFunction<CompletableFuture<byte[]>> send) {
    boolean isBulk = demand.traffic == Traffic.BULK;
    Route route =
        new Route(demand.peer, isBulk, !isBulk && demand.answerBytes > demand.requestBytes);
    Held held =
        new Held(
            Math.max(demand.requestBytes, demand.answerBytes),
            scope.nowNanos() + demand.timeoutNanos,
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
    if (scope.isClosed()) {
      refuse(route, held);
    } else {
      lanes
          .computeIfAbsent(route, its -> its.isBulk ? new BulkLane(its) : new ForegroundLane(its))
          .add(held);
    }
  }

  /** Refuses the waiting requests; call this after the scope has closed. */
  void close() {
    scope.finish(() -> List.copyOf(lanes.values()).forEach(Lane::close));
  }

  private boolean isOver(Held held) {
    return held.answer.isDone() || scope.isClosed() || held.deadlineNanos - scope.nowNanos() <= 0;
  }

  private void refuse(Route route, Held held) {
    String why = scope.isClosed() ? "the service is closed" : "the link is overloaded";
    held.answer.completeExceptionally(
        new RefusedException("request to " + route.peer + " was not sent: " + why));
  }

  /** The requests of one route. */
  private abstract class Lane {
    final Route route;

    private int flying;

    Lane(Route route) {
      this.route = route;
    }

    abstract void add(Held held);

    abstract boolean isEmpty();

    abstract void close();

    void transmit(Held held, BudgetClaim claim) {
      flying++;
      FutureCombinators.begun(
              () -> held.send.apply(Math.max(1, held.deadlineNanos - scope.nowNanos())))
          .whenComplete((answer, failure) -> {
            claim.ended(failure == null);
            // The measurements of a peer that has failed are dropped, since it may have left.
            if (--flying == 0 && failure != null && isEmpty()) {
              lanes.remove(route, this);
            }
            FutureCombinators.settle(held.answer, answer, failure);
          });
    }
  }

  private final class ForegroundLane extends Lane implements SendQueue.Sender<Held> {
    private final SendQueue<Held> queue;

    ForegroundLane(Route route) {
      super(route);
      this.queue =
          route.isInbound
              ? SendQueue.forReads(environment, scope, this)
              : SendQueue.forWrites(environment, scope, this);
    }

    @Override
    void add(Held held) {
      queue.add(held);
      queue.drain();
    }

    @Override
    boolean isEmpty() {
      return queue.isEmpty();
    }

    @Override
    void close() {
      queue.restart();
      queue.removeAll().forEach(this::refuse);
    }

    @Override
    public int bytes(Held held) {
      return held.bytes;
    }

    @Override
    public void send(List<Held> batch) {
      for (Held held : batch) {
        if (isOver(held)) {
          refuse(held);
        } else {
          transmit(held, queue.sent(held.bytes));
        }
      }
    }

    @Override
    public boolean isLate(Held held, long neededNanos) {
      return isOver(held);
    }

    @Override
    public void refuse(Held held) {
      TrafficGate.this.refuse(route, held);
    }
  }

  /** Needs no timer: a transfer that was not admitted is resumed until it is. */
  private final class BulkLane extends Lane {
    private final Deque<Held> queue = new ArrayDeque<>();
    private final TransferLane transfer;
    private long sentPieces;

    BulkLane(Route route) {
      super(route);
      this.transfer = BulkTraffic.lane(environment, route.peer, scope, this::drain);
    }

    @Override
    void add(Held held) {
      queue.add(held);
      drain();
    }

    @Override
    boolean isEmpty() {
      return queue.isEmpty();
    }

    @Override
    void close() {
      drain();
    }

    private void drain() {
      while (!queue.isEmpty()) {
        if (isOver(queue.element())) {
          refuse(route, queue.remove());
        } else if (transfer.admits(queue.element().bytes)) {
          send(queue.remove(), sentPieces++);
        } else {
          return;
        }
      }
    }

    private void send(Held held, long piece) {
      transfer.sent(piece, held.bytes);
      transmit(
          held,
          answered -> {
            if (answered) {
              transfer.answered(piece, held.bytes);
            } else {
              transfer.lost(piece);
            }
          });
    }
  }
}
