package io.quorate.replication.checkpoint;

import io.quorate.core.Clock;
import java.io.FilterOutputStream;
import java.io.IOException;
import java.io.OutputStream;
import java.util.OptionalLong;
import java.util.concurrent.atomic.AtomicLong;

/**
 * Transfers shards to and from an archive, and stops soon after the store has closed. As
 * thread-safe as the archive.
 */
final class ArchiveShardTransfer {
  /** A closing environment waits this long for its executors, so a short upload can still end. */
  private static final long DRAIN_NANOS = 2_000_000_000L;

  private final CheckpointArchive archive;
  private final Clock clock;
  private final AtomicLong movedBytes = new AtomicLong();
  private volatile OptionalLong closedNanos = OptionalLong.empty();

  ArchiveShardTransfer(CheckpointArchive archive, Clock clock) {
    this.archive = archive;
    this.clock = clock;
  }

  void upload(CheckpointId id, ShardInfo shard, ShardSource source) throws IOException {
    requireRunning();
    archive.writeShard(id, shard, out -> source.writeTo(guarded(out)));
  }

  void download(CheckpointId id, ShardInfo shard, OutputStream out) throws IOException {
    requireRunning();
    archive.readShard(id, shard, guarded(out));
  }

  /** The bytes of all transfers so far. */
  long bytes() {
    return movedBytes.get();
  }

  void close() {
    closedNanos = OptionalLong.of(clock.monotonicNanos());
  }

  private void requireRunning() throws IOException {
    OptionalLong closed = closedNanos;
    if (closed.isPresent() && clock.monotonicNanos() - closed.getAsLong() > DRAIN_NANOS) {
      throw new IOException("the checkpoint store was closed");
    }
  }

  /** Checks before each write, because one shard may take hours. */
  private OutputStream guarded(OutputStream target) {
    return new FilterOutputStream(target) {
      @Override
      public void write(byte[] bytes, int offset, int length) throws IOException {
        requireRunning();
        target.write(bytes, offset, length);
        movedBytes.addAndGet(length);
      }
    };
  }
}
