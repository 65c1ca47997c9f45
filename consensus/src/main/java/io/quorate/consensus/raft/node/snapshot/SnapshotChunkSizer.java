package io.quorate.consensus.raft.node.snapshot;

/**
 * Adjusts the size of snapshot chunks. The size increases while chunks are accepted at once, since
 * each costs a round trip and work on both disks. The size decreases when a chunk must be repeated
 * or takes long, so that a slow connection is not kept busy with abandoned chunks.
 */
final class SnapshotChunkSizer {
  static final int MIN_BYTES = 64 << 10;
  static final int MAX_BYTES = 1 << 20;
  private static final int FIRST_BYTES = 256 << 10;
  private static final long QUICK_NANOS = 20_000_000;
  private static final long SLOW_NANOS = 100_000_000;

  private int bytes = FIRST_BYTES;
  private long sentOffset = -1;
  private int sentBytes;
  private long sentNanos;

  /** Returns the number of bytes to send from {@code offset} on. */
  int next(long offset, long nowNanos) {
    long tookNanos = nowNanos - sentNanos;
    if (sentOffset >= 0 && offset == sentOffset + sentBytes && tookNanos <= QUICK_NANOS) {
      bytes = Math.min(2 * bytes, MAX_BYTES);
    } else if (sentOffset >= 0 && offset > 0 && (offset <= sentOffset || tookNanos > SLOW_NANOS)) {
      bytes = Math.max(bytes / 2, MIN_BYTES);
    }
    sentOffset = offset;
    sentNanos = nowNanos;
    sentBytes = bytes;
    return bytes;
  }

  /** Records the length of a chunk that was read before {@link #next} was called. */
  void sent(int length) {
    sentBytes = length;
  }

  /** The last result of {@link #next}. */
  int bytes() {
    return bytes;
  }
}
