package io.quorate.consensus.sharded;

import io.quorate.consensus.store.Transaction;
import io.quorate.consensus.store.access.CallingThread;
import io.quorate.core.RefusedException;
import io.quorate.core.lifecycle.Scope;
import java.nio.ByteBuffer;
import java.util.LinkedHashMap;
import java.util.Map;
import java.util.NavigableMap;
import java.util.Optional;
import java.util.TreeMap;
import java.util.concurrent.CompletableFuture;
import java.util.function.Function;
import java.util.function.Supplier;

/**
 * Keeps the writes of one thread to one key in order, although a write may need several attempts.
 * Puts follow each other without waiting. A write that is likely to be repeated delays the later
 * ones, and a write that was overtaken all the same is refused. Thread-safe.
 */
final class KeyWriteOrder {
  /** The longest wait in a line that advances, in time-outs of one operation. Bounds the line. */
  private static final int MAX_WAIT_TIMEOUTS = 12;

  private final Scope scope;
  private final long timeoutNanos;

  /** Guarded by itself. */
  private final Map<Origin, Line> lines = new LinkedHashMap<>();

  private record Origin(CallingThread thread, ByteBuffer key) {}

  /** The open writes of one origin. Guards their state. */
  private static final class Line {
    final NavigableMap<Long, Write> open = new TreeMap<>();
    long lastNumber;

    /** The number of the newest write that has taken effect. */
    long appliedNumber;

    /** The time at which a write last ended with a result, or at which the line began. */
    long advancedNanos;

    Line(long nowNanos) {
      advancedNanos = nowNanos;
    }
  }

  KeyWriteOrder(Scope scope, long timeoutNanos) {
    this.scope = scope;
    this.timeoutNanos = timeoutNanos;
  }

  /** Runs a write of the calling thread, which must make its attempts through the given sender. */
  <T> CompletableFuture<T> run(
      byte[] key,
      KeyExpectation expected,
      Function<ShardAccess.AttemptSender, CompletableFuture<T>> attempts) {
    Origin origin = new Origin(CallingThread.current(), ByteBuffer.wrap(key));
    Write write;
    synchronized (lines) {
      write = new Write(lines.computeIfAbsent(origin, first -> new Line(scope.nowNanos())));
      // A later write can fulfil these conditions after they have failed.
      write.begin(
          expected.equals(KeyExpectation.ABSENT) || expected.equals(KeyExpectation.PRESENT));
    }
    return CompletableFuture.completedFuture(write)
        .thenCompose(attempts)
        .whenComplete((result, failure) -> end(origin, write, failure == null));
  }

  private void end(Origin origin, Write write, boolean hasResult) {
    synchronized (lines) {
      synchronized (write.line) {
        write.line.open.remove(write.number);
        if (hasResult) {
          write.line.advancedNanos = scope.nowNanos();
        }
        if (write.line.open.isEmpty()) {
          lines.remove(origin);
        }
      }
    }
    write.sent.complete(null);
    write.ended.complete(null);
  }

  private final class Write implements ShardAccess.AttemptSender {
    final Line line;
    final CompletableFuture<Void> sent = new CompletableFuture<>();
    final CompletableFuture<Void> ended = new CompletableFuture<>();
    long number;
    private boolean delaysLater;

    /** The latest attempt; null before the first. */
    private CompletableFuture<Transaction.Outcome> attempt;

    Write(Line line) {
      this.line = line;
    }

    void begin(boolean mayBeRepeated) {
      synchronized (line) {
        delaysLater = mayBeRepeated;
        number = ++line.lastNumber;
        line.open.put(number, this);
      }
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
      Map.Entry<Long, Write> before = line.open.lowerEntry(number);
      if (before != null) {
        Write earlier = before.getValue();
        if (attempt != null || earlier.delaysLater) {
          return Optional.of(earlier.ended);
        }
        return earlier.attempt == null ? Optional.of(earlier.sent) : Optional.empty();
      }
      return attempt == null
          ? Optional.empty()
          : line.open.values().stream()
              .<CompletableFuture<?>>map(later -> later.attempt)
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
