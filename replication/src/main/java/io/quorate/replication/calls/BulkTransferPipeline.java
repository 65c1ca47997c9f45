package io.quorate.replication.calls;

import io.quorate.core.Environment;
import io.quorate.core.EventLoop;
import io.quorate.core.NodeId;
import io.quorate.core.RefusedException;
import io.quorate.core.flow.CongestionWindow;
import io.quorate.core.future.FailureInspector;
import io.quorate.core.lifecycle.Scope;
import io.quorate.core.remote.BulkTraffic;
import io.quorate.core.remote.PeerChannel;
import io.quorate.core.remote.RequestTimeouts;
import java.util.ArrayDeque;
import java.util.Deque;
import java.util.LinkedHashSet;
import java.util.Optional;
import java.util.Set;
import java.util.concurrent.CompletableFuture;
import java.util.function.Supplier;

/**
 * Keeps the requests of a bulk transfer with one peer within a {@link CongestionWindow}. Senders
 * take turns. A turn begins when the window has room, so a piece is read only when it can be sent.
 * Owned by the event loop, on which all futures complete.
 */
public final class BulkTransferPipeline {
  private final PeerChannel channel;
  private final RequestTimeouts timeouts;
  private final NodeId peer;
  private final CongestionWindow window;
  private final DiskCredit credit;
  private final EventLoop loop;
  private final Deque<Supplier<CompletableFuture<?>>> turns = new ArrayDeque<>();

  /** Requests that the transport has refused while others were in flight, oldest first. */
  private final Deque<Call> postponed = new ArrayDeque<>();

  /** The pieces that take room in the window. */
  private final Set<CongestionWindow.Piece> flying = new LinkedHashSet<>();

  /** The bytes that have arrived and are not stored yet. */
  private long heldBytes;

  private boolean inTurn;

  private record Call(
      byte[] payload,
      int answerBytes,
      Optional<byte[]> receipt,
      CompletableFuture<byte[]> answer) {}

  /** Creates a pipeline; {@code loop} is that of {@code channel}. */
  public BulkTransferPipeline(
      PeerChannel channel,
      RequestTimeouts timeouts,
      NodeId peer,
      CongestionWindow window,
      EventLoop loop) {
    this.channel = channel;
    this.timeouts = timeouts;
    this.peer = peer;
    this.window = window;
    this.credit = new DiskCredit(window);
    this.loop = loop;
  }

  /** Subjects this unused pipeline to the budget for transfers, and returns it. */
  public BulkTransferPipeline inBackground(Environment environment) {
    Scope scope = new Scope(loop, environment.clock(), "the transfer");
    window.within(BulkTraffic.lane(environment, peer, scope, this::proceed));
    return this;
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
    return begin(new Call(payload, answerBytes, Optional.empty(), new CompletableFuture<>()));
  }

  /**
   * Sends a request of the present turn that the peer answers after a sync; see {@link DiskCredit}.
   *
   * @param receipt a small request without effect, which the peer answers at once
   */
  public CompletableFuture<byte[]> store(byte[] payload, byte[] receipt) {
    Call call = new Call(payload, 0, Optional.of(receipt), new CompletableFuture<>());
    credit.sent(payload.length);
    return begin(call)
        .whenComplete((answer, failure) -> {
          if (failure == null) {
            credit.stored(payload.length);
          } else {
            credit.lost(payload.length);
          }
        });
  }

  private CompletableFuture<byte[]> begin(Call call) {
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
        || !credit.hasRoom()
        || heldBytes + window.flyingBytes() >= window.maxBytes()
        || !window.hasRoom(channel.isCrowded(peer))) {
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
    if (!isAlone && !channel.isWritable(peer)) {
      return false;
    }
    CompletableFuture<byte[]> asked;
    try {
      asked = timeouts.ask(peer, timeout -> channel.requestAdmitted(peer, call.payload, timeout));
    } catch (IllegalArgumentException tooLarge) {
      call.answer.completeExceptionally(tooLarge);
      return true;
    }
    CongestionWindow.Piece piece =
        window.sent(call.payload.length + call.answerBytes, channel.nowNanos());
    if (asked.isCompletedExceptionally() && !isAlone) {
      // The transport's queue may be full of this transfer's own pieces.
      window.lost(piece);
      return false;
    }
    boolean isFull = !isAlone && !channel.isWritable(peer);
    flying.add(piece);
    call.receipt.ifPresent(receipt -> askForReceipt(receipt, piece));
    asked.whenCompleteAsync(
        (answer, wrapped) -> {
          Throwable failure = FailureInspector.cause(wrapped);
          if (failure == null) {
            land(piece, call.payload.length + answer.length);
          } else if (flying.remove(piece)) {
            window.lost(piece);
          }
          if (isFull && failure instanceof RefusedException) {
            // A transport may also report its full queue in a later turn of the loop.
            postponed.addFirst(call);
          } else if (failure == null) {
            call.answer.complete(answer);
          } else {
            call.answer.completeExceptionally(failure);
          }
          resume();
        },
        loop);
    return true;
  }

  private void askForReceipt(byte[] receipt, CongestionWindow.Piece piece) {
    // Unmeasured, since its quick answer must not shorten the time-out of the pieces.
    channel
        .request(peer, receipt, timeouts.min())
        .whenCompleteAsync(
            (answer, failure) -> {
              // If the receipt fails, the outcome of the piece takes its place.
              if (failure == null) {
                land(piece, piece.bytes());
                resume();
              }
            },
            loop);
  }

  private void land(CongestionWindow.Piece piece, int carriedBytes) {
    if (flying.remove(piece)) {
      window.answered(piece, carriedBytes, channel.nowNanos());
    }
  }

  private void resume() {
    while (!postponed.isEmpty() && send(postponed.peek())) {
      postponed.poll();
    }
    proceed();
  }
}
