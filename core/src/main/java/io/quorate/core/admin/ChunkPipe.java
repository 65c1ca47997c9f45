package io.quorate.core.admin;

import java.io.ByteArrayOutputStream;
import java.io.IOException;
import java.io.InputStream;
import java.io.InterruptedIOException;
import java.io.OutputStream;
import java.util.ArrayDeque;
import java.util.Deque;
import java.util.Objects;
import java.util.concurrent.CompletableFuture;
import java.util.concurrent.ExecutionException;
import java.util.function.BooleanSupplier;

/**
 * Passes chunks from a producer to a consumer, in their order. One side is a stream that blocks,
 * and the other side answers requests. An empty chunk is the end. In a simulation no thread may
 * block, so the stream holds all chunks. Thread-safe.
 */
final class ChunkPipe {
  static final int CHUNK_BYTES = 512 << 10;

  /** Guarded by this. */
  private Slot producing = new Slot();

  /** Guarded by this. */
  private Slot consuming = producing;

  /** The reason why no more chunks pass; null until then. Guarded by this. */
  private Throwable failure;

  private static final class Slot {
    final CompletableFuture<byte[]> chunk = new CompletableFuture<>();
    final CompletableFuture<Void> taken = new CompletableFuture<>();
    Slot next;

    Slot next() {
      next = next == null ? new Slot() : next;
      return next;
    }
  }

  /** Completes when the consumer has asked for {@code chunk}. */
  synchronized CompletableFuture<Void> give(byte[] chunk) {
    if (failure != null) {
      return CompletableFuture.failedFuture(failure);
    }
    Slot slot = producing;
    producing = slot.next();
    slot.chunk.complete(chunk);
    return slot.taken;
  }

  synchronized CompletableFuture<byte[]> take() {
    if (failure != null) {
      return CompletableFuture.failedFuture(failure);
    }
    Slot slot = consuming;
    consuming = slot.next();
    slot.taken.complete(null);
    return slot.chunk;
  }

  /** Fails the waiting side, and all later calls. */
  synchronized void fail(Throwable cause) {
    failure = failure == null ? cause : failure;
    // Several requests may wait on one side.
    for (Slot slot = producing; slot != null; slot = slot.next) {
      slot.chunk.completeExceptionally(failure);
    }
    for (Slot slot = consuming; slot != null; slot = slot.next) {
      slot.taken.completeExceptionally(failure);
    }
  }

  private static <T> T await(CompletableFuture<T> step) throws IOException {
    try {
      return step.get();
    } catch (ExecutionException e) {
      throw new IOException(e.getCause().getMessage(), e.getCause());
    } catch (InterruptedException e) {
      Thread.currentThread().interrupt();
      throw new InterruptedIOException("the transfer was interrupted");
    }
  }

  /** The producing side as a stream, for one thread at a time. */
  final class Output extends OutputStream {
    private final ByteArrayOutputStream chunk = new ByteArrayOutputStream();
    private final BooleanSupplier mayBlock;

    Output(BooleanSupplier mayBlock) {
      this.mayBlock = mayBlock;
    }

    @Override
    public void write(int value) throws IOException {
      write(new byte[] {(byte) value}, 0, 1);
    }

    @Override
    public void write(byte[] bytes, int from, int length) throws IOException {
      Objects.checkFromIndexSize(from, length, bytes.length);
      for (int done = 0; done < length; ) {
        int count = Math.min(length - done, CHUNK_BYTES - chunk.size());
        chunk.write(bytes, from + done, count);
        done += count;
        if (chunk.size() == CHUNK_BYTES) {
          flush();
        }
      }
    }

    @Override
    public void flush() throws IOException {
      if (chunk.size() > 0) {
        CompletableFuture<Void> taken = give(chunk.toByteArray());
        if (mayBlock.getAsBoolean() || taken.isDone()) {
          await(taken);
        }
        chunk.reset();
      }
    }

    /** Passes the remaining bytes and the end, without blocking. */
    CompletableFuture<Void> end() {
      return chunk.size() == 0
          ? give(new byte[0])
          : give(chunk.toByteArray()).thenCompose(taken -> give(new byte[0]));
    }
  }

  /** The consuming side as a stream, for one thread at a time. */
  final class Input extends InputStream {
    private byte[] chunk = new byte[0];
    private int position;
    private boolean ended;
    private final Deque<byte[]> gathered = new ArrayDeque<>();

    /** Takes all chunks, after which this stream never blocks. */
    CompletableFuture<Void> gather() {
      return take()
          .thenCompose(next -> {
            gathered.add(next);
            return next.length == 0 ? CompletableFuture.completedFuture(null) : gather();
          });
    }

    @Override
    public int read() throws IOException {
      return isAtEnd() ? -1 : Byte.toUnsignedInt(chunk[position++]);
    }

    @Override
    public int read(byte[] bytes, int from, int length) throws IOException {
      Objects.checkFromIndexSize(from, length, bytes.length);
      if (length == 0) {
        return 0;
      } else if (isAtEnd()) {
        return -1;
      }
      int count = Math.min(length, chunk.length - position);
      System.arraycopy(chunk, position, bytes, from, count);
      position += count;
      return count;
    }

    private boolean isAtEnd() throws IOException {
      if (position == chunk.length && !ended) {
        chunk = gathered.isEmpty() ? await(take()) : gathered.remove();
        position = 0;
        ended = chunk.length == 0;
      }
      return ended;
    }
  }
}
