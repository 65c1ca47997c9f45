package io.quorate.core.remote;

import io.quorate.core.Environment;
import io.quorate.core.IndeterminateException;
import io.quorate.core.NodeId;
import io.quorate.core.OperationException;
import io.quorate.core.flow.CongestionWindow;
import io.quorate.core.flow.TransferBudget;
import io.quorate.core.future.FailureInspector;
import io.quorate.core.future.FutureCombinators;
import io.quorate.core.lifecycle.Scope;
import io.quorate.core.transport.failure.NotListeningException;
import java.util.ArrayDeque;
import java.util.Deque;
import java.util.List;
import java.util.concurrent.CompletableFuture;
import java.util.function.BiConsumer;
import java.util.function.BooleanSupplier;

/**
 * Copies ranges of bytes to or from one peer, in as many pieces at once as the link carries.
 *
 * <p>The pieces draw on the node's budget for bulk traffic, and give way to calls. Received bytes
 * count against the window's maximum until they are written, so a slow disk slows the copy down.
 * After a failed request, the copy waits for its other pieces and resumes at the first gap. The
 * copies of one instance share a window, oldest first. Owned by the scope.
 */
public final class RangeCopy {
  /** Half of a transport's default queue, which a whole window of a long link would overflow. */
  private static final int MAX_BURST_BYTES = 4 << 20;

  private static final long MIN_BURST_NANOS = 500_000;
  private static final int MAX_PIECE_BYTES = 512 << 10;
  private static final long FILE_PAUSE_NANOS = 200_000_000;
  private static final long ARRAY_PAUSE_NANOS = 50_000_000;

  /** 200 Mbit/s. On a slower link, the delay of a piece is a real queue. */
  private static final long MAX_FAST_NANOS_PER_BYTE = 40;

  /** The longest round trip for which a copy may exceed the window. */
  private static final long QUICK_NANOS = 8_000_000;

  /** The time for which a quick answer shows the link's speed. */
  private static final long QUICK_VALID_NANOS = 1_000_000_000;

  /** The bytes {@code [from, to)} of a file or array. An empty range is one empty piece. */
  public record Range(long from, long to) {
    /** Rejects a range that ends before it begins. */
    public Range {
      if (to < from) {
        throw new IllegalArgumentException("to must be at least " + from + ", was " + to);
      }
    }
  }

  /** The bytes that one request moves; {@code range} is an index in the list of ranges. */
  public record Piece(int range, long offset, int bytes) {}

  /**
   * A position at which a copy has stopped.
   *
   * @param first the failure of the first attempt at this position
   * @param last the failure of the latest attempt
   * @param attempts the failed attempts at this position, at least 1
   * @param nanos the time since the first attempt ended
   */
  public record Gap(Throwable first, Throwable last, int attempts, long nanos) {
    /**
     * Returns whether the gap may close by itself. A broken connection gets {@code timeoutNanos} to
     * return. A refusal is repeated once, since the send queue may have been full.
     */
    public boolean isTransient(long timeoutNanos) {
      return !(last instanceof NotListeningException)
          && (attempts == 1 || (first instanceof IndeterminateException && nanos < timeoutNanos));
    }
  }

  /** Moves the pieces of one copy. Called on the loop, in the order of the pieces. */
  public interface Mover {
    /** Reads the bytes to send, for one piece at a time. A failure ends the copy. */
    default CompletableFuture<byte[]> read(Piece piece) {
      return CompletableFuture.completedFuture(new byte[0]);
    }

    /**
     * Sends the request for a piece, and completes with the bytes to write. An {@link
     * OperationException} leaves a gap. Any other failure ends the copy, unless an earlier piece
     * has left a gap.
     */
    CompletableFuture<byte[]> request(Piece piece, byte[] read);

    /** Writes a piece. Earlier writes may still be in progress. A failure ends the copy. */
    default CompletableFuture<Void> write(Piece piece, byte[] received) {
      return CompletableFuture.completedFuture(null);
    }

    /** Returns whether to send the pieces from {@code gap} on again, after a short pause. */
    boolean resumes(Gap gap);

    /** The size of the next piece, if the protocol limits or fixes it. */
    default int pieceBytes(int suggestedBytes) {
      return suggestedBytes;
    }
  }

  private final Scope scope;
  private final TransferBudget.Lane lane;
  private final CongestionWindow window;
  private final BooleanSupplier crowded;
  private final boolean ofArrays;

  /** The copies that have a piece to send, oldest first. */
  private final Deque<Progress> ready = new ArrayDeque<>();

  /** The bytes that have arrived and are not written yet. */
  private long heldBytes;

  private boolean reading;
  private boolean sending;
  private boolean sendScheduled;

  /** The round trip of the last answered piece. */
  private long roundTripNanos;

