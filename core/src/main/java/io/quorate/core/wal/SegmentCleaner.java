package io.quorate.core.wal;

import io.quorate.core.storage.NoSpaceException;
import java.nio.ByteBuffer;
import java.util.ArrayDeque;
import java.util.List;
import org.slf4j.Logger;
import org.slf4j.LoggerFactory;

/**
 * Gives up the oldest segments once nothing in them counts, and copies what little still counts out
 * of the oldest when it keeps too much dead weight alive.
 *
 * <p>Room taken is bounded by twice what is alive plus a few segments: the oldest segment is copied
 * as soon as the full ones hold more garbage than live entries.
 *
 * <p>What it plans is guarded by the lock; what it does runs on the files executor.
 */
final class SegmentCleaner {
  private static final Logger log = LoggerFactory.getLogger(SegmentCleaner.class);
  /** Garbage of so many segments is not worth copying for. */
  private static final int TOLERATED_SEGMENTS = 3;

  /** The bytes that are read at once. A whole segment may not fit into a small heap. */
  private static final int WINDOW_BYTES = 256 << 10;

  /** A copy that counts once it is durable, if the entry has not moved or gone by then. */
  private record Move(LogContent content, long index, long from, long to, int length) {
    long end() {
      return to + RecordFormat.HEADER_BYTES + length;
    }
  }

  private final SharedLog shared;
  private final SegmentPreparer preparer;
  private final RecordFormat format;
  private final ArrayDeque<Move> moves = new ArrayDeque<>();
  private Manifest manifest;
  private boolean trimming;
  private boolean copying;
  private boolean paused;
  private boolean copied;
  /** The end of the log up to which no garbage is tolerated, see {@link #compact}. */
  private long eagerUntil;

  /** The oldest segment cannot be read: it stays. */
  private boolean blocked;

  /** The segment being copied, a window on its bytes, and the position in that window. */
  private Segment sourceSegment;

  private ByteBuffer source;
  private int sourceAt;

  /** The offset of the window in the segment. */
  private int windowFrom;

  /** At least the live bytes of the segment that are not copied yet; at 0, its rest is garbage. */
  private long uncopiedBytes;

  SegmentCleaner(SharedLog shared, SegmentPreparer preparer, Manifest manifest) {
    this.shared = shared;
    this.preparer = preparer;
    this.manifest = manifest;
    this.format = new RecordFormat(manifest.nonce());
  }

  /** All before {@code durable} has been synced; on the writer. */
  void advance(long durable) {
    shared.lock.lock();
    try {
      while (!moves.isEmpty() && moves.peek().end() <= durable) {
        apply(moves.poll());
      }
      if (copied && moves.isEmpty()) {
        copying = false;
        copied = false;
      }
      int dead = trimming ? 0 : deadSegments(durable);
      if (dead > 0) {
        trimming = true;
        shared.runOnFiles(() -> trim(dead));
      } else if (paused) {
        paused = false;
        shared.runOnFiles(this::copy);
      } else if (!copying && !blocked && isWorthCopying()) {
        copying = true;
        shared.runOnFiles(this::beginCopy);
      }
    } finally {
      shared.lock.unlock();
    }
  }

  /** Tolerates no garbage beyond the live entries, until further writes have filled a segment. */
  void compact() {
    shared.lock.lock();
    try {
      eagerUntil =
          shared.end() + shared.segments.liveBytes() + shared.world.options().segmentBytes();
    } finally {
      shared.lock.unlock();
    }
    advance(shared.durablePosition());
  }

  private static void apply(Move move) {
    EntryIndex entries = move.content().entries;
    boolean there = move.index() >= entries.first() && move.index() < entries.next();
    if (there && entries.position(move.index()) == move.from()) {
      move.content().move(move.index(), move.to(), move.length());
    }
  }

  /**
   * The number of the oldest segments that can be deleted, so that the first remaining one begins
   * with its TABLE.
   */
  private int deadSegments(long durable) {
    Segments segments = shared.segments;
    int dead = 0;
    while (dead < segments.count() - 1) {
      Segment segment = segments.get(dead);
      if (segment.liveBytes > 0 || durable <= segments.get(dead + 1).start()) {
        break;
      }
      if (segment.deadAt == Segment.ALIVE) {
        segment.deadAt = shared.end();
      }
      if (segment.deadAt > durable) {
        break;
      }
      dead++;
    }
    return dead;
  }

  private boolean isWorthCopying() {
    Segments segments = shared.segments;
    if (shared.isFull()) {
      // A few records must not keep a whole file, but the last file is needed for deletions too.
      long live = segments.oldest().liveBytes;
      long room = segments.newest().end() - shared.end();
      return segments.count() > 1
          && live > 0
          && live < Math.min(segments.oldest().bytes, room) / 4;
    }
    int toleratedSegments = shared.end() < eagerUntil ? 0 : TOLERATED_SEGMENTS;
    if (segments.count() <= Math.max(1, toleratedSegments)) {
      return false;
    }
    long tolerated = (long) toleratedSegments * shared.world.options().segmentBytes();
    return segments.oldest().liveBytes > 0
        && segments.garbageBytes() > Math.max(tolerated, segments.liveBytes());
  }

