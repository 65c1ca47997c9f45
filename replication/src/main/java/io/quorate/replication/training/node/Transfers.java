package io.quorate.replication.training.node;

import io.quorate.core.Environment;
import io.quorate.core.NodeId;
import io.quorate.core.OperationException;
import io.quorate.core.callback.Failures;
import io.quorate.core.callback.Scope;
import io.quorate.core.flow.TransferBudget;
import io.quorate.core.flow.Window;
import java.util.ArrayDeque;
import java.util.Deque;
import java.util.concurrent.CompletableFuture;
import java.util.function.BooleanSupplier;

/**
 * The bulk transfers of a worker in one direction, which share a window. A transfer moves a range
 * of bytes in pieces, and continues from the first piece that has failed. Owned by the event loop.
 */
final class Transfers {
  private static final int MAX_PIECE_BYTES = 512 << 10;

  /** Half of a transport's default queue, which a whole window of a long link would overflow. */
  private static final int MAX_BURST_BYTES = 4 << 20;

  private static final long MIN_BURST_NANOS = 500_000;

  private static final int MAX_ATTEMPTS = 5;
  private static final long PAUSE_NANOS = 50_000_000;

  /** Moves one piece. */
  interface Mover {
    /** Completes with false if the peer no longer wants the transfer. */
    CompletableFuture<Boolean> move(long from, int count);
  }

  private final Scope scope;
  private final TransferBudget.Lane lane;
  private final Window window;

  /** Tells whether the transport's queue, in which the pieces wait, is half full. */
  private final BooleanSupplier crowded;

  /** The transfers that have a piece to send, oldest first. */
  private final Deque<Transfer> ready = new ArrayDeque<>();

  private boolean sending;
  private boolean sendScheduled;

  /** The round trip of the last answered piece. */
  private long roundTripNanos;

  Transfers(Scope scope, Environment environment, NodeId master, BooleanSupplier crowded) {
    this.crowded = crowded;
    this.lane = TransferBudget.of(environment).lane(master, scope, this::send);
    this.window = Window.of(environment).within(lane);
    this.scope = scope;
  }

  /**
   * Moves {@code bytes} bytes. The result completes only when no piece is in flight.
   *
   * @param wanted asked before a failed piece is repeated
   * @return false if the peer has stopped the transfer
   */
  CompletableFuture<Boolean> run(long bytes, Mover mover, BooleanSupplier wanted) {
    Transfer transfer = new Transfer(bytes, mover, wanted);
    transfer.resume();
    return transfer.done;
  }

  private void send() {
    // A piece may fail before its call returns.
    if (sending) {
      return;
    }
    sending = true;
    try {
      long beforeBytes = window.flyingBytes();
      while (!ready.isEmpty() && window.hasRoom()) {
        if (window.flyingBytes() - beforeBytes >= MAX_BURST_BYTES
            || (window.flyingBytes() > 0 && crowded.getAsBoolean())) {
          sendLater();
          return;
        }
        ready.getFirst().sendNext();
      }
    } finally {
      sending = false;
    }
  }

  /** Continues when the link has carried about one burst, even if no answer has come by then. */
  private void sendLater() {
    if (!sendScheduled) {
      sendScheduled = true;
      long burstNanos = roundTripNanos / Math.max(1, window.limitBytes() / MAX_BURST_BYTES);
      scope.later(
          Math.max(MIN_BURST_NANOS, burstNanos),
          () -> {
            sendScheduled = false;
            send();
          });
    }
  }

  private final class Transfer {
    private final long bytes;
    private final Mover mover;
    private final BooleanSupplier wanted;
    private final CompletableFuture<Boolean> done = new CompletableFuture<>();
    private long next;
    private int flying;
    private boolean stopped;

    /** The failure of the first piece that has failed in this attempt, and its offset; or null. */
    private Throwable failure;

    private long failedFrom;

    /** The attempts that have failed at the same offset. */
    private int attempts;

    private long resumedFrom;

    Transfer(long bytes, Mover mover, BooleanSupplier wanted) {
      this.bytes = bytes;
      this.mover = mover;
      this.wanted = wanted;
    }

    void resume() {
      ready.add(this);
      send();
    }

    void sendNext() {
      // Few different sizes let the transport reuse its arrays.
      long size =
          Math.max(
              window.pieceBytes(),
              Long.highestOneBit((window.limitBytes() - Window.MIN_BYTES) / 2));
      int maxBytes = Math.min(MAX_PIECE_BYTES, Integer.highestOneBit(lane.pieceBytes()));
      int count = (int) Math.min(Math.min(size, maxBytes), bytes - next);
      long from = next;
      next += count;
      flying++;
      if (next == bytes) {
        ready.remove(this);
      }
      Window.Piece piece = window.sent(count, scope.nowNanos());
      mover
          .move(from, count)
          .whenComplete(
              (goesOn, problem) -> {
                if (problem == null) {
                  window.answered(piece, scope.nowNanos());
                  roundTripNanos = scope.nowNanos() - piece.sentNanos();
                  stopped |= !goesOn;
                } else {
                  window.lost(piece);
                  if (failure == null || from < failedFrom) {
                    failure = problem;
                    failedFrom = from;
                  }
                }
                landed();
                send();
              });
    }

    private void landed() {
      flying--;
      if (stopped || failure != null) {
        ready.remove(this);
      }
      if (flying > 0) {
        return;
      }
      if (failure != null) {
        repeat();
      } else if (stopped || next == bytes) {
        done.complete(!stopped);
      }
    }

    private void repeat() {
      attempts = failedFrom == resumedFrom ? attempts + 1 : 1;
      if (attempts == MAX_ATTEMPTS
          || !wanted.getAsBoolean()
          || !(Failures.cause(failure) instanceof OperationException)) {
        done.completeExceptionally(failure);
        return;
      }
      // The peer may have stopped the transfer only because of the missing piece.
      stopped = false;
      failure = null;
      next = failedFrom;
      resumedFrom = failedFrom;
      scope.schedule(PAUSE_NANOS, this::resume);
    }
  }
}