  /** The most bytes that the link has lately carried in {@link #QUICK_NANOS}. */
  private long quickBytes;

  private long quickSinceNanos;

  private RangeCopy(
      Environment environment, Scope scope, NodeId peer, BooleanSupplier crowded, boolean arrays) {
    this.scope = scope;
    this.crowded = crowded;
    this.ofArrays = arrays;
    // A copy that waits for the budget must still end after its owner's scope has closed.
    Scope lasting = new Scope(scope, environment.clock(), "the copy");
    this.lane = TransferBudget.of(environment).lane(peer, lasting, this::send);
    this.window = CongestionWindow.of(environment).within(lane);
  }

  /**
   * Prepares copies in the background, with small pieces unless the link is fast and short.
   *
   * @param crowded tells whether the send queue to {@code peer} is half full; always false for
   *     downloads, whose pieces wait in the peer's queue
   */
  public static RangeCopy ofFiles(
      Environment environment, Scope scope, NodeId peer, BooleanSupplier crowded) {
    return new RangeCopy(environment, scope, peer, crowded, false);
  }

  /** As {@link #ofFiles}, for the download of a snapshot, which outranks calls. */
  public static RangeCopy ofSnapshot(Environment environment, Scope scope, NodeId peer) {
    RangeCopy copy = ofFiles(environment, scope, peer, () -> false);
    copy.lane.outrankCalls();
    return copy;
  }

  /**
   * As {@link #ofFiles}, for data in memory that a computation waits for. Pauses are shorter.
   * Pieces are larger, and have few different sizes, so the transport can reuse its arrays. Each
   * size is a multiple of 1 KiB, except at the end of a range.
   */
  public static RangeCopy ofArrays(
      Environment environment, Scope scope, NodeId peer, BooleanSupplier crowded) {
    return new RangeCopy(environment, scope, peer, crowded, true);
  }

  /**
   * Copies {@code ranges} in their order. Thread-safe. The result completes on the loop, and only
   * when no read, request or write is in progress, even after a failure.
   */
  public CompletableFuture<Void> run(List<Range> ranges, Mover mover) {
    Progress copy = new Progress(List.copyOf(ranges), mover);
    onLoop(ranges.isEmpty() ? copy::settle : () -> copy.resume(0, copy.ranges.get(0).from()));
    return copy.done;
  }

  private void onLoop(Runnable task) {
    if (scope.inLoop()) {
      task.run();
    } else {
      scope.finish(task);
    }
  }

  private void send() {
    // A step may end before its call returns.
    if (sending) {
      return;
    }
    sending = true;
    try {
      long beforeBytes = window.flyingBytes();
      while (!ready.isEmpty()
          && !reading
          && heldBytes + window.flyingBytes() < window.maxBytes()
          && hasRoom()) {
        if (window.flyingBytes() - beforeBytes >= MAX_BURST_BYTES
            || (window.flyingBytes() > 0 && crowded.getAsBoolean())) {
          sendLater();
          return;
        }
        ready.getFirst().readNext();
      }
    } finally {
      sending = false;
    }
  }

  /**
   * On a fast link, copying a piece takes longer than the distance, and the window mistakes that
   * for a queue. A copy may therefore exceed the window, but never the node's budget.
   */
  private boolean hasRoom() {
    return window.flyingBytes() < quickBytes() ? lane.admits() : window.hasRoom();
  }

  private long quickBytes() {
    return scope.nowNanos() - quickSinceNanos < QUICK_VALID_NANOS ? quickBytes : 0;
  }

