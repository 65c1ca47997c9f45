package io.quorate.replication.calls;

import io.quorate.core.Clock;
import io.quorate.core.Environment;
import io.quorate.core.flow.Window;
import java.util.concurrent.CompletableFuture;
import java.util.function.Function;
import java.util.function.IntConsumer;
import java.util.function.Supplier;

/**
 * Limits the bytes of the operations that one {@link Bulk} has in flight, so that they fill a long
 * link and do not queue up on a narrow one. Thread-safe.
 */
public final class BulkWindow {
  private static final int MAX_OPERATIONS = 8_192;
  private static final int OPERATION_BYTES = 256;

  /** These bytes never wait, so that a slow disk is not mistaken for a narrow link. */
  private static final int FREE_BYTES = 64 << 10;

  private final Clock clock;
  private final Window window;
  private final int most;

  /** The size that a read is assumed to have: large at first, then that of recent large values. */
  private int expectedBytes = 16 << 10;

  /** Creates a window that leaves half of a store's {@code maxOperations} to other calls. */
  public BulkWindow(Environment environment, int maxOperations) {
    this.most = Math.min(MAX_OPERATIONS, maxOperations / 2);
    this.clock = environment.clock();
    this.window = Window.of(environment);
  }

  synchronized boolean hasRoom(int operations) {
    return operations < most && (window.flyingBytes() < FREE_BYTES || window.hasRoom());
  }

  /** The bytes that a caller may gather before it passes them on. */
  public synchronized long batchBytes() {
    return window.maxBytes() / 2;
  }

  /** Starts and counts an operation that carries {@code bytes}. */
  public <T> CompletableFuture<T> write(int bytes, Supplier<CompletableFuture<T>> operation) {
    Window.Piece piece = sent(bytes);
    return operation.get().whenComplete((value, failure) -> ended(piece, failure == null));
  }

  /** Starts and counts an operation, which reports the size of the value that it has read. */
  public <T> CompletableFuture<T> read(Function<IntConsumer, CompletableFuture<T>> operation) {
    return write(expectedBytes(), () -> operation.apply(this::saw));
  }

  private synchronized int expectedBytes() {
    return expectedBytes;
  }

  private synchronized void saw(int bytes) {
    expectedBytes = Math.max(bytes, expectedBytes - expectedBytes / 8);
  }

  private synchronized Window.Piece sent(int bytes) {
    return window.sent(OPERATION_BYTES + bytes, clock.monotonicNanos());
  }

  private synchronized void ended(Window.Piece piece, boolean answered) {
    if (answered) {
      window.answered(piece, clock.monotonicNanos());
    } else {
      window.lost(piece);
    }
  }
}
