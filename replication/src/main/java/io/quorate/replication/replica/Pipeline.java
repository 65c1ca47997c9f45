package io.quorate.replication.replica;

import io.quorate.core.Clock;
import io.quorate.core.EventLoop;
import io.quorate.core.NodeId;
import io.quorate.core.flow.Window;
import io.quorate.core.transport.Endpoint;
import io.quorate.replication.calls.Calls;
import io.quorate.replication.calls.Requests;
import java.time.Duration;
import java.util.ArrayDeque;
import java.util.Deque;
import java.util.LinkedHashMap;
import java.util.Map;
import java.util.concurrent.CompletableFuture;

/**
 * Keeps the requests of one {@link RepairExchange} within a {@link Window}. A request counts with
 * its own bytes and those of the last answer of its kind. Owned by the event loop.
 */
final class Pipeline {
  private static final long MAX_BYTES = 8 << 20;
  private static final int FIRST_ANSWER_BYTES = 64 << 10;

  /** Limits the cells in memory: each batch holds at most one request or answer. */
  private static final int MAX_BATCHES = 32;

  /** About the time that both sides need for one batch. */
  private static final long BATCH_NANOS = 4_000_000;

  private final Link link;
  private final NodeId peer;
  private final Window window = new Window(MAX_BYTES);
  private final Deque<Waiting> waiting = new ArrayDeque<>();
  private final Map<Class<?>, Integer> answerBytes = new LinkedHashMap<>();
  private long shortestNanos = Long.MAX_VALUE;

  /**
   * The means by which all exchanges of a replica reach its peers.
   *
   * @param summaries for hashes and versions
   * @param cells for values; separate, so that quick summaries do not shorten their time-out
   */
  record Link(Requests summaries, Requests cells, Clock clock, EventLoop loop) {
    private static final Duration MIN_TIMEOUT = Duration.ofSeconds(5);

    static Link over(Endpoint endpoint, Clock clock, EventLoop loop) {
      return new Link(
          new Requests(endpoint, clock, MIN_TIMEOUT),
          new Requests(endpoint, clock, MIN_TIMEOUT),
          clock,
          loop);
    }
  }

  private record Waiting(Class<?> kind, byte[] payload, CompletableFuture<byte[]> answer) {}

  Pipeline(Link link, NodeId peer) {
    this.link = link;
    this.peer = peer;
  }

  /** The number of batches that fill the shortest round trip so far; 1 within a data centre. */
  int batches() {
    return (int) Math.max(1, Math.min(MAX_BATCHES, shortestNanos / BATCH_NANOS));
  }

  /** Sends the encoded {@code question} once the window has room; completes on the loop. */
  CompletableFuture<byte[]> request(RepairMessage question, byte[] payload) {
    CompletableFuture<byte[]> answer = new CompletableFuture<>();
    waiting.add(new Waiting(question.getClass(), payload, answer));
    fillWindow();
    return answer;
  }

  /** Drops the requests that have not been sent; their futures never complete. */
  void dropWaiting() {
    waiting.clear();
  }

  private void fillWindow() {
    while (window.hasRoom() && !waiting.isEmpty()) {
      Waiting next = waiting.poll();
      Calls.orFail(next.answer, () -> send(next));
    }
  }

  private void send(Waiting request) {
    boolean carriesCells =
        request.kind == RepairMessage.Fetch.class || request.kind == RepairMessage.Push.class;
    CompletableFuture<byte[]> asked =
        (carriesCells ? link.cells() : link.summaries()).send(peer, request.payload);
    int bytes = request.payload.length + answerBytes.getOrDefault(request.kind, FIRST_ANSWER_BYTES);
    Window.Piece piece = window.sent(bytes, link.clock().monotonicNanos());
    asked.whenCompleteAsync(
        (answer, failure) -> {
          if (failure == null) {
            long nowNanos = link.clock().monotonicNanos();
            shortestNanos = Math.min(shortestNanos, nowNanos - piece.sentNanos());
            answerBytes.put(request.kind, answer.length);
            window.answered(piece, nowNanos);
            request.answer.complete(answer);
          } else {
            window.lost(piece);
            request.answer.completeExceptionally(failure);
          }
          fillWindow();
        },
        link.loop());
  }
}
