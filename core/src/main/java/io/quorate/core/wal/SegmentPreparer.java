package io.quorate.core.wal;

import io.quorate.core.storage.StorageException;
import io.quorate.core.storage.StorageException.Problem;
import java.util.ArrayDeque;
import java.util.OptionalLong;
import java.util.concurrent.RejectedExecutionException;
import java.util.concurrent.TimeUnit;
import org.slf4j.Logger;
import org.slf4j.LoggerFactory;

/**
 * Keeps one empty segment ahead of the writer, made of a dead one if it can be. When it cannot be
 * made, for want of room, of file descriptors or of luck, the log is full: entries are refused,
 * while the segment in use still takes what was accepted before, and it tries again from time to
 * time. Nothing is lost by that, for nobody has written to the new one. Its state belongs to the
 * files executor.
 */
final class SegmentPreparer {
  private static final Logger log = LoggerFactory.getLogger(SegmentPreparer.class);
  private static final long RETRY_NANOS = TimeUnit.SECONDS.toNanos(1);
  /** Dead segments that are kept; more are deleted. */
  private static final int MAX_DEAD = 4;

  /** A log has no dead segment before it needs more than the one in use and its successor. */
  private static final int FIRST_SEGMENTS = 2;

  /** Dead segments are kept only while the disk has room for this many segments. */
  private static final int AMPLE_SEGMENTS = 16;

  /** Dead segments are deleted if the log has needed no new segment for this time. */
  private static final long IDLE_NANOS = TimeUnit.MINUTES.toNanos(1);

  private final SharedLog shared;
  private final SegmentWriter writer;
  private final long nonce;
  private final ManifestReserve reserve;
  private long nextNumber;
  private long nextBase;
  private SegmentPreparation preparation;
  /** Numbers of segments whose files are closed, of the size of new ones, and there to be used. */
  private final ArrayDeque<Long> dead = new ArrayDeque<>();
  /** True if the last attempt has failed. */
  private boolean full;

  private boolean retryScheduled;
  private boolean idleCheckScheduled;

  /** The time at which the log last needed a segment. */
  private long neededNanos;

  private boolean released;

  /** {@code last} is the newest segment that is ready. */
  SegmentPreparer(SharedLog shared, SegmentWriter writer, long nonce, Segment last) {
    this.shared = shared;
    this.writer = writer;
    this.nonce = nonce;
    this.reserve = new ManifestReserve(shared.world.storage(), shared.world.directory());
    this.nextNumber = last.number + 1;
    this.nextBase = last.end();
    this.neededNanos = shared.world.clock().monotonicNanos();
  }

  ManifestReserve reserve() {
    return reserve;
  }

  /** Prepares one more segment. */
  void begin() {
    if (preparation == null && !released) {
      WalWorld world = shared.world;
      neededNanos = world.clock().monotonicNanos();
      if (nextNumber > FIRST_SEGMENTS) {
        reserve.hold();
      }
      Segment next = new Segment(nextNumber, nextBase, world.options().segmentBytes());
      OptionalLong former = dead.isEmpty() ? OptionalLong.empty() : OptionalLong.of(dead.poll());
      if (former.isPresent()) {
        world.faults().reached("wal.recycle");
      }
      preparation =
          new SegmentPreparation(world.storage(), world.directory(), next, nonce, former);
      if (former.isEmpty()) {
        expectNoRoom(next.bytes);
      }
      step();
    }
  }

  /**
   * Takes a segment that the manifest has given up, and whose file is closed; says whether it will
   * be used again. Until then it lies there under its old name, as if its deletion were due.
   */
  boolean take(Segment segment) {
    boolean fits = segment.bytes == shared.world.options().segmentBytes();
    // The preparation that waits for room needs the space of this file.
    if (!fits || full || dead.size() >= MAX_DEAD || !hasAmpleRoom(segment.bytes)) {
      return false;
    }
    dead.add(segment.number);
    checkIdleLater();
    return true;
  }

  private boolean hasAmpleRoom(long segmentBytes) {
    return usableBytes().orElse(0) >= AMPLE_SEGMENTS * segmentBytes;
  }

  private OptionalLong usableBytes() {
    try {
      return OptionalLong.of(shared.world.storage().usableBytes());
    } catch (StorageException e) {
      log.debug("free disk space unknown directory={}", directory(), e);
      return OptionalLong.empty();
    }
  }

  private void checkIdleLater() {
    if (!idleCheckScheduled && !dead.isEmpty()) {
      idleCheckScheduled = true;
      later(IDLE_NANOS, this::deleteDeadIfIdle);
    }
  }

  private void deleteDeadIfIdle() {
    idleCheckScheduled = false;
    if (released) {
      return;
    }
    boolean idle = shared.world.clock().monotonicNanos() - neededNanos >= IDLE_NANOS;
    while (idle && !dead.isEmpty()) {
      String path = Segment.path(directory(), dead.poll());
      try {
        shared.world.storage().delete(path);
      } catch (StorageException e) {
        log.warn("unused segment stays until the log is opened again file={}", path, e);
      }
    }
    checkIdleLater();
  }

  private void later(long nanos, Runnable task) {
    try {
      shared.world.loop().schedule(nanos, () -> shared.runOnFiles(task));
    } catch (RejectedExecutionException e) {
      log.debug("environment closed, segments stay as they are directory={}", directory());
    }
  }

  /** Room has been made: tries at once what it would have tried later. */
  void retry() {
    if (preparation != null && retryScheduled) {
      step();
    }
  }

  void release() {
    released = true;
    if (preparation != null) {
      preparation.close();
    }
  }

  /**
   * To fill a segment takes time, in which the one in use may become full as well: then what was
   * accepted would have to wait for room. So entries are refused from now on, unless it works after
   * all.
   */
  private void expectNoRoom(long bytes) {
    long usable = usableBytes().orElse(Long.MAX_VALUE);
    if (!full && usable < bytes) {
      becomeFull("no room for " + bytes + " bytes, there are " + usable);
    }
  }

  private void becomeFull(String why) {
    full = true;
    log.warn("next segment not created directory={} problem={}", directory(), why);
    shared.setFull(why);
  }

  private String directory() {
    return shared.world.directory();
  }

  private void step() {
    // Two retries may overlap, and the first one may have completed the segment.
    if (released || preparation == null || shared.failure().isPresent()) {
      return;
    }
    try {
      if (!preparation.step()) {
        shared.runOnFiles(this::step);
        return;
      }
    } catch (StorageException e) {
      if (e.problem() == Problem.MISSING && !shared.world.storage().exists(directory())) {
        // The whole log is gone, so waiting for room would report the wrong cause for ever.
        throw e;
      }
      waitForRoom(e);
      return;
    }
    Segment ready = preparation.segment();
    preparation = null;
    nextNumber = ready.number + 1;
    nextBase = ready.end();
    if (full) {
      full = false;
      log.info("write-ahead log accepts writes again directory={}", shared.world.directory());
      shared.setFull("");
    }
    writer.prepared(ready);
  }

  private void waitForRoom(StorageException cause) {
    try {
      preparation.abandon();
    } catch (StorageException e) {
      // Leftovers are deleted by the next attempt, or when the log is opened again.
      cause.addSuppressed(e);
    }
    shared.world.faults().reached("wal.full");
    if (!full) {
      log.debug("next segment not created", cause);
      becomeFull(cause.getMessage());
    }
    if (!retryScheduled) {
      retryScheduled = true;
      later(RETRY_NANOS, this::retryDue);
    }
  }

  private void retryDue() {
    retryScheduled = false;
    if (preparation != null && full) {
      step();
    }
  }
}
