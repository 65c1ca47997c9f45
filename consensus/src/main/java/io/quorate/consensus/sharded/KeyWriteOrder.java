package io.quorate.consensus.sharded;

import io.quorate.consensus.store.Transaction;
import io.quorate.consensus.store.access.CallingThread;
import io.quorate.core.RefusedException;
import io.quorate.core.lifecycle.Scope;
import java.nio.ByteBuffer;
import java.util.Objects;
import java.util.Optional;
import java.util.concurrent.CompletableFuture;
import java.util.concurrent.ConcurrentHashMap;
import java.util.concurrent.ConcurrentMap;
import java.util.function.Function;
import java.util.function.Supplier;
import java.util.stream.Stream;

/**
 * Keeps the writes of one thread to one key in order, although a write may need several attempts.
 * Puts follow each other without waiting, and so do writes with the same condition. A write that is
 * likely to be repeated delays other later ones, and a write that was overtaken all the same is
 * refused. Thread-safe.
 */
final class KeyWriteOrder {
  /** The longest wait in a line that advances, in time-outs of one operation. Bounds the line. */
  private static final int MAX_WAIT_TIMEOUTS = 12;

  private final Scope scope;
  private final long timeoutNanos;

  /** The lines with open writes. A common lock would make callers wait for the event loops. */
  private final ConcurrentMap<Origin, Line> lines = new ConcurrentHashMap<>();

  private record Origin(CallingThread thread, ByteBuffer key) {}

  /** The open writes of one origin, linked in the order of their numbers. Guards their state. */
  private static final class Line {
    final Origin origin;

    /** The newest open write; null if there is none. */
    Write last;

    /** The number of the newest write. */
    long lastNumber;

    /** The number of the newest write that has taken effect. */
    long appliedNumber;

    /** The time at which a write last ended with a result, or at which the line began. */
    long advancedNanos;

    Line(Origin origin, long nowNanos) {
      this.origin = origin;
      advancedNanos = nowNanos;
    }

    /** True once all writes have ended. The next write of the origin begins a new line. */
    boolean hasEnded() {
      return last == null && lastNumber > 0;
    }
  }

  KeyWriteOrder(Scope scope, long timeoutNanos) {
    this.scope = scope;
    this.timeoutNanos = timeoutNanos;
  }

  /** Runs a write of {@code thread}, which must make its attempts through the given sender. */
  <T> CompletableFuture<T> run(
      CallingThread thread,
      byte[] key,
      KeyExpectation expected,
      Function<ShardAccess.AttemptSender, CompletableFuture<T>> attempts) {
    // A user's codec may return an array that the caller reuses.
    Origin origin = new Origin(thread, ByteBuffer.wrap(key.clone()));
    Write write = enqueue(origin, expected);
    return CompletableFuture.completedFuture(write)
        .thenCompose(attempts)
        .whenComplete((result, failure) -> write.end(failure == null));
  }

  /** Completes when the present writes of {@code thread} to {@code key} have ended. */
  CompletableFuture<Void> allEnded(CallingThread thread, byte[] key) {
    Line line = lines.get(new Origin(thread, ByteBuffer.wrap(key)));
    if (line == null) {
      return CompletableFuture.allOf();
    }
    synchronized (line) {
      return CompletableFuture.allOf(
          Stream.iterate(line.last, Objects::nonNull, write -> write.earlier)
              .map(write -> write.ended)
              .toArray(CompletableFuture<?>[]::new));
    }
  }

  private Write enqueue(Origin origin, KeyExpectation expected) {
    while (true) {
      Line line = lines.computeIfAbsent(origin, first -> new Line(first, scope.nowNanos()));
      synchronized (line) {
        if (!line.hasEnded()) {
          Write write = new Write(line, ++line.lastNumber, expected);
          write.earlier = line.last;
          if (line.last != null) {
            line.last.later = write;
          }
          line.last = write;
          return write;
        }
      }
    }
  }