  private void trim(int count) {
    WalWorld world = shared.world;
    Manifest next = manifest.withOldest(manifest.oldest() + count);
    try {
      store(next);
    } catch (NoSpaceException e) {
      // The old manifest counts still; the next sync tries again.
      log.warn("disk full, manifest not written problem={}", e.getMessage());
      stopTrimming();
      return;
    }
    world.faults().reached("wal.trim");
    manifest = next;
    List<Segment> removed;
    shared.lock.lock();
    try {
      removed = shared.segments.removeOldest(count);
      blocked = false;
    } finally {
      shared.lock.unlock();
    }
    for (Segment segment : removed) {
      segment.file.close();
      if (!preparer.take(segment)) {
        world.storage().delete(Segment.path(world.directory(), segment.number));
      }
    }
    world.storage().syncDirectory(world.directory());
    stopTrimming();
    shared.roomWasMade();
    if (shared.durablePosition() < eagerUntil) {
      // No further sync may follow that would begin the next copy.
      advance(shared.durablePosition());
    }
  }

  private void store(Manifest next) {
    try {
      next.store(shared.world.storage(), shared.world.directory());
    } catch (NoSpaceException full) {
      preparer.reserve().release();
      next.store(shared.world.storage(), shared.world.directory());
    }
  }

  private void stopTrimming() {
    shared.lock.lock();
    try {
      trimming = false;
    } finally {
      shared.lock.unlock();
    }
  }

  private void beginCopy() {
    shared.lock.lock();
    try {
      sourceSegment = shared.segments.oldest();
      uncopiedBytes = sourceSegment.liveBytes;
    } finally {
      shared.lock.unlock();
    }
    source = ByteBuffer.allocate(0);
    windowFrom = SegmentHeader.BYTES;
    sourceAt = 0;
    copy();
  }

  /** Moves the window so that it has the next {@code bytes}, unless the segment ends earlier. */
  private void load(long bytes) {
    int left = sourceSegment.bytes - windowFrom - sourceAt;
    if (bytes > source.limit() - sourceAt && bytes <= left) {
      windowFrom += sourceAt;
      sourceAt = 0;
      source = ByteBuffer.allocate((int) Math.min(left, Math.max(WINDOW_BYTES, bytes)));
      sourceSegment.file.read(windowFrom, source);
      source.flip();
    }
  }

  /** Copies until too much waits for the writer or the segment ends. */
  private void copy() {
    shared.lock.lock();
    try {
      if (shared.isStopping() || shared.segments.oldest() != sourceSegment) {
        // The file may have been closed during a pause.
        endCopy(true);
        return;
      }
    } finally {
      shared.lock.unlock();
    }
    while (copyNext()) {
      sourceAt += RecordFormat.HEADER_BYTES + RecordFormat.length(source, sourceAt);
    }
  }

  /** Copies the record at hand if it counts; says whether to go on with the one behind it. */
  private boolean copyNext() {
    load(RecordFormat.HEADER_BYTES);
    if (source.limit() - sourceAt >= RecordFormat.HEADER_BYTES) {
      load((long) RecordFormat.HEADER_BYTES + RecordFormat.length(source, sourceAt));
    }
    long position = sourceSegment.base + windowFrom + sourceAt;
    boolean valid = format.isValid(source, sourceAt, position);
    shared.lock.lock();
    try {
      if (!valid || RecordFormat.type(source, sourceAt) == RecordFormat.SEAL) {
        endCopy(valid);
        return false;
      }
      if (shared.isStopping()) {
        return false;
      }
      int length = RecordFormat.length(source, sourceAt);
      if (shared.pendingBytes() + length > shared.world.options().maxPendingBytes() / 2
          && shared.pendingBytes() > 0) {
        paused = true;
        return false;
      }
      copyIfLive(position, length);
      if (uncopiedBytes == 0) {
        endCopy(true);
        return false;
      }
      return true;
    } finally {
      shared.unlockAndWake();
    }
  }

  private void copyIfLive(long position, int length) {
    byte type = RecordFormat.type(source, sourceAt);
    LogContent content = shared.contents.get(RecordFormat.log(source, sourceAt));
    long index = RecordFormat.index(source, sourceAt);
    boolean entry = type == RecordFormat.ENTRY || type == RecordFormat.COPY;
    if (!entry
        || content == null
        || index < content.entries.first()
        || index >= content.entries.next()
        || content.entries.position(index) != position) {
      return;
    }
    byte[] payload = RecordFormat.payload(source, sourceAt);
    long to = shared.put(RecordFormat.COPY, content.id, index, payload);
    moves.add(new Move(content, index, position, to, length));
    uncopiedBytes -= RecordFormat.HEADER_BYTES + length;
  }

  private void endCopy(boolean valid) {
    shared.world.faults().reached("wal.copy");
    source = null;
    copied = true;
    if (!valid) {
      blocked = true;
      String path = Segment.path(shared.world.directory(), sourceSegment.number);
      log.error("segment in use is damaged file={} offset={}", path, windowFrom + sourceAt);
    }
  }
}
