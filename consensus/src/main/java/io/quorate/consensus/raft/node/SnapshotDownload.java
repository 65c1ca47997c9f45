package io.quorate.consensus.raft.node;

import io.quorate.consensus.raft.client.ClientService;
import io.quorate.core.MemoryBudget;
import io.quorate.core.NodeId;
import io.quorate.core.callback.Scope;
import io.quorate.core.flow.RoundTrip;
import io.quorate.core.flow.TransferBudget;
import io.quorate.core.flow.Window;
import java.io.IOException;
import java.time.Duration;
import java.util.ArrayDeque;
import java.util.Arrays;
import java.util.Deque;
import java.util.List;
import java.util.Optional;
import java.util.concurrent.CompletableFuture;
import java.util.function.Supplier;

/**
 * Copies files of a snapshot from the leader, with as many pieces in flight as the link carries.
 * Owned by the group's loop.
 *
 * <p>A request has the name of a file, the offset and the maximum length, as varints. Its answer is
 * 1 and the bytes, or 0 if the file is gone because a newer snapshot has replaced it. The release
 * e35e56a9 sends only the files to which a snapshot refers, and answers 0 for the snapshot itself.
 */
final class SnapshotDownload {
  static final int MAX_PIECE_BYTES = 1 << 20;
  static final int MAX_NAME_BYTES = 64;

  private static final long MAX_WINDOW_BYTES = 64L << 20;
  private static final int PART_OF_BUDGET = 4;
  private static final int MAX_FAILURES = 10;
  private static final long MIN_TIMEOUT_NANOS = 10_000_000_000L;
  private static final long RETRY_NANOS = 500_000_000;

  /** The bytes {@code [from, to)} of a file, which are written to {@code sink} in order. */
  record Part(String name, long from, long to, Sink sink) {}

  /** Stores pieces. Blocks. */
  interface Sink {
    void write(long offset, byte[] bytes) throws IOException;
  }

  /** The leader does not have a file, or its release does not send it. */
  static final class GoneException extends IOException {
    GoneException(String name) {
      super("a newer snapshot has replaced " + name);
    }
  }

  /** A position in the parts. */
  private record Position(int part, long offset) {}

  /** A piece that has been requested and not yet passed to its sink. */
  private static final class Slot {
    final Position at;
    final Window.Piece piece;

    /** Null until the answer has arrived. */
    byte[] bytes;

    Slot(Position at, Window.Piece piece) {
      this.at = at;
      this.piece = piece;
    }
  }

  private final NodeResources node;
  private final Scope scope;
  private final long groupId;
  private final Supplier<Optional<NodeId>> leader;
  private final List<Part> parts;
  private final long maxBytes;
  private final Window window;
  private final RoundTrip roundTrip = new RoundTrip(MIN_TIMEOUT_NANOS);
  private final CompletableFuture<Void> done = new CompletableFuture<>();

  /** The requested pieces in their order. Replaced after a failure, so late answers are ignored. */
  private Deque<Slot> slots = new ArrayDeque<>();

  private Position next;

  /** The bytes that have arrived and are not written yet. */
  private long unwrittenBytes;

  private int failures;
  private boolean paused;

  /** The first failure of a sink, after which nothing is written. Written where sinks run. */
  private volatile Throwable notWritten;

  SnapshotDownload(GroupState<?, ?> state, List<Part> parts) {
    this(state, parts, state::leaderWhileRunning);
  }

  /** Copies from the member that {@code source} names, instead of the leader. */
  SnapshotDownload(GroupState<?, ?> state, List<Part> parts, Supplier<Optional<NodeId>> source) {
    this.node = state.node();
    this.scope = state.scope();
    this.groupId = state.group().id();
    this.leader = source;
    this.parts = parts;
    this.maxBytes =
        Math.min(
            MAX_WINDOW_BYTES, MemoryBudget.of(node.environment()).limitBytes() / PART_OF_BUDGET);
    this.window = new Window(maxBytes);
    this.next = startOf(0);
  }