  private final class Write implements ShardAccess.AttemptSender {
    private final Line line;
    private final long number;
    private final KeyExpectation expected;
    private final CompletableFuture<Void> sent = new CompletableFuture<>();
    private final CompletableFuture<Void> ended = new CompletableFuture<>();
    private boolean delaysLater;

    /** The neighbours among the open writes of the line; null at its ends. */
    private Write earlier;

    private Write later;

    /** The latest attempt; null before the first. */
    private CompletableFuture<Transaction.Outcome> attempt;

    Write(Line line, long number, KeyExpectation expected) {
      this.line = line;
      this.number = number;
      this.expected = expected;
      this.delaysLater = mayBeRepeated();
    }

    /** A later write can fulfil these conditions after they have failed, unless it has the same. */
    private boolean mayBeRepeated() {
      return expected.equals(KeyExpectation.ABSENT) || expected.equals(KeyExpectation.PRESENT);
    }

    void end(boolean hasResult) {
      synchronized (line) {
        if (earlier != null) {
          earlier.later = later;
        }
        if (later != null) {
          later.earlier = earlier;
        } else {
          line.last = earlier;
        }
        if (line.hasEnded()) {
          lines.remove(line.origin);
        } else if (hasResult) {
          line.advancedNanos = scope.nowNanos();
        }
      }
      sent.complete(null);
      ended.complete(null);
    }

    @Override
    public CompletableFuture<Transaction.Outcome> send(
        Supplier<CompletableFuture<Transaction.Outcome>> commit) {
      return send(commit, scope.nowNanos());
    }

    private CompletableFuture<Transaction.Outcome> send(
        Supplier<CompletableFuture<Transaction.Outcome>> commit, long sinceNanos) {
      CompletableFuture<Transaction.Outcome> outcome;
      synchronized (line) {
        if (line.appliedNumber > number) {
          throw new RefusedException(
              "a transaction delayed this write, and a later one came first");
        } else if (isOverdue(sinceNanos)) {
          throw new RefusedException("earlier writes of the key took too long");
        }
        Optional<CompletableFuture<?>> obstacle = obstacle();
        if (obstacle.isPresent()) {
          CompletableFuture<Void> turn = new CompletableFuture<>();
          // On a fresh stack, since the line may be long.
          obstacle.get().whenComplete((done, failure) -> scope.finish(() -> turn.complete(null)));
          return turn.thenCompose(mine -> send(commit, sinceNanos));
        }
        outcome = commit.get().thenApply(this::note);
        attempt = outcome;
      }
      sent.complete(null);
      return outcome;
    }

    private boolean isOverdue(long sinceNanos) {
      long nowNanos = scope.nowNanos();
      long waitedNanos = nowNanos - sinceNanos;
      return Math.min(waitedNanos, nowNanos - line.advancedNanos) > timeoutNanos
          || waitedNanos / MAX_WAIT_TIMEOUTS > timeoutNanos;
    }

    private Optional<CompletableFuture<?>> obstacle() {
      if (earlier != null) {
        boolean overlaps = mayBeRepeated() && expected.equals(earlier.expected);
        if (attempt != null || (earlier.delaysLater && !overlaps)) {
          return Optional.of(earlier.ended);
        }
        return earlier.attempt == null ? Optional.of(earlier.sent) : Optional.empty();
      }
      return attempt == null
          ? Optional.empty()
          : Stream.iterate(this, Objects::nonNull, write -> write.later)
              .<CompletableFuture<?>>map(write -> write.attempt)
              .filter(other -> other != null && !other.isDone())
              .findFirst();
    }

    private Transaction.Outcome note(Transaction.Outcome outcome) {
      synchronized (line) {
        if (outcome.held()) {
          line.appliedNumber = Math.max(line.appliedNumber, number);
        } else {
          delaysLater = true;
        }
      }
      return outcome;
    }
  }
}