  private void measure(CongestionWindow.Piece answered) {
    roundTripNanos = scope.nowNanos() - answered.sentNanos();
    long bytes = answered.flyingBytes() * QUICK_NANOS / Math.max(QUICK_NANOS / 2, roundTripNanos);
    bytes = Math.min(2L * MAX_PIECE_BYTES, Long.highestOneBit(bytes));
    boolean isFast = roundTripNanos <= answered.flyingBytes() * MAX_FAST_NANOS_PER_BYTE;
    if (isFast && roundTripNanos <= QUICK_NANOS && bytes >= quickBytes()) {
      quickBytes = bytes;
      quickSinceNanos = scope.nowNanos();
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

  private int suggestedBytes() {
    if (!ofArrays && quickBytes() == 0) {
      return window.pieceBytes();
    }
    long roomBytes = Math.max(quickBytes(), window.limitBytes() - CongestionWindow.MIN_BYTES);
    long halfWindow = Long.highestOneBit(roomBytes / 2);
    int maxBytes = Math.min(MAX_PIECE_BYTES, Integer.highestOneBit(lane.pieceBytes()));
    return (int) Math.min(Math.max(window.pieceBytes(), halfWindow), maxBytes) / 1024 * 1024;
  }

  /** A piece that has begun. Once its request has ended, one of the outcomes is not null. */
  private static final class PendingPiece {
    final Piece piece;
    byte[] received;
    Throwable failure;

    PendingPiece(Piece piece) {
      this.piece = piece;
    }
  }

  /** The state of one copy. */
  private final class Progress {
    final List<Range> ranges;
    final CompletableFuture<Void> done = new CompletableFuture<>();
    private final Mover mover;

    /** The pieces whose writes have not begun, in their order. */
    private final Deque<PendingPiece> pending = new ArrayDeque<>();

    // The next piece.
    private int range;
    private long offset;

    /** The reads, requests and writes in progress. */
    private int steps;

    /** The first failure of a read or write; otherwise null. */
    private Throwable localFailure;

    /** Null while pieces arrive. */
    private Gap gap;

    private long gapBeganNanos;

    Progress(List<Range> ranges, Mover mover) {
      this.ranges = ranges;
      this.mover = mover;
    }

    void resume(int fromRange, long fromOffset) {
      range = fromRange;
      offset = fromOffset;
      ready.add(this);
      send();
    }

    void readNext() {
      long end = ranges.get(range).to();
      int bytes = (int) Math.min(mover.pieceBytes(suggestedBytes()), end - offset);
      PendingPiece next = new PendingPiece(new Piece(range, offset, bytes));
      pending.add(next);
      offset += bytes;
      if (offset == end) {
        range++;
        if (range < ranges.size()) {
          offset = ranges.get(range).from();
        } else {
          ready.remove(this);
        }
      }
      reading = true;
      CompletableFuture<byte[]> read = FutureCombinators.begun(() -> mover.read(next.piece));
      await(
          read,
          (content, failure) -> {
            reading = false;
            if (failure == null) {
              request(next, content);
            } else {
              failLocally(failure);
            }
          });
    }

    private void request(PendingPiece next, byte[] content) {
      CongestionWindow.Piece flying = window.sent(next.piece.bytes(), scope.nowNanos());
      CompletableFuture<byte[]> answer =
          FutureCombinators.begun(() -> mover.request(next.piece, content));
      boolean unsent = answer.isCompletedExceptionally();
      await(
          answer,
          (received, failure) -> {
            if (unsent || failure instanceof OperationException) {
              window.lost(flying);
              quickBytes = 0;
            } else {
              window.answered(flying, scope.nowNanos());
              measure(flying);
            }
            if (failure == null) {
              next.received = received;
              heldBytes += received.length;
              writeInOrder();
            } else {
              next.failure = failure;
              ready.remove(this);
            }
          });
    }

    private void writeInOrder() {
      while (localFailure == null && !pending.isEmpty() && pending.getFirst().received != null) {
        PendingPiece next = pending.removeFirst();
        gap = null;
        CompletableFuture<Void> write =
            FutureCombinators.begun(() -> mover.write(next.piece, next.received));
        await(
            write,
            (written, failure) -> {
              heldBytes -= next.received.length;
              if (failure != null) {
                failLocally(failure);
              }
            });
      }
    }

    private void failLocally(Throwable failure) {
      localFailure = localFailure == null ? failure : localFailure;
      ready.remove(this);
    }

    private <T> void await(CompletableFuture<T> step, BiConsumer<T, Throwable> next) {
      steps++;
      step.whenComplete((value, failure) ->
          onLoop(() -> {
            next.accept(value, FailureInspector.cause(failure));
            if (--steps == 0) {
              settle();
            }
            send();
          }));
    }

    /** Decides how the copy goes on while no step is in progress. */
    void settle() {
      PendingPiece missing = pending.peekFirst();
      for (PendingPiece dropped : pending) {
        heldBytes -= dropped.received == null ? 0 : dropped.received.length;
      }
      pending.clear();
      if (localFailure != null) {
        done.completeExceptionally(localFailure);
      } else if (missing != null) {
        FutureCombinators.orFail(done, () -> resumeOrFail(missing.piece, missing.failure));
      } else if (range == ranges.size()) {
        done.complete(null);
      }
    }

    private void resumeOrFail(Piece missing, Throwable failure) {
      if (gap == null) {
        gapBeganNanos = scope.nowNanos();
        gap = new Gap(failure, failure, 1, 0);
      } else {
        gap = new Gap(gap.first(), failure, gap.attempts() + 1, scope.nowNanos() - gapBeganNanos);
      }
      if (failure instanceof OperationException && !scope.isClosed() && mover.resumes(gap)) {
        scope.finishAfter(
            ofArrays ? ARRAY_PAUSE_NANOS : FILE_PAUSE_NANOS,
            () -> resume(missing.range(), missing.offset()));
      } else {
        done.completeExceptionally(failure);
      }
    }
  }
}
