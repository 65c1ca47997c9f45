package io.quorate.replication.calls;

import io.quorate.core.EventLoop;
import io.quorate.core.NodeId;
import io.quorate.core.RefusedException;
import io.quorate.core.flow.Window;
import java.util.ArrayDeque;
import java.util.Deque;
import java.util.concurrent.CompletableFuture;
import java.util.function.Supplier;

/**
 * Keeps the requests of a bulk transfer with one peer within a {@link Window}. Senders take turns.
 * A turn begins when the window has room, so a piece is read only when it can be sent. Owned by the
 * event loop, on which all futures complete.
 */
public final class Pipeline {
  private final Requests requests;
  private final NodeId peer;
  private final Window window;
  private final EventLoop loop;
  private final Deque<Supplier<CompletableFuture<?>>> turns = new ArrayDeque<>();

  /** Requests that the transport has refused while others were in flight, oldest first. */
  private final Deque<Call> postponed = new ArrayDeque<>();

  /** The bytes that have arrived and are not stored yet. */
  private long heldBytes;

  private boolean inTurn;

  private record Call(byte[] payload, int answerBytes, CompletableFuture<byte[]> answer) {}

  /** Creates a pipeline; {@code loop} is that of the endpoint of {@code requests}. */
  public Pipeline(Requests requests, NodeId peer, Window window, EventLoop loop) {
    this.requests = requests;
    this.peer = peer;
    this.window = window;
    this.loop = loop;
  }

  /** The size for the next piece. */
  public int pieceBytes() {
    return window.pieceBytes();
  }

  /**
   * Runs {@code turn} once the window has room. The next turn begins after the future of this one
   * has completed. A turn handles its own failures.
   */
  public void inTurn(Supplier<CompletableFuture<?>> turn) {
    turns.add(turn);
    proceed();
  }

  /** Sends a request of the present turn, whose answer has about {@code answerBytes}. */
  public CompletableFuture<byte[]> request(byte[] payload, int answerBytes) {
    Call call = new Call(payload, answerBytes, new CompletableFuture<>());
    if (!postponed.isEmpty() || !send(call)) {
      postponed.add(call);
    }
    return call.answer;
  }

  /** Counts received bytes until they are stored, so that a slow disk slows the transfer down. */
  public void hold(int bytes, CompletableFuture<?> stored) {
    heldBytes += bytes;
    stored.whenCompleteAsync(
        (done, failure) -> {
          heldBytes -= bytes;
          proceed();
        },
        loop);
  }

  private void proceed() {
    if (inTurn
        || turns.isEmpty()
        || !postponed.isEmpty()
        || !window.hasRoom(requests.isCrowded(peer))
        || heldBytes + window.flyingBytes() >= window.maxBytes()) {
      return;
    }
    inTurn = true;
    turns
        .poll()
        .get()
        .whenCompleteAsync(
            (done, failure) -> {
              inTurn = false;
              proceed();
            },
            loop);
  }

  /** Returns false if the call must wait for the answer to another one. */
  private boolean send(Call call) {
    boolean isAlone = window.flyingBytes() == 0;
    if (!isAlone && !requests.isWritable(peer)) {
      return false;
    }
    CompletableFuture<byte[]> asked;
    try {
      asked = requests.send(peer, call.payload);
    } catch (IllegalArgumentException tooLarge) {
      call.answer.completeExceptionally(tooLarge);
      return true;
    }
    Window.Piece piece = window.sent(call.payload.length + call.answerBytes, requests.nowNanos());
    if (asked.isCompletedExceptionally() && !isAlone) {
      // The transport's queue may be full of this transfer's own pieces.
      window.lost(piece);
      return false;
    }
    boolean isFull = !isAlone && !requests.isWritable(peer);
    asked.whenCompleteAsync(
        (answer, failure) -> {
          if (isFull && failure instanceof RefusedException) {
            // A transport may also report its full queue in a later turn of the loop.
            window.lost(piece);
            postponed.addFirst(call);
            resume();
          } else {
            ended(call, piece, answer, failure);
          }
        },
        loop);
    return true;
  }

  private void ended(Call call, Window.Piece piece, byte[] answer, Throwable failure) {
    if (failure == null) {
      window.answered(piece, requests.nowNanos());
      call.answer.complete(answer);
    } else {
      window.lost(piece);
      call.answer.completeExceptionally(failure);
    }
    resume();
  }

  private void resume() {
    while (!postponed.isEmpty() && send(postponed.peek())) {
      postponed.poll();
    }
    proceed();
  }
}
