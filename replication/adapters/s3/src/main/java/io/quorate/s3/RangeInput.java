package io.quorate.s3;

import java.io.IOException;
import java.io.InputStream;
import java.nio.ByteBuffer;
import java.util.Objects;
import java.util.Optional;

/** Reads one version of an object, in ranges that double while it is read in sequence. */
final class RangeInput extends InputStream {
  static final int MAX_RANGE_BYTES = 8 << 20;
  private static final int FIRST_RANGE_BYTES = 64 << 10;
  private static final int TAIL_BYTES = 32 << 10;
  private static final int FOOTER_LENGTH_BYTES = 8;
  private static final int MIN_BUFFER_BYTES = 8 << 10;

  /** The limit for reading ahead on the heap, since a worker has many open streams. */
  private static final int MAX_UNCACHED_BYTES = 256 << 10;

  private final RangeCache cache;
  private final RangeCache.Source source;
  private final long size;
  private final long start;
  private Optional<RangeCache.Range> leased = Optional.empty();
  private ByteBuffer buffer = ByteBuffer.allocate(0);

  /** The position of the byte after the buffer. */
  private long next;

  RangeInput(RangeCache cache, RangeCache.Source source, long size, long start) {
    this.cache = cache;
    this.source = source;
    this.size = size;
    this.start = start;
    this.next = start;
  }

  @Override
  public int read() throws IOException {
    return fill(1) ? buffer.get() & 0xff : -1;
  }

  @Override
  public int read(byte[] target, int from, int length) throws IOException {
    Objects.checkFromIndexSize(from, length, target.length);
    if (length == 0 || !fill(length)) {
      return length == 0 ? 0 : -1;
    }
    int count = Math.min(length, buffer.remaining());
    buffer.get(target, from, count);
    return count;
  }

  private boolean fill(int wanted) throws IOException {
    if (!buffer.hasRemaining() && next < size) {
      Optional<byte[]> cached = readCached(wanted);
      buffer =
          ByteBuffer.wrap(
              cached.isPresent()
                  ? cached.get()
                  : source.fetch(next, endOfRange(wanted, MAX_UNCACHED_BYTES)));
      next += buffer.limit();
    }
    return buffer.hasRemaining();
  }

  private Optional<byte[]> readCached(int wanted) throws IOException {
    if (leased.isEmpty() || leased.get().to() <= next) {
      close();
      // A small object takes one request in any case, and would waste most of a block.
      leased = size <= MIN_BUFFER_BYTES ? cache.find(source, next) : lease(wanted);
    }
    return leased.isEmpty()
        ? Optional.empty()
        : leased.get().read(next, Math.max(wanted, MIN_BUFFER_BYTES));
  }

  /** A reader that begins in the last bytes reads a footer backwards, so they are one request. */
  private Optional<RangeCache.Range> lease(int wanted) {
    if (next == start && size - start <= FOOTER_LENGTH_BYTES) {
      Optional<RangeCache.Range> tail = cache.lease(source, Math.max(0, size - TAIL_BYTES), size);
      if (tail.isPresent() && tail.get().to() > next) {
        return tail;
      }
      tail.ifPresent(RangeCache.Range::release);
    }
    return cache.lease(source, next, endOfRange(wanted, MAX_RANGE_BYTES));
  }

  private long endOfRange(int wanted, int maxAheadBytes) {
    long ahead = Math.min(maxAheadBytes, FIRST_RANGE_BYTES + next - start);
    return Math.min(size, next + Math.min(MAX_RANGE_BYTES, Math.max(wanted, ahead)));
  }

  @Override
  public void close() {
    leased.ifPresent(RangeCache.Range::release);
    leased = Optional.empty();
  }
}