  /** Begins the download. The result completes on the loop. */
  CompletableFuture<Void> run() {
    TransferBudget budget = TransferBudget.of(node.environment());
    leader.get().ifPresent(from -> window.within(budget.lane(from, scope, this::proceed)));
    proceed();
    return done;
  }

  private Position startOf(int part) {
    return new Position(part, part < parts.size() ? parts.get(part).from() : 0);
  }

  private void proceed() {
    while (!done.isDone()
        && !paused
        && next.part() < parts.size()
        && unwrittenBytes + window.flyingBytes() < maxBytes
        && window.hasRoom()) {
      leader
          .get()
          .ifPresentOrElse(
              this::request,
              () ->
                  done.completeExceptionally(
                      new IOException("there is no leader to copy a snapshot from")));
    }
    if (next.part() == parts.size() && slots.isEmpty() && unwrittenBytes == 0) {
      done.complete(null);
    }
  }

  private void request(NodeId from) {
    Part part = parts.get(next.part());
    int length = (int) Math.min(window.pieceBytes(), part.to() - next.offset());
    Slot slot = new Slot(next, window.sent(length, scope.nowNanos()));
    byte[] request =
        ClientService.header(ClientService.FILE, groupId)
            .text(part.name())
            .varint(next.offset())
            .varint(length)
            .toByteArray();
    long end = next.offset() + length;
    next = end < part.to() ? new Position(next.part(), end) : startOf(next.part() + 1);
    Deque<Slot> attempt = slots;
    attempt.add(slot);
    scope.then(
        ClientService.of(node.environment())
            .endpoint()
            .request(from, request, Duration.ofNanos(roundTrip.timeoutNanos())),
        (answer, failure) -> {
          if (attempt != slots || done.isDone()) {
            return;
          }
          if (failure == null) {
            answered(slot, answer);
          } else {
            failed(failure);
          }
        });
  }

  private void answered(Slot slot, byte[] answer) {
    if (answer.length != 1 + slot.piece.bytes() || answer[0] == 0) {
      done.completeExceptionally(new GoneException(parts.get(slot.at.part()).name()));
      return;
    }
    failures = 0;
    roundTrip.answered(scope.nowNanos() - slot.piece.sentNanos());
    window.answered(slot.piece, scope.nowNanos());
    slot.bytes = Arrays.copyOfRange(answer, 1, answer.length);
    unwrittenBytes += slot.piece.bytes();
    while (!slots.isEmpty() && slots.peek().bytes != null) {
      write(slots.poll());
    }
    proceed();
  }

  private void write(Slot slot) {
    Sink sink = parts.get(slot.at.part()).sink();
    scope.then(
        scope.blocking(
            node.blocking(),
            () -> {
              try {
                if (notWritten == null) {
                  sink.write(slot.at.offset(), slot.bytes);
                }
              } catch (IOException | RuntimeException e) {
                notWritten = e;
              }
              return notWritten;
            }),
        (problem, refused) -> {
          unwrittenBytes -= slot.piece.bytes();
          if (problem != null || refused != null) {
            done.completeExceptionally(problem != null ? problem : refused);
          }
          proceed();
        });
  }

  /** Requests everything again from the first piece that has not been written. */
  private void failed(Throwable failure) {
    next = slots.peek().at;
    for (Slot slot : slots) {
      if (slot.bytes == null) {
        window.lost(slot.piece);
      } else {
        unwrittenBytes -= slot.piece.bytes();
      }
    }
    slots = new ArrayDeque<>();
    roundTrip.timedOut();
    if (++failures == MAX_FAILURES) {
      done.completeExceptionally(failure);
      return;
    }
    paused = true;
    scope.later(
        RETRY_NANOS,
        () -> {
          paused = false;
          proceed();
        });
  }
}
