package io.quorate.replication.local.store;

import io.quorate.core.EventLoop;
import io.quorate.core.storage.CorruptionException;
import io.quorate.core.storage.StorageException;
import io.quorate.replication.local.LocalOptions;
import java.util.concurrent.Executor;

/**
 * Collects garbage: copies what is still the newest from the oldest segment to the end of the log,
 * a piece at a time, then deletes the segment once the copies are durable.
 *
 * <p>Oldest first keeps the order of the log: when a segment goes, nothing older is left that a
 * forgotten key's record in it would have to silence. Runs when more than half of the log is garbage,
 * so each byte is copied about once on average. On a nearly full disk, half a segment of new
 * garbage starts a pass over the log, since nothing else can make room. State belongs to the loop.
 */
final class Merge {
  private static final int CHUNK_BYTES = 32 << 10;

  private final LogStructuredStore store;
  private final SegmentFiles files;
  private final Executor reads;
  private final EventLoop loop;
  private final LocalOptions options;
  private boolean running;

  /** On a nearly full disk, the segments before this one are merged. */
  private int passEnd;

  /** The least garbage since that pass began: padding remains, however often it is merged. */
  private long leastGarbage;

  Merge(
      LogStructuredStore store,
      SegmentFiles files,
      Executor reads,
      EventLoop loop,
      LocalOptions options) {
    this.store = store;
    this.files = files;
    this.reads = reads;
    this.loop = loop;
    this.options = options;
  }

  /** Starts if there is enough garbage. */
  void consider() {
    int oldest = files.oldest();
    if (running || oldest == 0) {
      return;
    }
    long garbage = store.logBytes() - store.liveBytes() - files.segmentBytes();
    boolean due = garbage > store.liveBytes() || isDueForRoom(oldest, garbage);
    if (due && oldest < store.tailSegment()) {
      running = true;
      next(oldest, RecordFormat.SEGMENT_HEADER_BYTES);
    }
  }

  private boolean isDueForRoom(int oldest, long garbage) {
    leastGarbage = Math.min(leastGarbage, garbage);
    if (!store.needsRoom()) {
      return false;
    }
    if (oldest >= passEnd && garbage - leastGarbage >= files.segmentBytes() / 2) {
      passEnd = store.tailSegment();
      leastGarbage = garbage;
    }
    return oldest < passEnd;
  }

  private void next(int segment, int offset) {
    reads.execute(
        () -> {
          SegmentFiles.Chunk chunk;
          try {
            chunk = files.readGroups(segment, offset, CHUNK_BYTES);
          } catch (CorruptionException e) {
            loop.execute(
                () -> {
                  running = false;
                  store.damaged(e);
                });
            return;
          } catch (StorageException e) {
            loop.execute(() -> store.fail(e));
            return;
          }
          loop.execute(() -> copy(segment, offset, chunk));
        });
  }

  private void copy(int segment, int offset, SegmentFiles.Chunk chunk) {
    if (store.hasFailed() || store.isClosing()) {
      return;
    }
    store.prefetch(chunk.records().stream().map(located -> located.record().key()).toList());
    int[] left = {1 + chunk.records().size()};
    Runnable done =
        () -> {
          if (--left[0] == 0) {
            copied(segment, offset, chunk);
          }
        };
    for (SegmentFiles.Located located : chunk.records()) {
      Key key = located.record().key();
      store.whenFound(
          key,
          () -> {
            if (!located.record().isForgotten()
                && !store.hasFailed()
                && !store.isClosing()
                && store.isAt(key, segment, located.offset())) {
              store.append(key, located.record().cell());
            }
            done.run();
          });
    }
    done.run();
  }

  private void copied(int segment, int offset, SegmentFiles.Chunk chunk) {
    if (store.hasFailed() || store.isClosing()) {
      return;
    }
    if (chunk.isLast()) {
      store.whenDurable(
          store.lastSequence(),
          () ->
              store.deleteSegment(
                  segment,
                  () -> {
                    running = false;
                    consider();
                  }));
    } else {
      long bytes = Math.max(1, (long) chunk.nextOffset() - offset);
      long pauseNanos = bytes * 1_000_000_000L / options.mergeBytesPerSecond();
      loop.schedule(pauseNanos, () -> next(segment, chunk.nextOffset()));
    }
  }
}
